/**
 * The table of results in the HTML overview: a row for each scenario and level, grouped by what
 * failed. With a baseline, its cells also have the earlier figures and the repeats.
 */
import * as Plot from "@observablehq/plot";
import { worstVerdict } from "../../harness/check/verdict.ts";
import { baselineNotes, cellOf, medianText } from "../ci/comparison.ts";
import type { Change, Regression, RunSummary } from "../ci/summary.ts";
import { figuresOf } from "../model/figures.ts";
import { counted, formatBlocks, formatMs, formatRedundancy, whole } from "../model/format.ts";
import { groupBy, known, largest, sum } from "../model/lists.ts";
import type { Matrix, MatrixCell } from "../model/matrix.ts";
import { caveatsOf, longestDowntime } from "../model/totals.ts";
import type { TrackedName } from "../model/tracked.ts";
import { decades, svg } from "./chart.ts";
import { badge, note, section, table } from "./parts.ts";
import type { LinkToRun } from "./service-table.ts";
import { type Content, type Html, html } from "./template.ts";

/** Each bin of the log-scale histogram then covers about a fifth more than the one before. */
const BINS_PER_DECADE = 12;

const LEGEND = `Downtime is the longest time without an acknowledged write. Time to redundancy runs from the
fault until another failure could be survived, so it includes the length of the fault. Divergence counts the 4 KiB
blocks in which the copies differ; it remains while a host stays down. A case that leaves a part broken can pass
without restoring redundancy. Of several runs, a row shows the worst.`;

interface Compared {
  readonly summary?: RunSummary | undefined;
  readonly regressions: readonly Regression[];
}

export function matrixSection({ rows }: Matrix, batch: Compared, link: LinkToRun): Html {
  const cells = rows.flatMap((row) => row.cells);
  const all = cells.flatMap(({ downtimes }) => downtimes);
  const ticks = decades(1, Math.max(1, largest(all.filter(Number.isFinite)) ?? 1));
  const hasOwnCalls = cells.some(({ runs }) => runs.some(({ ownCalls }) => ownCalls !== undefined));
  const head = [
    "System",
    "Result",
    "Downtime",
    ...(hasOwnCalls ? ["Your calls"] : []),
    "Time to redundancy",
    "Lost writes",
    "Peak divergence",
    "After the load",
  ];
  const rowOf = (cell: MatrixCell): readonly Content[] => {
    const change = batch.summary?.baseline?.changes?.find(
      ({ scenario }) => scenario === cell.label,
    );
    const figures = cell.runs.map(figuresOf);
    const worst = (name: TrackedName): number | null => largest(figures.map((run) => run[name]));
    const lost = known(figures.map(({ lostWrites }) => lostWrites));
    const own = [formatMs(worst("ownGapMs")), failedCalls(cell), compared(change, "ownGapMs")];
    return [
      caseOf(cell, link),
      cell.column,
      link(cell.runs[0], resultOf(cell, batch)),
      [downtimeOf(cell, ticks), compared(change, "downtimeMs")],
      ...(hasOwnCalls ? [own] : []),
      [formatRedundancy(worst("redundancyMs")), compared(change, "redundancyMs")],
      lost.length === 0 ? "not checked" : whole(sum(lost)),
      [formatBlocks(worst("peakBlocks")), compared(change, "peakBlocks")],
      formatBlocks(largest(cell.runs.map(({ divergence }) => divergence.endBlocks ?? null))),
    ];
  };
  const groups = [...groupBy(rows, ({ group }) => group)].map(([group, own]) => [
    html`<h3>${group}</h3>`,
    table(
      [html`Case`, ...head],
      own.flatMap((row) => row.cells.map(rowOf)),
    ),
  ]);
  return section(
    "Results",
    html`<div class="results">${groups}</div>`,
    batch.summary && baselineNotes(batch.summary).map(note),
    note(LEGEND),
  );
}

function caseOf({ title, label, runs }: MatrixCell, link: LinkToRun): Content {
  const caveats = caveatsOf(runs).join(", ");
  return [
    html`<div class="${title !== label && "case"}">${link(runs[0], title)}</div>`,
    title !== label && html`<small>${label}</small>`,
    caveats !== "" && html`<small><span class="unknown">${caveats}</span></small>`,
  ];
}

function resultOf({ label, verdict, passed, runs }: MatrixCell, { regressions }: Compared): Html {
  const slower = regressions.find(({ scenario }) => scenario === label);
  if (slower !== undefined) return badge(worstVerdict([verdict, slower.verdict]));
  return runs.length === 1
    ? badge(verdict)
    : badge(verdict, `${whole(passed)}/${whole(runs.length)}`);
}

function failedCalls({ runs }: MatrixCell): Content {
  const calls = runs.flatMap(({ ownCalls }) => ownCalls ?? []);
  const bad = sum(calls.map(({ failed, unanswered }) => failed + unanswered));
  const total = bad + sum(calls.map(({ ok }) => ok));
  return total > 0 && html`<small>${whole(bad)} of ${counted(total, "call")} failed</small>`;
}

function compared(change: Change | undefined, figure: TrackedName): Content {
  if (change === undefined || medianText(change.before, figure) === "-") return null;
  // Such as "not restored" both times.
  if (cellOf(change, figure) === medianText(change.after, figure)) return null;
  const repeats = (change.repeats ?? []).map(
    (runs) => html`<small>repeat: ${medianText(runs, figure)}</small>`,
  );
  return [html`<small>${cellOf(change, figure)}</small>`, repeats];
}

function binOf(ms: number): number {
  return Math.floor(Math.log10(Math.max(ms, 1)) * BINS_PER_DECADE);
}

/** A histogram of one bar says less than its figure. */
function hasSpread({ downtimes }: MatrixCell): boolean {
  return new Set(downtimes.filter(Number.isFinite).map(binOf)).size > 1;
}

function downtimeOf(cell: MatrixCell, ticks: readonly number[]): Content {
  const { runs, downtimes, downtime } = cell;
  const missing = runs.length - downtime.n;
  return [
    html`<strong>${longestDowntime(runs)}</strong>`,
    downtime.n > 1 && html`<small>p50 ${formatMs(downtime.p50)}</small>`,
    downtime.n > 0 && missing > 0 && html`<small>${whole(missing)} not measured</small>`,
    hasSpread(cell) && histogram(downtimes.filter(Number.isFinite), ticks),
  ];
}

function histogram(downtimes: readonly number[], ticks: readonly number[]): Html {
  const edge = (bin: number): number => 10 ** (bin / BINS_PER_DECADE);
  const bins = [...groupBy(downtimes, (ms) => String(binOf(ms)))].map(([bin, { length }]) => {
    return { from: edge(Number(bin)), to: edge(Number(bin) + 1), runs: length };
  });
  return svg({
    width: 170,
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
