/** The fault × level table of a many-run report. */
import * as Plot from "@observablehq/plot";
import type { VerdictDocument } from "../../harness/record/types.ts";
import { formatMs, whole } from "../model/format.ts";
import { groupBy, largest } from "../model/lists.ts";
import type { Matrix, MatrixCell } from "../model/matrix.ts";
import { caveatsOf } from "../model/totals.ts";
import { decades, svg } from "./chart.ts";
import { badge, note, section, table } from "./parts.ts";
import { type Content, type Html, html } from "./template.ts";

/** Wraps content in a link to a run's page, if it has one. */
export type LinkToRun = (run: VerdictDocument | undefined, content: Content) => Content;

const BINS_PER_DECADE = 12;

export function matrixSection({ columns, rows }: Matrix, link: LinkToRun): Html {
  const all = rows.flatMap(({ cells }) => cells.flatMap((cell) => cell?.downtimes ?? []));
  const ticks = decades(1, Math.max(1, largest(all.filter(Number.isFinite)) ?? 1));
  const body = rows.map(({ name, faults, cells }) => [
    html`<strong>${name}</strong><br><span class="muted">${faults.join(", ")}</span>`,
    ...cells.map((cell) => (cell === null ? note("not run") : distribution(cell, ticks, link))),
  ]);
  return section(
    "Downtime by fault and level",
    note("Runs passed, and a histogram of each run's longest downtime on a shared log scale."),
    table(["Fault", ...columns], body),
  );
}

function distribution(cell: MatrixCell, ticks: readonly number[], link: LinkToRun): Html {
  const { verdict, passed, runs, downtimes } = cell;
  const ended = downtimes.filter(Number.isFinite);
  return html`<div class="distribution">
${link(runs[0], badge(verdict, `${whole(passed)}/${whole(runs.length)}`))}
${ended.length > 0 && histogram(ended, ticks)}<span>${figures(cell)}</span></div>
<small class="unknown">${caveatsOf(runs).join(", ")}</small>`;
}

function figures({ downtime: { n, p50, max }, runs }: MatrixCell): Content {
  if (n === 0) return "not measured";
  const found = n === 1 ? formatMs(max) : html`p50 ${formatMs(p50)}<br>max ${formatMs(max)}`;
  return [found, n < runs.length && html`<br>${whole(runs.length - n)} not measured`];
}

function histogram(downtimes: readonly number[], ticks: readonly number[]): Html {
  const binOf = (ms: number): number => Math.floor(Math.log10(Math.max(ms, 1)) * BINS_PER_DECADE);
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
