/** Times a load on other links than the point's own, to separate distance from the machine's time. */

import { NO_DELAY } from "../../../../harness/bed/proxy/link-table.ts";
import { usesRealSites } from "../../../../harness/record/beds.ts";
import { PAYLOAD_SHARE } from "../../../../harness/record/tcp.ts";
import type { LinkDelay } from "../../../../harness/rig/rig.ts";
import { siteOf } from "../../../../harness/rig/sites.ts";
import type { Timed } from "../../../../reports/limits/objective.ts";
import type { Measurement } from "../../../../reports/limits/sweep.ts";
import { samplesNeeded } from "../decision/samples.ts";
import { unitOf } from "../load/load.ts";
import { offeredBy } from "../load/workload.ts";
import { Backlogged } from "./clients.ts";
import { impaired, linksBetweenSites } from "./conditions.ts";
import type { Experiment } from "./experiment.ts";
import { singlesOf } from "./latency.ts";
import { strideOf, thinned } from "./looks.ts";
import { closedLoopOptions, sampledClientsOf } from "./throughput.ts";
import { TimedRequests } from "./timed.ts";
import type { RequestSource, Source } from "./workload-requests.ts";

const REFERENCE = { fewest: 100, openLoopSeconds: 1, shareOfTime: 1 / 3 } as const;

/** A longer link is built up in such steps, or its first silence would look like a cut. */
export const RAMP_MS = 150;
const SETTLE_MS = 40;

/** A machine wakes no slower after a longer wait than this. */
const IDLE_MAX_MS = 10;

/**
 * How long a client waits after each operation, to time a machine without distance as it runs with
 * it. A processor that idles for a round trip wakes slowly and with cold caches. A tight loop hides
 * that time.
 */
export function idleMsAt(rttMs: number): number {
  return Math.min(rttMs, IDLE_MAX_MS);
}

/** One client makes fixed operations on a clean, emulated link, or only round trips count. */
export function isPlain(experiment: Experiment): boolean {
  const { impairment, rate, workload, bed, basis } = experiment;
  if (basis?.isEmulated === true) return true;
  if (sampledClientsOf(experiment, unitOf(experiment)) > 1) return false;
  const { latencyMs, jitterMs, rateKBps, lossPercent = 0, spikes = [] } = impairment ?? NO_DELAY;
  const isClean = latencyMs + jitterMs + rateKBps + lossPercent + spikes.length === 0;
  return isClean && rate === undefined && workload === undefined && !usesRealSites(bed.rig.bed);
}

/** The kinds that the answer is about. Simulated time is cheap, so there `--from` gets all. */
export function kindsOf({
  objectives = [],
  request,
  workload,
  batch,
  bed,
  session,
}: Experiment): readonly Timed[] {
  if (batch !== undefined) return ["write", "read"];
  const named = objectives.flatMap(({ metric }) => ("percentile" in metric ? metric.kind : []));
  const main = (request ?? workload) === undefined ? "write" : "request";
  const hasAll = !bed.isRealTime && offeredBy(session.plan.topology).includes("write");
  return [...new Set<Timed>([main, ...named, ...(hasAll ? (["write", "read"] as const) : [])])];
}

/** Whether this cluster's own time is taken out of its samples, which takes more of them. */
export function isBaseReplaced({ basis }: Experiment): boolean {
  return (
    basis?.source === "calculated" ||
    (basis?.source === "measured" && (basis.stated ?? basis.isEmulated) !== undefined)
  );
}

/** Undefined where the estimate does not need it, and on real sites, which cannot be moved. */
export async function timeWithoutDistance(
  experiment: Experiment,
  requests: RequestSource | null,
  onSaturated: () => void,
): Promise<Measurement["withoutDistance"]> {
  const { bed, basis } = experiment;
  const isNeeded = basis?.source === "simulated" ? !bed.isRealTime : !isPlain(experiment);
  if (!isNeeded || usesRealSites(bed.rig.bed)) return undefined;
  experiment.onStep?.("timing the load without distance");
  const rttMs = 2 * experiment.session.plan.topology.linkDelayMs;
  // Where this machine is the hardware in question, its slow waking is a cost of the distance.
  const idleMs = bed.isRealTime && isBaseReplaced(experiment) ? idleMsAt(rttMs) : 0;
  return inOnePlace(experiment, () => timeLoad(experiment, requests, { idleMs, onSaturated }));
}

/** Times the load without the link's length, and without its bandwidth limit, to tell them apart. */
export async function timeEachPartOfLink(
  experiment: Experiment,
  requests: RequestSource | null,
  impairment: LinkDelay,
): Promise<Pick<Measurement, "withoutDistanceOnLink" | "withoutLimit">> {
  experiment.onStep?.("timing what the link's bandwidth costs");
  const work = () => timeLoad(experiment, requests, {});
  const unlimited = { bed: experiment.bed, impairment: { ...impairment, rateKBps: 0 } };
  return {
    withoutDistanceOnLink: await inOnePlace(experiment, work, impairment.rateKBps),
    withoutLimit: await impaired(unlimited, work),
  };
}

/** Enough samples of each kind to compare those of the point with. */
async function timeLoad(
  experiment: Experiment,
  requests: RequestSource | null,
  options: Pick<Run, "idleMs" | "onSaturated">,
): Promise<Measurement["withoutDistance"]> {
  const { objectives = [], request, samplingEndsAt = Infinity } = experiment;
  const endsAt = Date.now() + REFERENCE.shareOfTime * (samplingEndsAt - Date.now());
  const all: Measurement["withoutDistance"] = {};
  for (const kind of kindsOf(experiment)) {
    const rate = requests === null || kind === "request" ? experiment.rate : undefined;
    const clients = sampledClientsOf(experiment, kind);
    const stride = strideOf(rate, clients);
    const wanted = objectives.map(({ metric }) => {
      if (metric.kind !== kind) return 0;
      return isBaseReplaced(experiment) ? experiment.samples : 2 * samplesNeeded(metric);
    });
    const count = Math.ceil(
      Math.max(
        REFERENCE.openLoopSeconds * (rate ?? 0),
        stride * Math.max(REFERENCE.fewest, ...wanted),
      ),
    );
    const ownMs = kind === "request" ? (request?.ownMs ?? 0) : 0;
    const source = {
      ...sourceOf(experiment, kind, requests),
      ...closedLoopOptions(experiment, clients),
    };
    const ms = await time(experiment, source, {
      count,
      rate,
      isOver: () => Date.now() > endsAt,
      ...options,
    });
    all[kind] = thinned(ms, stride).map((latency) => Number((latency + ownMs).toFixed(3)));
  }
  return all;
}

/** Takes the distance out of the emulated links during the work. */
export async function inOnePlace<Result>(
  experiment: Experiment,
  work: () => Promise<Result>,
  rateKBps = 0,
): Promise<Result> {
  const { real } = experiment.bed.rig;
  const spec = experiment.session.plan.topology;
  if (real === undefined) return withAddedRtt(experiment, -2 * spec.linkDelayMs, work, rateKBps);
  await real.move({ ...spec, linkDelayMs: 0 });
  try {
    return await withAddedRtt(experiment, 0, work, rateKBps);
  } finally {
    await real.move(spec);
  }
}

export function sourceOf(
  experiment: Experiment,
  kind: Timed,
  requests: RequestSource | null,
): Source {
  return kind === "request" && requests !== null
    ? requests
    : singlesOf(experiment, kind === "read" ? "read" : "write");
}

interface Run {
  readonly count: number;
  readonly rate?: number | undefined;
  readonly idleMs?: number;
  readonly isOver: (taken: number) => boolean;
  readonly onSaturated?: () => void;
}

/** The latencies of requests, in the order of their start. */
export async function time(
  { bed, session }: Experiment,
  source: Source,
  { count, rate, idleMs, isOver, onSaturated }: Run,
): Promise<number[]> {
  const timed: TimedRequests = new TimedRequests(bed.rig, {
    ...source,
    rate,
    idleMs,
    seed: session.plan.seed,
    isOver: () => isOver(timed.endedInOrder),
  });
  try {
    await timed.runTo(count);
    await timed.finish();
  } catch (error: unknown) {
    if (!(error instanceof Backlogged)) throw error;
    onSaturated?.();
  } finally {
    timed.close();
  }
  return timed.latencies
    .slice(0, Math.min(count, timed.endedInOrder))
    .map((ms) => Number(ms.toFixed(3)));
}

/** Lengthens every link that grows with the distance. A third site's do, unless it has its own. */
export async function withAddedRtt<Result>(
  { bed: { rig }, session, impairment }: Experiment,
  addedMs: number,
  work: () => Promise<Result>,
  rateKBps = 0,
): Promise<Result> {
  const { topology } = rig;
  const toThird = topology.links.filter(
    ({ dialler, listener }) => siteOf(dialler, topology) !== siteOf(listener, topology),
  );
  const moving = session.plan.topology.quorumRtt === undefined ? toThird.map(({ id }) => id) : [];
  const links = [...new Set([...linksBetweenSites(rig), ...moving])];
  const { hasHandshake } = impairment ?? {};
  const rest = { ...NO_DELAY, rateKBps: Math.ceil(rateKBps * PAYLOAD_SHARE), hasHandshake };
  for (let partMs = RAMP_MS; partMs < addedMs; partMs += RAMP_MS) {
    await rig.delay(links, { ...rest, latencyMs: partMs / 2 }, "both");
    await rig.until(rig.now() + 1_000 * partMs);
  }
  await rig.delay(links, { ...rest, latencyMs: addedMs / 2 }, "both");
  try {
    // Bytes that left on a longer link would hold up the first requests.
    await rig.until(rig.now() + 1_000 * Math.ceil(session.plan.topology.linkDelayMs + SETTLE_MS));
    return await work();
  } finally {
    await rig.undelay(links);
  }
}
