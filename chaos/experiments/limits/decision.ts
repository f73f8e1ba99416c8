/** Whether one point meets the objectives: yes and no need confidence, all else is undecided. */
import { type Answer, DOUBTS, type Judgement } from "../../../reports/limits/curves.ts";
import { brokenRequirement } from "../../../reports/limits/limit.ts";
import { estimateOf, latenciesOf, type Objective } from "../../../reports/limits/objective.ts";
import {
  isUsable,
  type Measurement,
  measuredRtt,
  UNCHECKED,
} from "../../../reports/limits/sweep.ts";

/** Downtime and throughput have one sample a point, and so no interval. */
const SINGLE_SPREAD = 0.1;
const ORDER: readonly Answer[] = ["no", "undecided", "yes"];

/** The judgement that decides the point: the worst answer, then the smallest margin. */
export function decide(point: Measurement, objectives: readonly Objective[]): Judgement {
  const bare = { estimate: null, margin: null };
  const requirement = brokenRequirement(point);
  const why =
    point.violations[0] ?? point.incomplete ?? "the cluster lost protection without a fault";
  const broken = { ...bare, objective: requirement ?? "", answer: "no", why } as const;
  if (point.violations.length > 0) return broken;
  const isUnchecked = point.falseFailovers === 0 && why.includes(UNCHECKED);
  const all = objectives.map((objective) => judge(point, objective));
  if (requirement !== null) all.unshift(isUnchecked ? { ...broken, answer: "undecided" } : broken);
  const [worst = { ...broken, answer: "yes", why: null }] = all.sort(
    (left, right) =>
      ORDER.indexOf(left.answer) - ORDER.indexOf(right.answer) ||
      (left.margin ?? -1e9) - (right.margin ?? -1e9),
  );
  return isUsable(point) ? worst : { ...worst, answer: "undecided", why: DOUBTS.busy };
}

export function judge(point: Measurement, objective: Objective): Judgement {
  const { metric, bound, text, isInclusive } = objective;
  const estimate = estimateOf(metric, point, bound);
  if (estimate === null)
    return { objective: text, answer: "undecided", estimate, margin: null, why: DOUBTS.missing };
  const sign = metric.kind === "throughput" ? -1 : 1;
  const marginOf = (value: number): number => (sign * (bound - value)) / bound;
  const isMet = (value: number): boolean => marginOf(value) > 0 || (isInclusive && value === bound);
  const result = (answer: Answer, why: string | null = null): Judgement => {
    return { objective: text, answer, estimate, margin: marginOf(estimate.value), why };
  };
  const isSampled = "percentile" in metric;
  const spread = isSampled ? 0 : sign * SINGLE_SPREAD * estimate.value;
  const [best, worst] = [estimate.low - spread, estimate.high + spread];
  if (!isMet(best)) return result("no");
  if (!isMet(worst)) return result("undecided", isSampled ? DOUBTS.close : DOUBTS.single);
  if (!estimate.isBounded) return result("undecided", DOUBTS.few);
  // A proxy delays in whole milliseconds. At worst, all but the application's time is distance.
  const shortfall = Math.max(0, point.setRttMs / Math.max(measuredRtt(point), 0.001) - 1);
  const typical = isSampled
    ? (estimateOf({ ...metric, percentile: 50 }, point)?.value ?? 0) -
      latenciesOf(metric.kind, point).ownMs
    : sign * estimate.value;
  const extra = metric.kind === "downtime" ? 0 : shortfall * typical;
  return isMet(worst + extra) ? result("yes") : result("undecided", DOUBTS.short);
}
