/**
 * Makes a test cluster resemble the user's sites: it applies their jitter, packet loss and
 * bandwidth to the links between the sites, and their flush times to the disks.
 */
import { PAYLOAD_SHARE } from "../../../../harness/record/tcp.ts";
import { has, type Rig } from "../../../../harness/rig/rig.ts";
import { isBetweenSites, siteOf } from "../../../../harness/rig/sites.ts";
import {
  DEFAULT_HARDWARE,
  hardwareWithin,
  NEGLIGIBLE_MS,
  SLOW_FLUSH_MS,
} from "../question/default-hardware.ts";
import type { Experiment } from "./experiment.ts";

export function linksBetweenSites({ topology }: Rig): readonly string[] {
  return [...topology.links, ...(topology.clientLinks ?? [])]
    .filter((link) => isBetweenSites(link, topology) || link.channel === "wan")
    .map(({ id }) => id);
}

/** Applies jitter, loss and the bandwidth limit during the work. */
export async function impaired<Result>(
  { bed, impairment }: Pick<Experiment, "bed" | "impairment">,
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
 * Applies `--flush` to every later flush. Without it, simulated disks take the assumed time. With no
 * distance between them, both hosts count as site a.
 */
export async function applyFlushTimes(experiment: Experiment): Promise<void> {
  const { bed, flush, basis, trial, isDatabase, request } = experiment;
  const { rig, isRealTime } = bed;
  if ((flush === undefined && isRealTime) || !has(rig, "drives")) return;
  const isStated = basis?.stated !== undefined && trial === undefined;
  // A stated latency includes its flushes. Behind a guest that overlaps them, the queue of a default
  // disk would mask the link's delays. The database's commits wait for each other's flushes.
  const statedMs =
    isDatabase === true ? hardwareWithin(basis, request?.ownMs).flushMs : NEGLIGIBLE_MS;
  const usualMs = isStated ? statedMs : (basis?.flushMs[0] ?? DEFAULT_HARDWARE.flushMs);
  for (const host of rig.topology.hosts) {
    const flushMs = flush?.[siteOf(host, rig.topology) ?? "a"] ?? [usualMs];
    await rig.brokenDisks.set(host, { kind: "timed", flushMs });
  }
}

/**
 * Ends the assumption that a long stated time consists of flushes. It is the cautious one for
 * latency and downtime. But the user has stated no such disk, so it must not prevent a rejoin.
 */
export async function assumeOrdinaryDisks(experiment: Experiment): Promise<void> {
  const { bed, flush, basis, isDatabase, request } = experiment;
  const { rig, isRealTime } = bed;
  if (flush !== undefined || isRealTime || isDatabase !== true || !has(rig, "drives")) return;
  if (hardwareWithin(basis, request?.ownMs).flushMs <= SLOW_FLUSH_MS) return;
  for (const host of rig.topology.hosts)
    await rig.brokenDisks.set(host, { kind: "timed", flushMs: [SLOW_FLUSH_MS] });
}
