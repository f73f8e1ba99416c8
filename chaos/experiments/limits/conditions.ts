/**
 * Makes a test cluster resemble the user's sites: it applies their jitter, packet loss and
 * bandwidth to the links between the sites, and their flush times to the disks.
 */
import { PAYLOAD_SHARE } from "../../../harness/record/tcp.ts";
import { has, type Rig } from "../../../harness/rig/rig.ts";
import { isBetweenSites, siteOf } from "../../../harness/rig/sites.ts";
import { DEFAULT_HARDWARE } from "./default-hardware.ts";
import type { Experiment } from "./experiment.ts";

/** A stated latency includes its flushes. The queue of a default disk would mask the link's delays. */
const NEGLIGIBLE_FLUSH_MS = 0.01;

export function linksBetweenSites({ topology }: Rig): readonly string[] {
  return [...topology.links, ...(topology.clientLinks ?? [])]
    .filter((link) => isBetweenSites(link, topology) || link.channel === "wan")
    .map(({ id }) => id);
}

/** Applies jitter, loss and the bandwidth limit during the work. */
export async function impaired<Result>(
  { bed, impairment }: Experiment,
  work: () => Promise<Result>,
): Promise<Result> {
  if (impairment === null) return work();
  const links = linksBetweenSites(bed.rig);
  // The beds limit the payload, but packet headers take their share of a real link.
  const rateKBps = Math.ceil(impairment.rateKBps * PAYLOAD_SHARE);
  await bed.rig.delay(links, { ...impairment, rateKBps }, "both");
  try {
    return await work();
  } finally {
    await bed.rig.undelay(links);
  }
}

/**
 * Applies `--flush` to every later flush. Without it, simulated disks take the default time. With no
 * distance between them, both hosts count as site a.
 */
export async function applyFlushTimes({ bed, flush, basis, trial }: Experiment): Promise<void> {
  const { rig, isRealTime } = bed;
  if ((flush === undefined && isRealTime) || !has(rig, "drives")) return;
  const isStated = basis?.stated !== undefined && trial === undefined;
  const usualMs = isStated ? NEGLIGIBLE_FLUSH_MS : DEFAULT_HARDWARE.flushMs;
  for (const host of rig.topology.hosts) {
    const flushMs = flush?.[siteOf(host, rig.topology) ?? "a"] ?? [usualMs];
    await rig.brokenDisks.set(host, { kind: "timed", flushMs });
  }
}
