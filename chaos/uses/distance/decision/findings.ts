/** Turns the raw samples of a distance sweep into what the reports show: its table and curves. */

import { isUndecided } from "../../../../reports/limits/answer.ts";
import type { Curve, Decision, Findings, Row } from "../../../../reports/limits/curves.ts";
import { endsOf } from "../../../../reports/limits/flush-range.ts";
import { isOnlyRecovery, type Objective, ofMirror } from "../../../../reports/limits/objective.ts";
import { asksForLimit, type Sweep } from "../../../../reports/limits/sweep.ts";
import { pointOf } from "./curve.ts";
import { judgeLagAt, recoveryOf, withAskedLag } from "./recovery.ts";
import { decideLevel, figuresOf, rowOf } from "./table.ts";

export function findingsOf(sweep: Sweep, asked: readonly Objective[]): Findings {
  const objectives = ofMirror(asked);
  const levels = isOnlyRecovery(asked)
    ? []
    : sweep.levels.map((level) => decideLevel({ sweep, level, objectives }));
  const curves = levels.map(({ curve }) => curve);
  const dr = (sweep.drMeasurements ?? []).map((point) => ({
    ...withAskedLag(pointOf(point, [], sweep), sweep),
    meets: null,
    answer: null,
  }));
  const recovery = recoveryOf(sweep, asked);
  const ofCopy = recovery?.decision ? rowsOfCopy(recovery.decision, sweep, asked) : [];
  const table = [...levels.flatMap(({ rows }) => rows), ...ofCopy];
  table.sort((left, right) => left.rttMs - right.rttMs);
  const isOpen = (curve: Curve): boolean =>
    curve.condition !== undefined || endsOf(curve).some(isUndecided);
  const isAnswered = asksForLimit(sweep)
    ? !curves.some(isOpen) && recovery?.decision?.answer !== "undecided"
    : table.every(({ isAsked, answer }) => !isAsked || answer !== "undecided");
  return { sweep, objectives, table, isAnswered, curves, dr, ...(recovery && { recovery }) };
}

function rowsOfCopy(farthest: Decision, sweep: Sweep, asked: readonly Objective[]): Row[] {
  const objective = asked.find(({ text }) => text === farthest.objective);
  return sweep.rttsMs.map((rttMs) => {
    const isNearer = objective !== undefined && rttMs < Math.max(...sweep.rttsMs);
    const figures = figuresOf((isNearer && judgeLagAt(rttMs, sweep, objective)) || farthest, asked);
    const atTwice = objective && judgeLagAt(2 * rttMs, sweep, objective);
    return rowOf({ ...figures, level: "dr", rttMs }, sweep, atTwice?.answer !== "yes");
  });
}
