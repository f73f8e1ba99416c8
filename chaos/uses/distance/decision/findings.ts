/** Turns the raw samples of a distance sweep into what the reports show: a curve for each level. */

import type { Curve, Findings } from "../../../../reports/limits/curves.ts";
import { isOnlyRecovery, type Objective, ofMirror } from "../../../../reports/limits/objective.ts";
import type { Sweep } from "../../../../reports/limits/sweep.ts";
import { acrossFailover } from "./across-failover.ts";
import { acrossRecording } from "./coverage.ts";
import { pointOf } from "./curve.ts";
import { curveAcrossFlushes } from "./flush-range.ts";
import { curveAcrossPlacements } from "./placements.ts";
import { recoveryOf, withAskedLag } from "./recovery.ts";

export function findingsOf(sweep: Sweep, asked: readonly Objective[]): Findings {
  const objectives = ofMirror(asked);
  const curves = isOnlyRecovery(asked)
    ? []
    : sweep.levels.map((level) => wholeCurveOf(sweep, level, objectives));
  const dr = (sweep.drMeasurements ?? []).map((point) => ({
    ...withAskedLag(pointOf(point, [], sweep), sweep),
    meets: null,
    answer: null,
  }));
  const recovery = recoveryOf(sweep, asked);
  return { sweep, objectives, curves, dr, ...(recovery && { recovery }) };
}

function wholeCurveOf(sweep: Sweep, level: number, objectives: readonly Objective[]): Curve {
  if (sweep.application !== undefined) return curveAcrossPlacements(sweep, level, objectives);
  const curve = acrossRecording(curveAcrossFlushes(sweep, level, objectives), sweep, objectives);
  return acrossFailover(curve, sweep, objectives);
}
