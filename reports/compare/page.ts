/**
 * Renders the result of `faultline compare`, one fault against several systems, as an SVG chart or
 * an HTML page. Bars are medians, and dots are runs.
 */
import * as Plot from "@observablehq/plot";
import { median } from "../../harness/check/shared/stats.ts";
import { chart, svg } from "../html/chart.ts";
import { page } from "../html/page.ts";
import { callout, header, note, section, table } from "../html/parts.ts";
import { clipped } from "../model/format.ts";
import { plainText } from "../support/escape.ts";
import {
  figure,
  LEGEND,
  labelOf,
  MEASURES,
  type SystemComparison,
  settingsOf,
  tableOf,
  titleOf,
  valuesOf,
  warningsOf,
} from "./comparison.ts";

const WIDTH = 760;
const TITLE = "Systems compared";

export function renderComparePage(comparison: SystemComparison): string {
  const [head = [], ...rows] = tableOf(comparison);
  return page(TITLE, [
    header(TITLE, titleOf(comparison)),
    warningsOf(comparison).map((warning) => callout("unknown", "Warning", warning)),
    section("Results", table(head, rows), note(LEGEND)),
    MEASURES.map((measure) =>
      section(
        measure.title,
        chart(`${measure.title} by system`, () => panel(comparison, measure, "var(--blue)")),
      ),
    ),
    section("Versions and settings", settingsOf(comparison).map(note)),
  ]);
}

export function renderCompareChart(comparison: SystemComparison): string {
  const height = heightOf(comparison);
  const panels = MEASURES.map((measure, index) => {
    const { markup } = svg({ width: WIDTH, ...panel(comparison, measure, "#1d6fd1") });
    return `<g transform="translate(0,${index * height})">${markup}</g>`;
  });
  const size = `viewBox="0 0 ${WIDTH} ${panels.length * height}" width="${WIDTH}"`;
  return `<svg xmlns="http://www.w3.org/2000/svg" ${size} color="#101828"><rect width="100%" height="100%" fill="white"/>${panels.join("")}</svg>\n`;
}

function heightOf({ systems }: SystemComparison): number {
  return 60 + 28 * systems.length;
}

function panel(
  comparison: SystemComparison,
  { key, title }: (typeof MEASURES)[number],
  fill: string,
): Plot.PlotOptions {
  const rows = comparison.systems.map((system) => {
    const values = valuesOf(system, key);
    const middle = median(values);
    return { name: plainText(labelOf(system)), values, median: middle, text: figure(middle, key) };
  });
  const runs = rows.flatMap(({ name, values }) =>
    values.filter(Number.isFinite).map((value) => ({ name, value })),
  );
  return {
    height: heightOf(comparison),
    marginLeft: 112,
    marginRight: 64,
    marginTop: 14,
    marginBottom: 42,
    style: { fontSize: "12px" },
    x: {
      label: `${title} (bar: median, dots: runs)`,
      labelArrow: "none",
      domain: [0, Math.max(4, ...runs.map(({ value }) => value))],
      nice: true,
      ticks: 3,
      grid: true,
    },
    y: {
      label: null,
      domain: rows.map(({ name }) => name),
      tickFormat: (name: string) => clipped(name, 15),
    },
    marks: [
      Plot.barX(
        rows.filter(({ median }) => Number.isFinite(median)),
        { x: "median", y: "name", fill, fillOpacity: 0.5 },
      ),
      Plot.dot(runs, { x: "value", y: "name", r: 2.5, fill: "currentColor" }),
      Plot.text(rows, {
        y: "name",
        text: "text",
        frameAnchor: "right",
        dx: 60,
        fontWeight: "bold",
      }),
    ],
  };
}
