/**
 * Measures the bandwidth that the clients' load needs between the two sites, from the byte counters
 * of the test bed's links.
 */
import { PAYLOAD_SHARE } from "../../../../harness/record/tcp.ts";
import type { Rig } from "../../../../harness/rig/rig.ts";
import { hasCapability } from "../../../../harness/systems/registry.ts";
import type { Measurement } from "../../../../reports/limits/sweep.ts";
import { linksBetweenSites } from "./conditions.ts";
import type { Experiment } from "./experiment.ts";
import type { TimedRequests } from "./timed.ts";

/**
 * Starts counting bytes. Call it before the requests start, and call the function that it returns
 * after they end. That function gives undefined if the test bed cannot count bytes.
 */
export async function watchBandwidth(
  { bed, session, impairment, workload, rate, rows, valueBytes }: Experiment,
  requests: TimedRequests,
): Promise<() => Promise<Measurement["bandwidth"]>> {
  const began = bed.rig.now();
  const bytesSince = await countBytes(bed.rig);

  // A host that has dropped its peer sends less than the values themselves.
  const isMirrored = hasCapability(session.plan.topology, "pair");
  const least = isMirrored && workload === undefined ? (valueBytes * rows) / PAYLOAD_SHARE : 0;
  const link = 1_000 * (impairment?.rateKBps ?? 0);
  return async () => {
    const bytes = await bytesSince();
    const served = requests.requestsServed;
    if (bytes === null || served === 0) return undefined;
    // Bytes per request times the requested rate. A saturated link slows the load down, so bytes
    // per second would understate the need.
    const perSecond = rate ?? (1e6 * served) / (bed.rig.now() - began);
    const needed = Math.round(perSecond * Math.max(bytes / served, least));
    return { needed, link: link === 0 ? null : link };
  };
}

/** Returns a function that gives the bytes sent since, in the busier direction of each link. */
export async function countBytes(rig: Rig): Promise<() => Promise<number | null>> {
  const read = () => Promise.all(linksBetweenSites(rig).map(async (link) => rig.carried?.(link)));
  const before = await read();
  return async () => {
    let bytes = before.length === 0 ? null : 0;
    for (const [index, now] of (await read()).entries()) {
      const then = before[index];
      if (!now || !then) return null;
      bytes = (bytes ?? 0) + Math.max(now.forward - then.forward, now.backward - then.backward);
    }
    return bytes;
  };
}
