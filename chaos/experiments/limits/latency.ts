/** The timed phases of a point: writes, reads and whole requests. */
import { RTO_MIN_MS } from "../../../harness/rig/rig.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { samplesToBound } from "../../../reports/limits/confidence.ts";
import type { Objective, Timed } from "../../../reports/limits/objective.ts";
import type { Measurement } from "../../../reports/limits/sweep.ts";
import { judge } from "./decision.ts";
import type { Experiment } from "./experiment.ts";
import { Incomplete, type Request } from "./load.ts";
import { TimedRequests } from "./timed.ts";
import { type RequestSource, workloadSource } from "./workload-requests.ts";

/** Of a kind of request that no objective names. */
const FEW_SAMPLES = 100;
/** A point that clearly fails by now is not sampled further. */
const FIRST_LOOK = 200;
/** More new keys would not fit into the default guest. */
const NEW_KEYS_MAX = 10_000;
const TRIAL_REQUESTS = 4;
const WARM_UP_REQUESTS = 50;
/** A queue needs time to build up. */
const OPEN_LOOP_MIN_S = 3;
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
  const source = workloadSource(rig, spec, workload);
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

export async function measureOperations(experiment: Experiment, point: Measurement): Promise<void> {
  const { load, request, workload } = experiment;
  const rate = (request ?? workload) === undefined ? experiment.rate : undefined;
  const single = (kind: Request, choose = kind.choose) => {
    let index = 0;
    return { seat: load.seatOf(kind, "a"), next: () => ({ choices: [choose(index++)] }), rate };
  };
  const write = (index: number) =>
    (index < NEW_KEYS_MAX ? load.write : load.overwrite).choose(index);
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
  const { bed, session, samples, objectives = [], isAdaptive, impairment, request } = experiment;
  const { rate } = source;
  const { pause } = experiment;
  const own = objectives.filter(({ metric }) =>
    metric.kind === "throughput" ? kind === "write" : metric.kind === kind,
  );
  const full = Math.max(samples, isAdaptive ? Math.ceil(OPEN_LOOP_MIN_S * (rate ?? 0)) : 0);
  const total = isAdaptive && own.length === 0 ? FEW_SAMPLES : full;
  if (rate !== undefined) {
    const meanStallMs = (impairment?.lossPercent ?? 0) > 0 ? RTO_MIN_MS : 0;
    point.openLoop = { perSecond: rate, meanStallMs };
  }
  const timed = new TimedRequests(bed.rig, { ...source, seed: session.plan.seed, pause });
  const ownMs = request?.ownMs ?? 0;
  // A pause would let an open loop's queue drain.
  const looks = isAdaptive && rate === undefined && total > FIRST_LOOK ? [FIRST_LOOK] : [];
  // Real time is dear, so there a yes ends the sampling as soon as it is possible.
  const mayEndEarly = looks.length > 0 && bed.isRealTime && experiment.isRepeat !== true;
  const yesAt = mayEndEarly ? earliestYes(own, total) : total;
  // Once a slow sample has spoilt that look, the usual count would be too few for a yes.
  const last = yesAt < total ? 2 * total : total;
  const stopReporting = reportProgress(experiment, kind, timed, [yesAt, last]);
  try {
    for (const count of new Set([...looks, yesAt, last])) {
      await timed.runTo(count);
      // The application's time needs no connection, so it is added instead of waited for.
      const withOwn = (ms: number): number => Number((ms + ownMs).toFixed(3));
      if (kind === "request")
        point.requests = { ms: timed.latencies.map(withOwn), ownMs, failed: timed.failed };
      else point[`${kind}sMs`] = [...timed.latencies];
      const answers = new Set(own.map((it) => judge(point, it).answer));
      if (answers.size === 1 && (answers.has("no") || (answers.has("yes") && count >= yesAt)))
        return;
    }
  } finally {
    stopReporting();
    timed.close();
  }
}

function earliestYes(objectives: readonly Objective[], total: number): number {
  const counts = objectives.map(({ metric }) =>
    "percentile" in metric ? samplesToBound(metric.percentile / 100) : total,
  );
  return Math.min(total, Math.max(FIRST_LOOK, ...counts));
}

/** @param goals the counts at which the sampling may end */
function reportProgress(
  { onStep }: Experiment,
  kind: Timed,
  timed: TimedRequests,
  goals: readonly number[],
): () => void {
  if (onStep === undefined) return () => undefined;
  const began = performance.now();
  const report = (): void => {
    const { ended } = timed;
    const goal = goals.find((count) => count > ended) ?? ended;
    const leftS = ((performance.now() - began) * (goal - ended)) / ended / 1_000;
    onStep(
      `${kind}s: ${ended} of ${goal}${ended === 0 ? "" : `, about ${Math.ceil(leftS)} s left`}`,
    );
    timer = setTimeout(report, PROGRESS.everyMs);
  };
  let timer = setTimeout(report, PROGRESS.firstMs);
  return () => clearTimeout(timer);
}
