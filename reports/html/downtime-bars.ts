/** The overview's chart: each case's downtime, with the protection levels side by side. */
import { overloadNotes } from "../model/conclusion.ts";
import { whole } from "../model/format.ts";
import { largest } from "../model/lists.ts";
import type { Matrix, MatrixCell, MatrixRow } from "../model/matrix.ts";
import { isIntendedOutage, longestDowntime } from "../model/totals.ts";
import { legend, note, section } from "./parts.ts";
import { type Content, type Html, html } from "./template.ts";

const COLOURS = ["blue", "teal", "purple", "amber", "green", "grey"];
/** About one screen. */
const ROWS_MAX = 12;

const LEVELS: ReadonlyMap<number | undefined, string> = new Map([
  [1, "the VM restarts from shared storage"],
  [2, "mirrored disk; the standby boots the VM"],
  [3, "mirrored memory too; the VM runs on"],
]);

/** The cases that ran at several levels, or all cases if none did. */
export function chartedRows({ rows }: Matrix): readonly MatrixRow[] {
  const isDrawn = ({ downtime, runs }: MatrixCell): boolean =>
    downtime.n > 0 && !runs.every(isIntendedOutage);
  const measured = rows
    .map((row) => ({ ...row, cells: row.cells.filter(isDrawn) }))
    .filter(({ cells }) => cells.length > 0);
  const paired = measured.filter(({ cells }) => cells.length > 1);
  return (paired.length > 0 ? paired : measured).slice(0, ROWS_MAX);
}

export function downtimeBars(matrix: Matrix): Content {
  const rows = chartedRows(matrix);
  const cells = rows.flatMap((row) => row.cells);
  if (cells.length < 2) return null;
  const longest = largest(cells.flatMap(({ downtimes }) => downtimes).filter(Number.isFinite)) || 1;
  const colourOf = (column: string): string =>
    `var(--${COLOURS[matrix.columns.indexOf(column) % COLOURS.length]})`;
  const bar = (cell: MatrixCell, index: number, all: readonly MatrixCell[]): Html => {
    const share = Math.min(1, (cell.downtime.max ?? 0) / longest).toFixed(3);
    const style = `--share:${share};background:${colourOf(cell.column)}`;
    return html`<span class="case">${cell.title !== all[index - 1]?.title && cell.title}</span>
<span class="bar"><small>${cell.column}</small><i style="${style}"></i>${longestDowntime(cell.runs)}</span>`;
  };
  const entries = matrix.columns.flatMap((column) => {
    const meaning = LEVELS.get(cells.find((cell) => cell.column === column)?.runs[0]?.level);
    return meaning === undefined
      ? []
      : { label: `${column}: ${meaning}`, colour: colourOf(column) };
  });
  const others = matrix.rows.length - rows.length;
  return section(
    "Downtime",
    legend(entries),
    overloadNotes(cells.flatMap((cell) => cell.runs)).map(note),
    rows.map((row) => html`<div class="bars">${row.cells.map(bar)}</div>`),
    others > 0 && note(`The table has ${whole(others)} more.`),
  );
}
