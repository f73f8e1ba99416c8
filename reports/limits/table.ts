/** Lays out the table of answers, for the terminal and the page. It decides nothing. */

import { describeAsGiven } from "./answer.ts";
import type { Findings, Row } from "./curves.ts";
import { describeAcross, describeSpan } from "./flush-range.ts";
import { nameOf, type Objective } from "./objective.ts";
import { describeGoals } from "./question.ts";
import { asksForLimit } from "./sweep.ts";
import { describeLatency, describeTime } from "./units.ts";

export interface AnswerTable {
  readonly head: readonly string[];
  readonly cells: readonly (readonly string[])[];
  readonly note: string;
}

/** The rows that open a report. Empty for a single answer, and for the limit of a range. */
export function leadingRowsOf({ table, sweep }: Findings): readonly Row[] {
  const asked = table.filter(({ isAsked }) => isAsked);
  return asked.length > 1 && !asksForLimit(sweep) ? asked : [];
}

export function answerTableOf(rows: readonly Row[], { sweep, objectives }: Findings): AnswerTable {
  const metricOf = ({ objective }: Row): Pick<Objective, "metric"> =>
    objectives.find(({ text }) => text === objective) ?? { metric: { kind: "rpo" } };
  const estimated = rows.filter(({ spare }) => spare !== null);
  const [name = "estimate", other] = new Set(estimated.map((row) => nameOf(metricOf(row).metric)));
  const cells = rows.map((row) => {
    const { level, spare, headline, cause, why, condition } = row;
    const objective = metricOf(row);
    const open = row.answer === "undecided" && condition === undefined ? `: ${why}` : "";
    const by = other === undefined || spare === null ? "" : ` (${nameOf(objective.metric)})`;
    return [
      describeAsGiven(row.rttMs, sweep).replace(" round trip", ""),
      level === "dr" ? "DR" : (sweep.system ?? String(level)),
      spare === null ? "-" : describeFigure(row, objective) + (row.isAfterFailover ? " *" : ""),
      spare === null ? "-" : (spare < 0 ? "-" : "+") + amountOf(Math.abs(spare), objective),
      headline + (cause === undefined ? open : `, because of ${cause}`) + by,
    ];
  });
  const place = (sweep.given ?? "distance") === "distance" ? "distance" : "round trip";
  const after = estimated.some((row) => row.isAfterFailover) ? "* After a failover. " : "";
  return {
    head: [place, sweep.system ? "system" : "level", other ? "estimate" : name, "margin", "answer"],
    cells,
    note: `${after}The answers are for ${describeGoals(sweep.objectives)}.`,
  };
}

/** An estimate that meets the objective and gets no yes is shown as its interval. */
export function describeFigure(
  { estimate, answer, spare }: Pick<Row, "estimate" | "answer" | "spare">,
  objective: Pick<Objective, "metric">,
): string {
  if (estimate === null) return "";
  const amount = (value: number): string => amountOf(value, objective);
  const isOpen = answer === "undecided" && estimate.isBounded && Number(spare) > 0;
  return isOpen
    ? describeSpan([estimate.low, estimate.high], amount)
    : describeAcross(estimate, amount);
}

export function amountOf(value: number, { metric }: Pick<Objective, "metric">): string {
  if ("isInMegabytes" in metric) return `${Number(value.toPrecision(3))} MB/s`;
  if (metric.kind === "throughput") return `${Number(value.toFixed(value < 99.95 ? 1 : 0))}/s`;
  return metric.kind === "resync" || value < 1 ? describeTime(value) : describeLatency(value);
}
