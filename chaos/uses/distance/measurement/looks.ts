/**
 * Decides how many latency samples to take, by sequential testing. A "look" is a sample count at
 * which the objectives are checked. After each look, `nextLook` either ends the sampling or names
 * the next count.
 */

import type { Doubt, Judgement } from "../../../../reports/limits/curves.ts";
import type { Timed } from "../../../../reports/limits/objective.ts";
import type { Measurement } from "../../../../reports/limits/sweep.ts";
import { samplesToBound } from "../decision/confidence.ts";
import { judge } from "../decision/decision.ts";
import { samplesPerSecond, samplesWanted } from "../decision/samples.ts";
import { SAMPLED_RATE_MAX } from "../load/load.ts";
import type { Experiment } from "./experiment.ts";

/** The samples to take of a kind of request that no objective names. */
const FEW_SAMPLES = 100;
/** A point that clearly fails by now is not sampled further. */
const FIRST_LOOK = 200;
/** A queue needs time to build up. */
const OPEN_LOOP_MIN_S = 3;
/**
 * The looks, as multiples of the fewest samples that can prove an objective. For p99 they start at
 * 349, 664 and 838, which allow none, one and two slow samples. Every look is another chance of a
 * false yes, so the later ones are far apart.
 */
const LOOKS = [1, 1.9, 2.4, 5, 12, 30];
/** Of the requests that many clients have in flight together. */
const SAMPLES_OF_A_ROUND = 32;
/** Bounds the memory of a point. */
const KEPT_MAX = 600_000;
/** Ends the usual looks of an undecided point when `--samples` is not given. */
const OPERATIONS_MAX = 60_000;
/** The errors that more samples can change. */
const SAMPLED: readonly (Doubt | undefined)[] = ["few", "close", "tail", "shape", "queue"];
/** An undecided point of a range takes up to this many times the usual samples. */
const IN_RANGE = { real: 2, simulated: 8 } as const;
/**
 * A try of a limit ends once its slow requests miss the bound by less than `nearMiss` times. A
 * somewhat shorter link then passes much sooner. The early looks only end it, and give no yes.
 */
const TRY = { nearMiss: 1.5, earlyLooks: 8 } as const;

type Sampling = Pick<
  Experiment,
  | "samples"
  | "objectives"
  | "isAdaptive"
  | "isAsked"
  | "request"
  | "basis"
  | "workload"
  | "samplingEndsAt"
  | "firstLook"
> & {
  readonly bed: { readonly isRealTime: boolean };
};

/**
 * @param taken the number of samples that `point` has so far; 0 at the start
 * @returns the number of samples at the next look, or null to stop sampling
 */
export function nextLook(
  {
    bed,
    samples,
    objectives = [],
    isAdaptive,
    isAsked,
    request,
    workload,
    basis,
    samplingEndsAt,
    firstLook = FIRST_LOOK,
  }: Sampling,
  point: Measurement,
  kind: Timed,
  taken: number,
): number | null {
  // These samples only show that the link serves the requests.
  if (basis?.isEmulated === true) return taken === 0 ? firstLook : null;
  if (isAdaptive !== true) return taken === 0 ? samples : null;
  const isInBatch = kind !== "request" && (basis?.batch?.[`${kind}s`] ?? 0) > 0;
  const own = objectives.filter(({ metric }) =>
    metric.kind === "throughput"
      ? kind === (request === undefined && workload === undefined ? "write" : "request")
      : metric.kind === kind || (metric.kind === "request" && isInBatch),
  );
  // A nearer try of a limit costs less than the proof that this one misses.
  const { isTriedLimit = false } = point;
  const steady = Math.ceil(OPEN_LOOP_MIN_S * samplesPerSecond(point));
  if (own.length === 0 || (bed.isRealTime && isOnlyShown(point, kind, basis)))
    return taken === 0 ? Math.max(FEW_SAMPLES, kind === "read" ? 0 : steady) : null;
  if (taken === 0) return Math.max(steady, Math.min(firstLook, samples));
  // A mean depends on rare waits, which its first samples may lack.
  const isMean = isInBatch || own.some(({ metric }) => "isMean" in metric);
  if (isMean && taken < samples && point.isPlain !== true) return samples;
  const judgements = own.map((objective) => judge(point, objective, basis));
  if (judgements.every(({ answer }) => answer === "no")) return null;
  // Simulated time is cheap, so there a point takes its usual samples before it may pass.
  if (!bed.isRealTime && taken < samples) return samples;
  if (judgements.some(({ answer }) => answer === "no"))
    return taken < samples && !isTriedLimit ? samples : null;
  const isTooFew = own.some(({ metric }) =>
    "percentile" in metric ? taken < samplesToBound(metric.percentile / 100) : taken < samples,
  );
  if (!isTooFew && !judgements.some(({ doubt }) => SAMPLED.includes(doubt))) return null;
  const least = Math.max(firstLook, samplesWanted(point, own));
  if (isTriedLimit) {
    const isWorthLeaving = own.some(({ bound }, index) => {
      const { value = NaN, high = NaN } = judgements[index]?.estimate ?? {};
      return (value > bound && !isTooFew) || (high > bound && high < TRY.nearMiss * bound);
    });
    if (isWorthLeaving) return null;
    if (taken < least) return Math.min(least, taken + Math.ceil(least / TRY.earlyLooks));
  }
  const usual = samples * IN_RANGE[bed.isRealTime ? "real" : "simulated"];
  const most = isAsked === true ? OPERATIONS_MAX / (request?.operations.length ?? 1) : usual;
  const last = Math.floor(
    Math.max(usual, most, isAsked === true ? Math.min(2 * least, OPERATIONS_MAX) : 0),
  );
  const next = LOOKS.map((times) => Math.ceil(times * least)).find((count) => count > taken);
  if (next !== undefined && taken < last) return Math.min(next, last);
  const hasTime = isAsked === true && samplingEndsAt !== undefined;
  return hasTime ? lookInOvertime(judgements, taken) : null;
}

/** The distance that was asked about uses its time while only the samples are in the way. */
function lookInOvertime(judgements: readonly Judgement[], taken: number): number | null {
  const isOpen = judgements.some(
    ({ doubt }) => doubt === "few" || doubt === "close" || doubt === "queue",
  );
  return isOpen && taken < KEPT_MAX ? Math.min(KEPT_MAX, 3 * taken) : null;
}

/** The estimate does not use these samples of real processes, which are only shown beside it. */
function isOnlyShown({ isPlain }: Measurement, kind: Timed, basis: Sampling["basis"]): boolean {
  if (basis?.source === "simulated") return true;
  return isPlain === true && (basis?.source === "calculated" || basis?.stated?.kind === kind);
}

/** One request in this many is kept as a sample. Those between share its flush, and add nothing. */
export function strideOf(rate = 1, clients = 1): number {
  return Math.ceil(Math.max(rate / SAMPLED_RATE_MAX, clients / SAMPLES_OF_A_ROUND));
}

export function thinned(latencies: readonly number[], stride: number): readonly number[] {
  return latencies.filter((_, index) => index % stride === 0);
}
