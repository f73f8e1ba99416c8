/** Whether one point meets the objectives: yes and no need confidence, all else is undecided. */
import { median, min, probit } from "simple-statistics";
import { SEGMENT_BYTES } from "../../../harness/record/tcp.ts";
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
/** On a busy machine a bound must be this share away, and calibration can be this far off. */
const BUSY = { share: 0.25, roundTripMs: 2 } as const;
/** Linux's least retransmission timeout, and the segments of a mirrored write and its reply. */
const TIMER = { ms: 200, segments: 4 } as const;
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
  if (isUsable(point)) return worst;
  // Load alone can cause a false failover, so a broken requirement proves nothing here.
  const isClear = requirement === null && worst.answer !== "undecided";
  return isClear ? worst : { ...worst, answer: "undecided", why: DOUBTS.busy };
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
  if (!isMet(best)) {
    const doubt = doubtOfNo(point, objective);
    return doubt === null ? result("no") : result("undecided", doubt);
  }
  if (!isMet(worst)) return result("undecided", isSampled ? DOUBTS.close : DOUBTS.single);
  if (!estimate.isBounded) return result("undecided", DOUBTS.few);
  // A proxy delays in whole milliseconds. At worst, all but the application's time is distance.
  const shortfall = Math.max(0, point.setRttMs / Math.max(measuredRtt(point), 0.001) - 1);
  const typical = isSampled
    ? (estimateOf({ ...metric, percentile: 50 }, point)?.value ?? 0) -
      latenciesOf(metric.kind, point).ownMs
    : sign * estimate.value;
  const extra = metric.kind === "downtime" ? 0 : shortfall * typical;
  if (!isMet(worst + extra)) return result("undecided", DOUBTS.short);
  const unseen = metric.kind === "downtime" ? 0 : unseenByFirewall(point, objective, typical);
  if (!isMet(worst + extra + unseen)) return result("undecided", DOUBTS.firewall);
  if (!isMet(worst + extra + unseenByModel(point, objective, typical)))
    return result("undecided", DOUBTS.tail);
  // Other work only slows a run, but it can make calibration shorten the link.
  const share = Math.max(BUSY.share, Math.min(1, BUSY.roundTripMs / point.setRttMs));
  const noise = isUsable(point) ? 0 : share * typical;
  return isMet(worst + extra + unseen + noise) ? result("yes") : result("undecided", DOUBTS.busy);
}

/** Null if the miss is larger than a busy machine, or Toxiproxy's long stalls, could explain. */
function doubtOfNo(point: Measurement, { metric, bound }: Objective): string | null {
  if (isUsable(point) && point.inexactLoss?.by !== "stalls") return null;
  const doubt = isUsable(point) ? DOUBTS.stalls : DOUBTS.busy;
  if (!("percentile" in metric)) return doubt;
  // Neither touches the fastest samples much.
  const { ms } = latenciesOf(metric.kind, point);
  const fastest = min([...ms]);
  const noise = Math.max(BUSY.share * bound, 2 * (median([...ms]) - fastest));
  return fastest - (isUsable(point) ? 0 : noise) > bound ? null : doubt;
}

/** Real TCP also waits for its timer when a retransmission is lost. The model rarely does. */
function unseenByModel(point: Measurement, { metric }: Objective, typical: number): number {
  if (!("percentile" in metric) || point.setRttMs === 0) return 0;
  const perTrip = TIMER.segments * ((point.modelledLoss ?? 0) / 100) ** 2;
  return (perTrip * typical) / point.setRttMs > 1 - metric.percentile / 100 ? TIMER.ms : 0;
}

/**
 * A firewall drops real packets, but the proxy behind it ends the connection, so the kernel resends
 * them as on a LAN. Across the distance each would cost up to two more round trips: one to find the
 * gap, and one for the smaller window.
 *
 * @param typical the median without the application's time, or minus the throughput
 */
function unseenByFirewall(point: Measurement, { metric }: Objective, typical: number): number {
  if (point.inexactLoss?.by !== "firewall" || point.setRttMs === 0) return 0;
  const segments = Math.max(1, (point.largestBurst ?? 0) / SEGMENT_BYTES);
  const perTrip = ((1 + segments) * point.inexactLoss.percent) / 100;
  if (!("percentile" in metric)) return -typical * Math.min(1, 2 * perTrip);
  const mean = (perTrip * typical) / point.setRttMs;
  // The normal approximation of that percentile of a Poisson count, rounded up.
  const losses = Math.ceil(mean + Math.max(0, probit(metric.percentile / 100)) * Math.sqrt(mean));
  return 2 * point.setRttMs * losses;
}
