/** Asks `faultline limits` about an objective on either side of a measured latency. */
import { intervalOf } from "../../../../chaos/uses/distance/decision/figure.ts";
import { statisticOf } from "../../../../chaos/uses/distance/decision/samples.ts";
import { flagOf, type SweepFlags } from "../../../../chaos/uses/distance/question/flags.ts";
import type { Interval } from "../../../../reports/limits/curves.ts";
import { type LatencyMetric, nameOf } from "../../../../reports/limits/objective.ts";
import { runLimits } from "../planning.ts";
import { fact, type Row } from "../row.ts";

/** Each objective as a multiple of the measured result, with its wrong answer. */
const SIDES = [
  [1.25, "no"],
  [0.75, "yes"],
] as const;
const NONE = { value: NaN, low: NaN, high: NaN };

export const PREDICTION_COLUMNS = [
  "Measured, ms",
  "Estimate, ms",
  "Error",
  "Answers at +25 %, -25 %",
];

export interface Prediction {
  readonly cells: readonly string[];
  readonly measuredMs: number;
  /** Of the estimate, as a share of the measured result. */
  readonly error: number;
  /** Whether the estimate's interval holds the measured result. */
  readonly isCovered: boolean;
  readonly wrong: number;
  readonly isDecided: boolean;
}

export const wordsOf = (flags: SweepFlags): string[] =>
  Object.entries(flags).flatMap(([name, value]) =>
    [value].flat().flatMap((text) => (typeof text === "string" ? [flagOf(name), text] : [])),
  );

export const percentOf = (share: number): string =>
  `${share > 0 ? "+" : ""}${(100 * share).toFixed(0)} %`;

const shown = ({ value, low, high }: Interval): string =>
  `${value.toFixed(1)} (${low.toFixed(1)} to ${high.toFixed(1)})`;

/** The second objective is judged on the samples of the first, to save a run. */
export async function predict(
  flags: SweepFlags,
  metric: LatencyMetric,
  measuredMs: readonly number[],
  folder: string,
): Promise<Prediction> {
  const measured = intervalOf(statisticOf(measuredMs, metric));
  const asked = [
    ...wordsOf({ ...flags, points: "2" }),
    "--bed",
    flags.system === undefined ? "sim" : "local",
  ];
  const answers: string[] = [];
  let estimate: Interval | undefined;
  for (const [factor] of SIDES) {
    const objective = `${nameOf(metric)} < ${(factor * measured.value).toFixed(1)}ms`;
    const source = estimate === undefined ? asked : ["--from", `${folder}/limits/latest`];
    const [curve] = (await runLimits([...source, "--objective", objective, "--out", folder]))
      .curves;
    estimate ??= curve?.cost?.totalMs ?? NONE;
    answers.push(curve?.decision?.answer ?? "undecided");
  }
  const { value, low, high } = estimate ?? NONE;
  const error = value / measured.value - 1;
  return {
    cells: [shown(measured), shown(estimate ?? NONE), percentOf(error), answers.join(", ")],
    measuredMs: measured.value,
    error,
    isCovered: low <= measured.value && measured.value <= high,
    wrong: SIDES.filter(([, wrong], index) => answers[index] === wrong).length,
    isDecided: !answers.includes("undecided"),
  };
}

export function wrongAnswersOf(predictions: readonly Prediction[], what = "Wrong answers"): Row {
  const wrong = predictions.reduce((sum, prediction) => sum + prediction.wrong, 0);
  return fact(what, String(wrong), { target: "0", isMet: wrong === 0 });
}
