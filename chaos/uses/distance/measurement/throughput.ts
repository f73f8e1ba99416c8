/** Measures how many requests a second a number of clients get through, each without pauses. */

import { mean } from "simple-statistics";
import { forkRandom } from "../../../../harness/workload/random/forked-random.ts";
import type { Objective, Timed } from "../../../../reports/limits/objective.ts";
import type { Throughput } from "../../../../reports/limits/sweep.ts";
import { unitOf } from "../load/load.ts";
import { DEFAULT_HARDWARE } from "../question/default-hardware.ts";
import type { Method } from "../question/method.ts";
import { countBytes } from "./bandwidth.ts";
import type { Experiment } from "./experiment.ts";
import { type TimedOptions, TimedRequests } from "./timed.ts";
import type { RequestSource } from "./workload-requests.ts";

type Source = Pick<RequestSource, "seat" | "next"> & Pick<TimedOptions, "thinkMs">;

/** Every point has the throughput of this many clients. */
export const USUAL_CLIENTS = 32;
const ROUNDS = { clean: 20, lossy: 100, lossyAsked: 10_000 } as const;
/** Many clients give enough requests in fewer rounds. */
const REQUEST_ROUNDS = { fewest: 6, requests: 2_000 } as const;
const DRAWS = 2 ** 20;
const REAL_MIN_US = 1_000_000;

/** The numbers of clients in the objectives. One client's rate follows from its latencies. */
export function clientCountsOf(objectives: readonly Objective[] = []): readonly number[] {
  const counts = objectives.map(({ metric }) =>
    metric.kind === "throughput" ? metric.inFlight : 1,
  );
  return [...new Set(counts)].filter((count) => count > 1);
}

/** The clients under which a latency is sampled: those of the throughput that is asked beside it. */
export function sampledClientsOf(method: Method, kind: Timed): number {
  const { clients, objectives = [] } = method;
  const isAsked = kind === unitOf(method) && objectives.some(({ metric }) => metric.kind === kind);
  const isOneLoad = objectives.every(
    ({ metric }) => metric.kind !== "throughput" || metric.inFlight === clients,
  );
  return isAsked && isOneLoad ? clients : 1;
}

/** Makes at least `count` requests, unless the time limit comes first. */
export async function closedLoopRate(
  { bed, session, samplingEndsAt = Infinity }: Experiment,
  source: Source,
  clients: number,
  count: number,
): Promise<{
  readonly perSecond: number;
  readonly served: number;
  readonly latencies: readonly number[];
}> {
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
    return {
      perSecond: (1e6 * served) / (timed.lastEndedAt - began),
      served,
      latencies: timed.latencies,
    };
  } finally {
    timed.close();
  }
}

/**
 * The pauses of clients that repeat a request. Each starts at a random time, and its own time varies
 * around its mean. Clients in step would all share one flush, which real ones do not.
 */
function thinkingOf({ request, session }: Experiment, clients: number): () => number {
  const { operations = [], ownMs = 0 } = request ?? {};
  const random = forkRandom(session.plan.seed, "thinking");
  const startMs =
    ownMs +
    operations.length * DEFAULT_HARDWARE.processingMs +
    2 * session.plan.topology.linkDelayMs;
  let started = 0;
  return () => {
    started += 1;
    return ((started <= clients ? startMs : 2 * ownMs) * random.below(DRAWS)) / DRAWS;
  };
}

export function closedLoopOptions(
  experiment: Experiment,
  clients: number,
): Pick<TimedOptions, "clients" | "thinkMs"> {
  return clients === 1 ? {} : { clients, thinkMs: thinkingOf(experiment, clients) };
}

/** By Little's law, without the first and the last round, in which some clients are idle. */
function rateOfRequests(latencies: readonly number[], clients: number, ownMs = 0): number {
  const steady = latencies.length > 2 * clients ? latencies.slice(clients, -clients) : latencies;
  return (1_000 * clients) / (ownMs + mean(steady.filter(Number.isFinite)));
}

export async function measureThroughput(
  experiment: Experiment,
  source: Source,
  clients: number,
  unit: "write" | "request",
): Promise<Throughput> {
  const { bed, samples, impairment, objectives } = experiment;
  const { lossPercent = 0, jitterMs = 0, spikes = [] } = impairment ?? {};
  const isAsked = unit === unitOf(experiment) && clientCountsOf(objectives).includes(clients);
  // Stalls are rare and long, so a lossy link needs many more rounds for a steady mean.
  const rounds =
    lossPercent > 0 ? Math.min(samples, isAsked ? ROUNDS.lossyAsked : ROUNDS.lossy) : 0;
  const enough =
    unit === "write"
      ? Infinity
      : Math.max(clients * REQUEST_ROUNDS.fewest, REQUEST_ROUNDS.requests);
  const count = Math.max(
    Math.min(enough, clients * ROUNDS.clean),
    Math.min(clients, USUAL_CLIENTS) * rounds,
  );
  const bytesSince =
    isAsked && (impairment !== null || experiment.isAsked === true)
      ? await countBytes(bed.rig)
      : null;
  const thinkMs = unit === "write" ? undefined : thinkingOf(experiment, clients);
  const loop = await closedLoopRate(experiment, { ...source, thinkMs }, clients, count);
  const perSecond =
    unit === "write"
      ? loop.perSecond
      : rateOfRequests(loop.latencies, clients, experiment.request?.ownMs);
  const bytes = (await bytesSince?.()) ?? 0;
  const isExact = !bed.isRealTime && lossPercent + jitterMs + spikes.length === 0;
  return { unit, clients, perSecond, bytesEach: bytes / Math.max(1, loop.served), isExact };
}
