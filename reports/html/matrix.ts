/**
 * The table of downtime by fault and protection level in the HTML overview of many runs. Each cell
 * shows how many runs passed, and a histogram of their downtimes.
 */
import * as Plot from "@observablehq/plot";
import { formatBlocks, formatMs, whole } from "../model/format.ts";
import { groupBy, largest } from "../model/lists.ts";
import type { Matrix, MatrixCell } from "../model/matrix.ts";
import { caveatsOf } from "../model/totals.ts";
import { decades, svg } from "./chart.ts";
import { badge, note, section, table } from "./parts.ts";
import type { LinkToRun } from "./service-table.ts";
import { type Content, type Html, html } from "./template.ts";

/** Each bin of the log-scale histogram then covers about a fifth more than the one before. */
const BINS_PER_DECADE = 12;
/** If a smaller share of the table's cells has runs, the table is drawn as a list. */
const FILLED_SHARE_MIN = 0.75;

export function matrixSection({ columns, rows }: Matrix, link: LinkToRun): Html {
  const cells = rows.flatMap((row) => row.cells.filter((cell) => cell !== null));
  const all = cells.flatMap(({ downtimes }) => downtimes);
  const ticks = decades(1, Math.max(1, largest(all.filter(Number.isFinite)) ?? 1));
  const nameOf = ({ name, faults }: Matrix["rows"][number]): Html =>
    html`<strong>${name}</strong><br><span class="muted">${faults.join(", ")}</span>`;
  // Scenarios that were each written for one level would leave a grid mostly empty.
  const isGrid = cells.length >= FILLED_SHARE_MIN * rows.length * columns.length;
  const grid = rows.map((row) => [
    nameOf(row),
    ...row.cells.map((cell) => cell !== null && distribution(cell, ticks, link)),
  ]);
  const list = rows.flatMap((row) =>
    row.cells.flatMap((cell, column) =>
      cell === null ? [] : [[nameOf(row), columns[column], distribution(cell, ticks, link)]],
    ),
  );
  const shown = cells.some(hasSpread)
    ? "a histogram of each run's longest downtime on a shared log scale"
    : "their longest downtime";
  return section(
    "Downtime by fault and level",
    note(`Runs passed, and ${shown}.`),
    isGrid ? table(["Fault", ...columns], grid) : table(["Fault", "System", "Result"], list),
  );
}

function binOf(ms: number): number {
  return Math.floor(Math.log10(Math.max(ms, 1)) * BINS_PER_DECADE);
}

/** A histogram of one bar says less than its figure. */
function hasSpread({ downtimes }: MatrixCell): boolean {
  return new Set(downtimes.filter(Number.isFinite).map(binOf)).size > 1;
}

function distribution(cell: MatrixCell, ticks: readonly number[], link: LinkToRun): Html {
  const { verdict, passed, runs, downtimes } = cell;
  const ended = downtimes.filter(Number.isFinite);
  return html`<div class="distribution">
${link(runs[0], badge(verdict, `${whole(passed)}/${whole(runs.length)}`))}
${hasSpread(cell) && histogram(ended, ticks)}<span>${figures(cell)}</span></div>
<small class="unknown">${caveatsOf(runs).join(", ")}</small>`;
}

function figures({ downtime: { n, p50, max }, runs }: MatrixCell): Content {
  if (n === 0) return "not measured";
  const found = n === 1 ? formatMs(max) : html`p50 ${formatMs(p50)}<br>max ${formatMs(max)}`;
  const peak = largest(runs.map(({ divergence }) => divergence.peakBlocks ?? null));
  const diverged =
    peak !== null && html`<br><small class="muted">diverged ${formatBlocks(peak)}</small>`;
  return [found, diverged, n < runs.length && html`<br>${whole(runs.length - n)} not measured`];
}

function histogram(downtimes: readonly number[], ticks: readonly number[]): Html {
  const edge = (bin: number): number => 10 ** (bin / BINS_PER_DECADE);
  const bins = [...groupBy(downtimes, (ms) => String(binOf(ms)))].map(([bin, { length }]) => {
    return { from: edge(Number(bin)), to: edge(Number(bin) + 1), runs: length };
  });
  return svg({
    width: 230,
    height: 36,
    marginTop: 2,
    marginBottom: 16,
    marginLeft: 14,
    marginRight: 14,
    x: {
      type: "log",
      domain: [1, ticks.at(-1)],
      ticks,
      tickSize: 2,
      label: null,
      tickFormat: (ms: number) => (ms < 1_000 ? `${ms} ms` : `${ms / 1_000} s`),
    },
    y: { axis: null },
    marks: [
      Plot.ruleY([0], { stroke: "var(--line)" }),
      // The outline keeps a single outlier visible beside a bin of thousands.
      Plot.rectY(bins, {
        x1: "from",
        x2: "to",
        y: "runs",
        fill: "var(--blue)",
        stroke: "var(--blue)",
      }),
    ],
  });
}
