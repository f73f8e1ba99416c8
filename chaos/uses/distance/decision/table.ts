/**
 * Decides each row of the table that all outputs show. A row of a list or a range is the answer to
 * the question about its distance alone, so the two cannot differ.
 */
import { isAssumed } from "../../../../reports/limits/assumptions.ts";
import type { Curve, Decision, Judgement, Point, Row } from "../../../../reports/limits/curves.ts";
import type { Objective } from "../../../../reports/limits/objective.ts";
import { lacksFailover } from "../../../../reports/limits/placements.ts";
import { askedRtt, type Measurement, type Sweep } from "../../../../reports/limits/sweep.ts";
import { RTT_MAX_MS } from "../../../plan/choices.ts";
import { acrossBoot, acrossFailover } from "./across-failover.ts";
import { inverseOf } from "./after-failover.ts";
import { acrossRecording } from "./coverage.ts";
import { round } from "./figure.ts";
import type { Question } from "./flush-condition.ts";
import { curveAcrossFlushes } from "./flush-range.ts";
import { curveAcrossPlacements, NOT_MEASURED } from "./placements.ts";

type Figures = Pick<Row, keyof Judgement | "spare" | "isAfterFailover">;

/** A level's rows, and its curve with their answers. */
export function decideLevel(question: Question): { curve: Curve; rows: readonly Row[] } {
  const { sweep, level, objectives } = question;
  const found = wholeCurveOf(question, sweep);
  const whole = { ...found, ...(isLowerBound(found, sweep) && { isLimitFarther: true }) };
  const reachMs = whole.isLimitFarther ? null : (whole.decision?.holdsUpToRttMs ?? whole.planRttMs);
  const measuredMs = sweep.measurements.flatMap((own) => (own.level === level ? own.setRttMs : []));
  const rows = [...new Set([...sweep.rttsMs, ...measuredMs])].map((rttMs): Row => {
    const alone = { ...question, sweep: { ...sweep, rttsMs: [rttMs] } };
    const sampled = rttMs === askedRtt(sweep) ? sweep : narrowed(sweep, rttMs);
    const own = sampled === sweep ? whole : wholeCurveOf(alone, sampled);
    const isTight = (it: Objective): boolean => !hasRoom({ ...alone, objectives: [it] }, sampled);
    const mayTurn = !objectives[0] || objectives.some(isTight) || (reachMs ?? Infinity) < 2 * rttMs;
    const row = rowOf({ ...worseFiguresOf(own, question), level, rttMs }, sweep, mayTurn);
    return { ...row, headline: row.headline + scopeOf(own, sweep, objectives) };
  });
  return { curve: withAnswers(whole, rows, sweep), rows };
}

/** @param sampled the points to judge. What holds at every distance comes from the question's sweep. */
function wholeCurveOf({ sweep, level, objectives }: Question, sampled: Sweep): Curve {
  if (sweep.application !== undefined) return curveAcrossPlacements(sweep, level, objectives);
  const flushed = curveAcrossFlushes(sampled, level, objectives);
  const curve = acrossRecording(flushed, sampled, objectives);
  return acrossBoot(acrossFailover(curve, sweep, objectives), sweep, objectives);
}

function narrowed(sweep: Sweep, rttMs: number): Sweep {
  const only = <Run extends { measurements: Measurement[] }>(run: Run): Run => ({
    ...run,
    measurements: run.measurements.filter(({ setRttMs }) => setRttMs === rttMs),
  });
  return { ...only(sweep), rttsMs: [rttMs], flushRuns: sweep.flushRuns?.map(only) };
}

/** A no shows its most favourable flush time, and any other answer its least favourable one. */
export function figuresOf(
  decided: Judgement & Partial<Decision>,
  objectives: readonly Objective[],
): Figures {
  const { holdsUpToRttMs: _reach, ...judgement } = decided;
  const { answer, estimate } = judgement;
  const objective = objectives.find(({ text }) => text === judgement.objective);
  if (!objective || !estimate) return { ...judgement, spare: null, isAfterFailover: false };
  const { metric, bound } = objective;
  const spares = [estimate.value, estimate.atSlowFlush ?? estimate.value].map((value) =>
    metric.kind === "throughput" ? value - bound : bound - value,
  );
  const spare = round(answer === "no" ? Math.max(...spares) : Math.min(...spares));
  return { ...judgement, spare, margin: spare / bound, isAfterFailover: false };
}

/** A curve's decision has the figures beside the database, unless both placements were measured. */
function worseFiguresOf(curve: Curve, { sweep, objectives }: Question): Figures {
  const { decision, afterFailover: far, series } = curve;
  const near = figuresOf(decision ?? NOT_MEASURED, objectives);
  if (series !== undefined) return { ...near, isAfterFailover: series.isAfterFailover };
  const objective = objectives.find(({ text }) => text === far?.objective);
  if (!sweep.basis?.isFailoverJudged || !objective || !far?.estimate) return near;
  const { during: _during, ...rest } = near;
  const estimate = inverseOf(far.estimate, objective, sweep);
  const after = figuresOf({ ...rest, objective: objective.text, estimate }, objectives);
  const isRival = near.answer === "yes" || near.objective === objective.text;
  const isWorse = isRival && (after.margin ?? 0) < (near.margin ?? -Infinity);
  if (!isWorse && near.doubt !== "placement") return near;
  const isOpen = near.answer === "undecided" && near.condition === undefined;
  const why = isOpen ? `before a failover, ${near.why}` : near.why;
  return { ...after, isAfterFailover: true, why };
}

/** Whether one objective's margin covers twice the round trip. A search would end after the answer. */
function hasRoom(of: Question, sampled: Sweep): boolean {
  const curve = wholeCurveOf(of, sampled);
  const { margin } = worseFiguresOf(curve, of);
  const { metric, bound = NaN } = of.objectives[0] ?? {};
  if (metric?.kind === "throughput") return Number(margin) > 1;
  // A time is taken to grow in proportion, less the part that is known to be fixed.
  const { timeoutMs = 0, bootMs = 0 } = of.sweep.basis?.failover ?? {};
  const isLine = curve.points[0]?.isPlain === true && curve.cost?.metric === metric;
  const baseMs = isLine ? (curve.cost?.baseMs?.high ?? 0) : 0;
  const fixedMs = metric?.kind === "downtime" ? timeoutMs + (of.level === 2 ? bootMs : 0) : baseMs;
  return 2 * Number(margin) + fixedMs / bound > 1;
}

/** @param mayTurn twice the round trip may turn a yes */
export function rowOf(
  placed: Figures & Pick<Row, "level" | "rttMs">,
  sweep: Sweep,
  mayTurn: boolean,
): Row {
  const { answer, condition, rttMs } = placed;
  const isRouted = rttMs > 0 && isAssumed(sweep, "--route-factor");
  const restsOnRoute = answer === "yes" && isRouted && mayTurn;
  const headline = condition ?? (restsOnRoute ? "yes on the assumed route" : answer);
  return { ...placed, isAsked: sweep.rttsMs.includes(rttMs), restsOnRoute, headline };
}

/** What a yes is limited to, because nothing else was measured. An application has two answers. */
function scopeOf(curve: Curve, sweep: Sweep, objectives: readonly Objective[]): string {
  const [beside, far] = (curve.byPlacement ?? []).map(({ decision }) => decision?.answer);
  if (far !== undefined) return ` (${beside} beside the database, ${far} after a failover)`;
  if (curve.decision?.answer !== "yes") return "";
  if (objectives.length === 0) return " for bandwidth";
  const isJudged = sweep.basis?.isFailoverJudged === true;
  return isJudged && lacksFailover(curve, { sweep, objectives }) ? " before a failover" : "";
}

/** A reach that ends at a passing point, or at the longest link that may be tried, locates nothing. */
function isLowerBound(curve: Curve, { basis, measurements }: Sweep): boolean {
  const { decision, afterFailover, points, byFlush } = curve;
  const passed = [...points, ...(byFlush?.[1].points ?? [])].filter(({ meets }) => meets === true);
  const counts = measurements.flatMap((point) => Object.values(point.counts ?? {}));
  const endsMs = [basis?.rttMaxMs, RTT_MAX_MS, ...counts.map(({ farRttMs }) => round(farRttMs))];
  const reachMs = decision?.holdsUpToRttMs ?? afterFailover?.limitRttMs ?? NaN;
  return [...endsMs, ...passed.map(({ setRttMs }) => setRttMs)].includes(reachMs);
}

/** What is in the way of a range is its nearest row, or else a doubt that widens its interval. */
function withAnswers(curve: Curve, rows: readonly Row[], sweep: Sweep): Curve {
  const rowAt = (point?: Point): Row | undefined =>
    rows.find(({ rttMs }) => rttMs === point?.setRttMs);
  const points = curve.points.map((point) => {
    const { answer = point.answer, isAfterFailover, spare } = rowAt(point) ?? {};
    return { ...point, answer, meets: isAfterFailover && Number(spare) < 0 ? false : point.meets };
  });
  if (askedRtt(sweep) !== null) return { ...curve, points };
  const nearest = rowAt(points.find(({ isOnCurve }) => isOnCurve) ?? points[0]);
  // The limit's own sentence covers assumed hardware and the placement.
  const doubt = rows.findLast(
    (row) => row.doubt && row.doubt !== "flush" && !row.condition && !row.isMissedAsAssumed,
  );
  const obstacle = nearest?.answer === "yes" ? doubt : (nearest ?? curve.obstacle);
  const condition = nearest?.condition && `at its nearest point, ${nearest.condition}`;
  return { ...curve, points, ...(obstacle && { obstacle }), ...(condition && { condition }) };
}
