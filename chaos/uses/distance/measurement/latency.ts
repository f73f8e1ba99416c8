/**
 * Takes the latency samples at one distance of a sweep, in up to three phases: single writes,
 * single reads, and whole application requests (`--request` or `--workload`). `looks.ts` decides
 * when a phase has enough samples.
 */

import { quantile } from "simple-statistics";
import { RTO_MIN_MS } from "../../../../harness/rig/rig.ts";
import { HarnessError } from "../../../../harness/support/errors.ts";
import type { Choice } from "../../../../harness/workload/history/choice.ts";
import type { Timed } from "../../../../reports/limits/objective.ts";
import type { Measurement } from "../../../../reports/limits/sweep.ts";
import { describeTime } from "../../../../reports/limits/units.ts";
import { isQueueing, latenciesOf } from "../decision/samples.ts";
import { unitOf } from "../load/load.ts";
import type { RequestShape } from "../load/request-shape.ts";
import { watchBandwidth } from "./bandwidth.ts";
import { Backlogged, Incomplete } from "./clients.ts";
import type { Experiment } from "./experiment.ts";
import { nextLook, strideOf, thinned } from "./looks.ts";
import { closedLoopOptions, closedLoopRate, sampledClientsOf } from "./throughput.ts";
import { TimedRequests } from "./timed.ts";
import { type RequestSource, type Source, workloadSource } from "./workload-requests.ts";

const TRIAL_REQUESTS = 4;
const WARM_UP_REQUESTS = 50;
/** An open loop's first requests meet an idle cluster at full rate, which is no steady state. */
const LEAD_IN_S = 0.1;
/** The test of a capacity has this many times the requests in flight that the load began with. */
const CAPACITY = { factor: 4, fewestClients: 8, rounds: 5 } as const;
/** Writes to new keys for the durability check, where the timed ones cannot serve. */
const CHECKED_WRITES = 20;
const PROGRESS = { firstMs: 3_000, everyMs: 10_000 } as const;

/**
 * Null without `--request` and `--workload`. Sets a workload up and tries its requests.
 * @throws HarnessError BAD_SCENARIO if none of them succeeds
 */
export async function prepareRequests(experiment: Experiment): Promise<RequestSource | null> {
  const { bed, session, request, workload } = experiment;
  const { rig } = bed;
  const spec = session.plan.topology;
  if (request !== undefined) return requestsOf(experiment, request);
  if (workload === undefined) return null;
  const source = workloadSource(rig, spec, workload, experiment.valueBytes);
  await source.untilServed?.(experiment.session);
  const steps = [source.setUp];
  const next = () => steps.pop() ?? source.next();
  const trial = new TimedRequests(rig, { ...source, next, rate: undefined, seed: spec.seed });
  try {
    await trial.runTo(1 + TRIAL_REQUESTS);
    if (trial.failed === TRIAL_REQUESTS) throw new Incomplete("no request succeeded");
    await trial.runTo(WARM_UP_REQUESTS);
    return source;
  } catch (error: unknown) {
    if (!(error instanceof Incomplete)) throw error;
    const message = `${workload.name} does not work: ${trial.lastError || error.message}`;
    throw new HarnessError("BAD_SCENARIO", message, { hint: "See docs/guides/extending.md." });
  } finally {
    trial.close();
    source.throwIfMisused?.();
  }
}

export function requestsOf(
  { load, isDatabase }: Pick<Experiment, "load" | "isDatabase">,
  { operations, rowsPerCommit = 1 }: RequestShape,
): RequestSource {
  const next = { write: 0, read: 0 };
  const choose = (kind: "write" | "read"): Choice => {
    const choice = (kind === "write" ? load.overwrite : load.read).choose(next[kind]++);
    const { value } = choice;
    if (isDatabase !== true || typeof value !== "string") return choice;
    return { ...choice, value: value.padEnd(rowsPerCommit * value.length, value) };
  };
  return {
    seat: load.seatOf(load.overwrite, "a"),
    setUp: { choices: [] },
    next: () => ({ choices: operations.map(choose) }),
  };
}

/** Single writes to a few keys, as the load of a sweep without requests. */
export function writesOf(experiment: Experiment): Source {
  return singlesOf(experiment, "write");
}

export function singlesOf({ load }: Experiment, kind: "write" | "read"): Source {
  const request = kind === "write" ? load.overwrite : load.read;
  let index = 0;
  const next = () => ({ choices: [request.choose(index++)] });
  return { seat: load.seatOf(request, "a"), next };
}

export async function measureOperations(experiment: Experiment, point: Measurement): Promise<void> {
  const { load, request, workload } = experiment;
  const rate = (request ?? workload) === undefined ? experiment.rate : undefined;
  let index = 0;
  const next = () => ({
    choices: [(index < load.newKeysMax ? load.write : load.overwrite).choose(index++)],
  });
  // Commits that share a flush are stored as one record, so their keys cannot be read back.
  const isShared =
    experiment.isDatabase && (rate !== undefined || sampledClientsOf(experiment, "write") > 1);
  if (isShared)
    await load.run(load.write, {
      site: "a",
      inFlight: 1,
      count: Math.min(CHECKED_WRITES, load.newKeysMax),
    });
  const writes = isShared ? writesOf(experiment) : { seat: load.seatOf(load.write, "a"), next };
  await sample(experiment, point, "write", { ...writes, rate });
  await sample(experiment, point, "read", { ...singlesOf(experiment, "read"), rate });
}

export async function measureRequests(
  experiment: Experiment,
  point: Measurement,
  source: RequestSource,
): Promise<void> {
  const { real } = experiment.bed.rig;
  try {
    await real?.takeLargestBurst?.();
    await sample(experiment, point, "request", { ...source, rate: experiment.rate });
    const bytes = (await real?.takeLargestBurst?.()) ?? 0;
    if (bytes > 0) point.largestBurst = bytes;
  } finally {
    source.throwIfMisused?.();
  }
}

async function sample(
  experiment: Experiment,
  point: Measurement,
  kind: Timed,
  source: Source & { readonly rate: number | undefined },
): Promise<void> {
  const { bed, session, request, pause, samplingEndsAt } = experiment;
  const { watch = (work) => work() } = experiment;
  const { rate } = source;
  const clients = sampledClientsOf(experiment, kind);
  const stride = strideOf(rate, clients);
  Object.assign(point, loopOf(experiment, rate, clients));

  const isOver = (): boolean => Date.now() > (samplingEndsAt ?? Infinity);
  const loop = clients === 1 ? { pause } : closedLoopOptions(experiment, clients);
  const timed = new TimedRequests(bed.rig, { ...source, ...loop, seed: session.plan.seed, isOver });
  const stopCounting = await countBandwidth(experiment, point, kind, timed);
  const ownMs = kind === "request" ? (request?.ownMs ?? 0) : 0;
  const leadIn = Math.floor(LEAD_IN_S * (rate ?? 0)) + clients - 1;
  const keep = (count: number): void => {
    const latencies = timed.latencies.slice(
      leadIn,
      Math.min(leadIn + stride * count, timed.endedInOrder),
    );
    // The application's time needs no connection, so it is added instead of waited for.
    const ms = thinned(latencies, stride).map((latency) => Number((latency + ownMs).toFixed(3)));
    if (kind === "request") point.requests = { ms, ownMs, failed: timed.failed };
    else point[`${kind}sMs`] = ms;
  };
  let hasCapacity = false;
  let goal = nextLook(experiment, point, kind, 0);
  const stopReporting = reportProgress(experiment, {
    kind,
    timed,
    ownMs,
    goal: () => stride * (goal ?? 0),
  });
  try {
    while (goal !== null) {
      const count: number = leadIn + stride * goal;
      await watch(() => timed.runTo(count));
      keep(goal);
      if (!hasCapacity && isQueueing(kind, point)) {
        await timed.finish();
        await stopCounting();
        await requireCapacity(experiment, source, latenciesOf(kind, point));
        hasCapacity = true;
      }
      const isCutShort: boolean = timed.endedInOrder < count;
      if (isCutShort) point.isOutOfTime = true;
      goal = isCutShort ? null : nextLook(experiment, point, kind, goal);
    }
    await timed.finish();
  } catch (error: unknown) {
    keep(Infinity);
    if (!(error instanceof Backlogged)) throw error;
    timed.close();
    await stopCounting();
    const saturated = await remeasured(experiment, source, error, timed.failed > 0);
    point.reachedPerSecond = saturated.reached;
    // Where the simulator decides, this machine's capacity is no answer and the checks go on.
    if (!bed.isRealTime || experiment.basis?.source !== "simulated") throw saturated;
  } finally {
    stopReporting();
    timed.close();
    await stopCounting();
  }
}

/** What a point stores about the way in which its requests arrived. */
function loopOf(
  { impairment }: Experiment,
  rate: number | undefined,
  clients: number,
): Pick<Measurement, "openLoop" | "clients"> {
  if (rate === undefined) return clients === 1 ? {} : { clients };
  const meanStallMs = (impairment?.lossPercent ?? 0) > 0 ? RTO_MIN_MS : 0;
  const stride = strideOf(rate);
  return { openLoop: { perSecond: rate, meanStallMs, ...(stride > 1 && { stride }) } };
}

/** Returns the function that ends the count and stores it. Only its first call has an effect. */
async function countBandwidth(
  experiment: Experiment,
  point: Measurement,
  kind: Timed,
  timed: TimedRequests,
): Promise<() => Promise<void>> {
  const { isCounted, isAsked } = experiment;
  const isMainLoad = kind === unitOf(experiment);
  // Counting slows the simulator, so a range does it only on request.
  let since =
    isMainLoad && (isCounted === true || isAsked === true)
      ? await watchBandwidth(experiment, timed)
      : null;
  return async () => {
    const bandwidth = await since?.();
    since = null;
    if (bandwidth) point.bandwidth = bandwidth;
  };
}

/**
 * A queue that grows slowly may be chance. Clients that never pause show the capacity itself.
 * @throws Backlogged if that is below the rate
 */
async function requireCapacity(
  experiment: Experiment,
  source: Source,
  { ms, ownMs }: ReturnType<typeof latenciesOf>,
): Promise<void> {
  const { rate = 0 } = experiment;
  const earlyMs = quantile(ms.slice(0, Math.ceil(ms.length / 4)), 0.5) - ownMs;
  const clients = Math.max(
    CAPACITY.fewestClients,
    Math.ceil((CAPACITY.factor * rate * earlyMs) / 1_000),
  );
  const { perSecond } = await closedLoopRate(
    experiment,
    source,
    clients,
    CAPACITY.rounds * clients,
  );
  if (perSecond < rate) throw new Backlogged(rate, perSecond);
}

/**
 * A backlog can hide the capacity, which a fixed number of clients then shows. A server that runs
 * out of connections serves more to a small pool. The database's flushes grow with its backlog, so
 * much of its work is in a flush that has not ended.
 */
async function remeasured(
  experiment: Experiment,
  source: Source,
  backlogged: Backlogged,
  hasFailures: boolean,
): Promise<Backlogged> {
  const { rate = 0, isDatabase, bed } = experiment;
  if (!hasFailures && (isDatabase !== true || bed.isRealTime)) return backlogged;
  const clients = hasFailures ? CAPACITY.fewestClients : Math.ceil(rate);
  const { perSecond } = await closedLoopRate(experiment, source, clients, clients);
  return perSecond > backlogged.reached && perSecond < rate
    ? new Backlogged(rate, perSecond)
    : backlogged;
}

interface Phase {
  readonly kind: Timed;
  readonly timed: TimedRequests;
  readonly ownMs: number;
  /** The count at which the samples are judged next. */
  readonly goal: () => number;
}

function reportProgress({ onStep }: Experiment, { kind, timed, ownMs, goal }: Phase): () => void {
  if (onStep === undefined) return () => undefined;
  const report = (): void => {
    const sofar = timed.latencies.slice(0, timed.endedInOrder);
    const at = (share: number): string => describeTime(ownMs + quantile(sofar, share));
    const figures = sofar.length === 0 ? "" : `; provisional median ${at(0.5)}, p95 ${at(0.95)}`;
    onStep(`${kind}s: ${sofar.length} of ${Math.max(sofar.length, goal())}${figures}`);
    timer = setTimeout(report, PROGRESS.everyMs);
  };
  let timer = setTimeout(report, PROGRESS.firstMs);
  return () => clearTimeout(timer);
}
