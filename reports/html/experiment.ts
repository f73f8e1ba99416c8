/** An experiment in the HTML overview: a chart of each figure against the setting, and its table. */
import * as Plot from "@observablehq/plot";
import { valuesText } from "../../harness/record/variation.ts";
import { type CurvePoint, type Curves, curvesOf, whatChanged } from "../model/curves.ts";
import {
  amountText,
  type Experiment,
  type ExperimentCell,
  experimentNotes,
  type Figure,
  figureIn,
  isEmulated,
  passedText,
  shownFigures,
  spreadOf,
  spreadTexts,
} from "../model/experiment.ts";
import { clipped } from "../model/format.ts";
import { known, largest, sum } from "../model/lists.ts";
import { svg } from "./chart.ts";
import { badge, legend, note, section, table } from "./parts.ts";
import type { LinkToRun } from "./service-table.ts";
import { type Content, type Html, html } from "./template.ts";

const COLOURS = ["blue", "amber", "teal", "purple", "green", "grey"];
/** Three charts fit side by side on a desktop, and one on a phone. Unit: CSS pixels. */
const SIZE = {
  width: 340,
  height: 220,
  marginLeft: 46,
  marginRight: 16,
  marginBottom: 40,
} as const;
/** Closer ticks would overlap. Unit: share of the axis. */
const TICK_GAP_MIN = 0.11;
const UNITS: Readonly<Record<string, string>> = { B: "bytes", "/s": "per second" };

const KEY = `Each point is a run, and a line joins the medians (for counts, the means). A red ring marks a run
that did not pass. A cross at the top is a wait that did not end.`;

/** More curves than the page has colours get evenly spaced hues. */
const colourOf = (curve: number, { curves }: Curves): string =>
  curves.length <= COLOURS.length
    ? `var(--${COLOURS[curve]})`
    : `hsl(${Math.round(30 + (300 * curve) / curves.length)} 65% ${curve % 2 === 0 ? 40 : 58}%)`;
const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);
const titleOf = ({ label, unit }: Figure): string =>
  capitalized(label) + (unit ? ` (${unit})` : "");

/** @param isOneOfMany the page then leads with its overall result, and each section with its own */
export function experimentSection(
  experiment: Experiment,
  isOneOfMany: boolean,
  link: LinkToRun,
): Html {
  const { scenario, names, fixed, cells } = experiment;
  const all = curvesOf(experiment);
  const entries = all.curves.map(({ label }, index) => ({ label, colour: colourOf(index, all) }));
  const shown = shownFigures(experiment);
  const rows = cells.map((cell) => rowOf(cell, shown, link));
  return section(
    `${scenario} by ${names.join(" and ")}`,
    isOneOfMany && html`<p>${whatChanged(experiment)}</p>`,
    fixed.length > 0 && note(`With ${valuesText(fixed)}.`),
    entries.length > 1 && legend(entries),
    html`<div class="curves">${shown.map((figure) => figureChart(all, figure))}</div>`,
    note(KEY),
    html`<div class="cells">${table([...names, "Passed", ...shown.map(titleOf)], rows)}</div>`,
    note(experimentNotes(experiment).join(" ")),
  );
}

function rowOf(
  cell: ExperimentCell,
  shown: readonly Figure[],
  link: LinkToRun,
): readonly Content[] {
  const worst = cell.runs.find(({ verdict }) => verdict === cell.verdict);
  const figures = shown.map((figure) => spreadTexts(cell, figure));
  return [
    ...cell.settings.map(({ text }) => html`<strong>${text}</strong>`),
    link(worst, badge(cell.verdict, passedText(cell))),
    ...figures.map(([middle, range]) => [middle, range !== "" && html` <small>${range}</small>`]),
  ];
}

/** Continues the title of a chart of times. Empty if no run was emulated. */
function describeEmulation({ curves }: Curves): string {
  const cells = curves.flatMap(({ points }) => points.map(({ cell }) => cell));
  const levels = cells.filter(isEmulated).flatMap(({ runs }) => runs.map(({ level }) => level));
  if (levels.length === 0) return "";
  if (cells.every(isEmulated)) return ", emulated";
  return `, emulated at Level ${[...new Set(levels)].join(" and ")}`;
}

function figureChart(all: Curves, figure: Figure): Html {
  const xOf = ({ setting }: CurvePoint): number | string =>
    all.isNumeric ? (setting.value ?? 0) : setting.text;
  const runs = all.curves.flatMap(({ points }, curve) =>
    points.flatMap((point) =>
      point.cell.runs.flatMap((run) => {
        const y = figureIn(run, figure);
        return y === null
          ? []
          : { x: xOf(point), y, colour: colourOf(curve, all), hasPassed: run.verdict === "pass" };
      }),
    ),
  );
  const finite = runs.filter(({ y }) => Number.isFinite(y));
  const endless = runs.filter(({ y }) => !Number.isFinite(y));
  const heading = html`<h3>${titleOf(figure)}${figure.unit === "ms" && !figure.isReal && describeEmulation(all)}</h3>`;
  if (finite.length === 0) {
    const why =
      runs.length === 0 ? "Not measured." : `In every run: ${amountText(Infinity, figure)}.`;
    return html`<div>${heading}${note(why)}</div>`;
  }
  const top = (largest(finite.map(({ y }) => y)) || 1) * (endless.length > 0 ? 1.15 : 1);
  const lines = all.curves.map(({ points }, curve) =>
    Plot.line(
      points.map((point) => ({ x: xOf(point), y: middleOf(point.cell, figure) })),
      { x: "x", y: "y", stroke: colourOf(curve, all), strokeWidth: 1.5 },
    ),
  );
  const drawing = svg({
    ...SIZE,
    x: axisOf(all, xOf),
    y: {
      domain: [0, top],
      nice: true,
      grid: true,
      label: null,
      ticks: figure.unit === "ms" ? 5 : Math.min(5, top),
    },
    color: { type: "identity" },
    marks: [
      lines,
      Plot.dot(finite, { x: "x", y: "y", r: 3, fill: "colour", fillOpacity: 0.55 }),
      Plot.dot(
        finite.filter(({ hasPassed }) => !hasPassed),
        { x: "x", y: "y", r: 5.5, stroke: "var(--red)" },
      ),
      Plot.dot(endless, { x: "x", frameAnchor: "top", symbol: "times", r: 5, stroke: "colour" }),
    ],
  });
  return html`<div>${heading}<figure role="img" aria-label="${titleOf(figure)} against ${all.name}">${drawing}</figure></div>`;
}

/** NaN leaves a gap in the line. */
function middleOf(cell: ExperimentCell, figure: Figure): number {
  const spread = spreadOf(cell, figure);
  if (spread === null) return Number.NaN;
  const middle = figure.unit === undefined ? spread.total / spread.count : spread.median;
  return Number.isFinite(middle) ? middle : Number.NaN;
}

function axisOf(
  { name, isNumeric, curves }: Curves,
  xOf: (point: CurvePoint) => number | string,
): Plot.ScaleOptions {
  const points = curves.flatMap((curve) => curve.points);
  const unit = points[0]?.setting.unit;
  const label = unit === undefined ? name : `${name} (${UNITS[unit] ?? unit})`;
  const shared = { label, labelAnchor: "center", labelArrow: "none", inset: 10 } as const;
  if (!isNumeric) {
    const domain = [...new Set(points.map(xOf))];
    const tickFormat = (text: string): string =>
      clipped(text, Math.max(4, Math.floor(46 / domain.length)));
    return { ...shared, type: "point", domain, tickFormat };
  }
  const values = [...new Set(known(points.map(({ setting }) => setting.value ?? null)))].sort(
    (a, b) => a - b,
  );
  const [min = 0] = values;
  const max = values.at(-1) ?? min;
  // Like a logarithm, but defined at 0, where a control lies.
  const constant = values.find((value) => value > 0) ?? 1;
  const logOf = (value: number): number => Math.log1p(value / constant);
  const linearGap = closestShare(values);
  const logGap = min < 0 ? 0 : closestShare(values.map(logOf));
  const isLog = linearGap < TICK_GAP_MIN && logGap > 2 * linearGap;
  const tickFormat = (value: number): string => value.toLocaleString("en-US");
  const scale = { ...shared, domain: [min, max], tickFormat };
  if (!isLog) return { ...scale, type: "linear", ticks: linearGap >= TICK_GAP_MIN ? values : 5 };
  const room = TICK_GAP_MIN * (logOf(max) - logOf(min));
  const ticks = [min];
  for (const value of values)
    if (logOf(value) - logOf(ticks.at(-1) ?? min) >= room) ticks.push(value);
  return { ...scale, label: `${label}, log scale`, type: "symlog", constant, ticks };
}

/** The smallest step between ascending places, as a share of their whole range. */
function closestShare(places: readonly number[]): number {
  const steps = places.slice(1).map((place, index) => place - (places[index] ?? 0));
  return Math.min(...steps) / sum(steps);
}
