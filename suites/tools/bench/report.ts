/** A benchmark group in two forms: everything for the terminal, and its figures for the manual. */
import { blocks, table } from "../docs/markdown.ts";
import type { Row } from "./row.ts";

export interface MeasuredGroup {
  readonly title: string;
  readonly rows: readonly Row[];
  readonly seconds: number;
  /** Load average over a minute. */
  readonly loadBefore: number;
  readonly loadAfter: number;
}

export interface Selection {
  /** Matches the names of the rows that users need. */
  readonly rows: RegExp;
  /** The table's head, if those rows have `cells`. */
  readonly columns?: readonly string[];
}

/** @param conditions a sentence with the command, date, commit and hardware */
export function renderGroup(group: MeasuredGroup, conditions: string): string {
  const { title, seconds, loadBefore, loadAfter, rows } = group;
  const load = `${loadBefore.toFixed(2)} before, ${loadAfter.toFixed(2)} after`;
  return blocks(
    `## ${title}`,
    `${conditions}\nTook ${seconds.toFixed(0)} s; load average ${load}.`,
    table(["Measurement", "Result", "Target", "Status"], rows.map(cellsWithTarget)),
  );
}

function cellsWithTarget({ what, found, target, missed }: Row): readonly string[] {
  if (target === "") return [what, found, "–", ""];
  return [what, found, target, missed.length > 0 ? `**missed**: ${missed.join(", ")}` : "met"];
}

/** The selected rows, without targets. Null if there is none, as after an error. */
export function renderFigures(
  { title, rows }: Pick<MeasuredGroup, "title" | "rows">,
  conditions: string,
  selection: Selection,
): string | null {
  const { columns = ["Measurement", "Result"] } = selection;
  const shown = rows
    .filter(({ what }) => selection.rows.test(what))
    .map(({ what, found, cells = [found] }) => [what, ...cells]);
  return shown.length === 0 ? null : blocks(`### ${title}`, table(columns, shown), conditions);
}
