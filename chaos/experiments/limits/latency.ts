/**
 * Takes the latency samples at one distance of a sweep, in up to three phases: single writes,
 * single reads, and whole application requests (`--request` or `--workload`). `looks.ts` decides
 * when a phase has enough samples.
 */
import { quantile } from "simple-statistics";
import { RTO_MIN_MS } from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import type { Timed } from "../../../reports/limits/objective.ts";
import type { Measurement } from "../../../reports/limits/sweep.ts";
import { describeTime } from "../../../reports/limits/units.ts";
import { watchBandwidth } from "./bandwidth.ts";
import type { Experiment } from "./experiment.ts";
import { Incomplete, type Request } from "./load.ts";
import { nextLook } from "./looks.ts";
import { TimedRequests } from "./timed.ts";
import { type RequestSource, workloadSource } from "./workload-requests.ts";

const TRIAL_REQUESTS = 4;
const WARM_UP_REQUESTS = 50;
/** An open loop's first requests meet an idle cluster at full rate, which is no steady state. */
const LEAD_IN_S = 0.1;
const PROGRESS = { firstMs: 3_000, everyMs: 10_000 } as const;

/**
 * Null without `--request` and `--workload`. Sets a workload up and tries its requests.
 * @throws HarnessError BAD_SCENARIO if none of them succeeds
 */
export async function prepareRequests(experiment: Experiment): Promise<RequestSource | null> {
  const { bed, load, session, request, workload } = experiment;
  const { rig } = bed;
  const spec = session.plan.topology;
  if (request !== undefined) {
    let index = 0;
    const choose = (kind: "write" | "read") =>
      (kind === "write" ? load.overwrite : load.read).choose(index++);
    const next = () => ({ choices: request.operations.map(choose) });
    return { seat: load.seatOf(load.overwrite, "a"), setUp: { choices: [] }, next };
  }
  if (workload === undefined) return null;
  const source = workloadSource(rig, spec, workload, experiment.valueBytes);
  await source.untilServed?.();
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

/** Single writes to a few keys, as the load of a sweep without requests. */
export function writesOf(experiment: Experiment): Pick<RequestSource, "seat" | "next"> {
  return singlesOf(experiment, "write");
}

export function singlesOf(
  { load }: Experiment,
  kind: "write" | "read",
): Pick<RequestSource, "seat" | "next"> {
  const request = kind === "write" ? load.overwrite : load.read;
  let index = 0;
  const next = () => ({ choices: [request.choose(index++)] });
  return { seat: load.seatOf(request, "a"), next };
}

export async function measureOperations(experiment: Experiment, point: Measurement): Promise<void> {
  const { load, request, workload } = experiment;
  const rate = (request ?? workload) === undefined ? experiment.rate : undefined;
  const single = (kind: Request, choose = kind.choose) => {
    let index = 0;
    return { seat: load.seatOf(kind, "a"), next: () => ({ choices: [choose(index++)] }), rate };
  };
  const write = (index: number) =>
    (index < load.newKeysMax ? load.write : load.overwrite).choose(index);
  await sample(experiment, point, "write", single(load.write, write));
  await sample(experiment, point, "read", single(load.read));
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
  source: Pick<RequestSource, "seat" | "next"> & { readonly rate: number | undefined },
): Promise<void> {
  const { bed, session, impairment, request, workload, pause, samplingEndsAt } = experiment;
  const { watch = (work) => work() } = experiment;
  const { rate } = source;
  if (rate !== undefined) {
    const meanStallMs = (impairment?.lossPercent ?? 0) > 0 ? RTO_MIN_MS : 0;
    point.openLoop = { perSecond: rate, meanStallMs };
  }
  const isMainLoad = kind === ((request ?? workload) === undefined ? "write" : "request");
  const isOver = (): boolean => Date.now() > (samplingEndsAt ?? Infinity);
  const timed = new TimedRequests(bed.rig, { ...source, seed: session.plan.seed, pause, isOver });
  // Counting slows the simulator, so a range does it only on request.
  const isCounted = isMainLoad && (experiment.isCounted === true || experiment.isAsked === true);
  const bandwidthSince = isCounted ? await watchBandwidth(experiment, timed) : null;
  const ownMs = kind === "request" ? (request?.ownMs ?? 0) : 0;
  const leadIn = Math.floor(LEAD_IN_S * (rate ?? 0));
  const keep = (count: number): void => {
    const latencies = timed.latencies.slice(leadIn, Math.min(leadIn + count, timed.endedInOrder));
    // The application's time needs no connection, so it is added instead of waited for.
    const ms = latencies.map((latency) => Number((latency + ownMs).toFixed(3)));
    if (kind === "request") point.requests = { ms, ownMs, failed: timed.failed };
    else point[`${kind}sMs`] = ms;
  };
  let goal = nextLook(experiment, point, kind, 0);
  const stopReporting = reportProgress(experiment, { kind, timed, ownMs, goal: () => goal ?? 0 });
  try {
    while (goal !== null) {
      const count: number = leadIn + goal;
      await watch(() => timed.runTo(count));
      keep(goal);
      const isCutShort: boolean = timed.endedInOrder < count;
      if (isCutShort) point.isOutOfTime = true;
      goal = isCutShort ? null : nextLook(experiment, point, kind, goal);
    }
    await timed.finish();
  } finally {
    stopReporting();
    timed.close();
    const bandwidth = await bandwidthSince?.();
    if (bandwidth) point.bandwidth = bandwidth;
  }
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
    onStep(`${kind}s: ${sofar.length} of ${goal()}${figures}`);
    timer = setTimeout(report, PROGRESS.everyMs);
  };
  let timer = setTimeout(report, PROGRESS.firstMs);
  return () => clearTimeout(timer);
}
