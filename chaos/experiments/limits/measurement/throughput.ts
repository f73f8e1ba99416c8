/** Measures how many requests a second a number of clients get through, each without pauses. */
import type { Objective } from "../../../../reports/limits/objective.ts";
import type { Throughput } from "../../../../reports/limits/sweep.ts";
import { countBytes } from "./bandwidth.ts";
import type { Experiment } from "./experiment.ts";
import { TimedRequests } from "./timed.ts";
import type { RequestSource } from "./workload-requests.ts";

type Source = Pick<RequestSource, "seat" | "next">;

/** Every point has the throughput of this many clients. */
export const USUAL_CLIENTS = 32;
const ROUNDS = { clean: 20, lossy: 100, lossyAsked: 10_000 } as const;
const REAL_MIN_US = 1_000_000;

/** The numbers of clients in the objectives. One client's rate follows from its latencies. */
export function clientCountsOf(objectives: readonly Objective[] = []): readonly number[] {
  const counts = objectives.map(({ metric }) =>
    metric.kind === "throughput" ? metric.inFlight : 1,
  );
  return [...new Set(counts)].filter((count) => count > 1);
}

/** Makes at least `count` requests, unless the time limit comes first. */
export async function closedLoopRate(
  { bed, session, samplingEndsAt = Infinity }: Experiment,
  source: Source,
  clients: number,
  count: number,
): Promise<{ readonly perSecond: number; readonly served: number }> {
  const { rig, isRealTime } = bed;
  let began = Infinity;
  const isOver = (): boolean =>
    (timed.requestsServed + timed.failed >= count || Date.now() > samplingEndsAt) &&
    (!isRealTime || rig.now() - began >= REAL_MIN_US);
  const timed: TimedRequests = new TimedRequests(rig, {
    ...source,
    rate: undefined,
    clients,
    seed: session.plan.seed,
    isOver,
  });
  try {
    await timed.start(0);
    began = rig.now();
    await timed.runTo(Infinity);
    await timed.finish();
    const served = timed.requestsServed;
    return { perSecond: (1e6 * served) / (timed.lastEndedAt - began), served };
  } finally {
    timed.close();
  }
}

export async function measureThroughput(
  experiment: Experiment,
  writes: Source,
  clients: number,
): Promise<Throughput> {
  const { bed, samples, impairment, objectives } = experiment;
  const { lossPercent = 0, jitterMs = 0, spikes = [] } = impairment ?? {};
  const isAsked = clientCountsOf(objectives).includes(clients);
  // Stalls are rare and long, so a lossy link needs many more rounds for a steady mean.
  const rounds =
    lossPercent > 0 ? Math.min(samples, isAsked ? ROUNDS.lossyAsked : ROUNDS.lossy) : 0;
  const count = Math.max(clients * ROUNDS.clean, Math.min(clients, USUAL_CLIENTS) * rounds);
  const bytesSince = isAsked && impairment !== null ? await countBytes(bed.rig) : null;
  const { perSecond, served } = await closedLoopRate(experiment, writes, clients, count);
  const bytes = (await bytesSince?.()) ?? 0;
  const isExact = !bed.isRealTime && lossPercent + jitterMs + spikes.length === 0;
  return { clients, perSecond, bytesEach: bytes / served, isExact };
}
