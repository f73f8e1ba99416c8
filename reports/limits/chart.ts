/**
 * Draws the chart of a distance sweep (`faultline limits`) as SVG. Each objective gets a panel that
 * plots its metric against the round trip, with a line for each protection level.
 */

import * as Plot from "@observablehq/plot";
import { rttOfMiles } from "../../harness/record/fibre.ts";
import { svg } from "../html/chart.ts";
import {
  describeAsGiven,
  describeDistance,
  describeLimitDistance,
  describeReach,
  distanceOfRtt,
} from "./answer.ts";
import { isOnMeasuredAxis } from "./axis.ts";
import type { Curve, Findings, Interval } from "./curves.ts";
import { drPanel } from "./dr-chart.ts";
import { endsOf } from "./flush-range.ts";
import { lagPanels } from "./lag-chart.ts";
import { type Metric, nameOf, type Objective } from "./objective.ts";
import { askedRtt, type Sweep } from "./sweep.ts";
import { describeTime } from "./units.ts";

export const PANEL_HEIGHT = 420;
const WIDTH = 760;
const NOTE_HEIGHT = 16;
/** The part of the axis that a limit's label takes on a phone. */
const LABEL_SHARE = 0.25;
const HOUR_MS = 3_600_000;
const LANDMARKS = "150 miles: SplitSite tests; 10 ms: some vendors' limit";

/** CSS colours. The keys 2 and 3 are the protection levels. */
export type Palette = Readonly<Record<2 | 3 | "dr" | "guide" | "objective" | "background", string>>;

const ON_WHITE: Palette = {
  2: "#1d6fd1",
  3: "#c2570c",
  dr: "#067647",
  guide: "#667085",
  objective: "#b42318",
  background: "white",
};

interface Panel {
  readonly findings: Findings;
  readonly objective: Objective;
  readonly colours: Palette;
}

interface Datum extends Interval {
  readonly rtt: number;
  readonly usable: boolean;
}

interface Mark {
  readonly x: number;
  readonly label: string;
}

/** A standalone SVG file. */
export function renderChart(findings: Findings): string {
  const plots = findings.objectives.map((objective) =>
    panel({ findings, objective, colours: ON_WHITE }),
  );
  if (findings.dr.length > 0) plots.push(drPanel(findings, ON_WHITE, PANEL_HEIGHT));
  plots.push(...lagPanels(findings, ON_WHITE, PANEL_HEIGHT).map(({ plot }) => plot));
  const panels = plots.map((plot, index) => {
    const { markup } = svg({ width: WIDTH, ...plot });
    return `<g transform="translate(0,${index * PANEL_HEIGHT})">${markup}</g>`;
  });
  const height = panels.length * PANEL_HEIGHT;
  return (
    `<svg xmlns="http://www.w3.org/2000/svg" width="${WIDTH}" height="${height}" ` +
    `viewBox="0 0 ${WIDTH} ${height}" color="#1d2939" role="img">` +
    "<title>Objectives against the round trip between the sites</title>" +
    `<rect width="100%" height="100%" fill="white"/>${panels.join("")}</svg>\n`
  );
}

/** A line for each level, or for each of its ends if the flush time is unknown. */
function allSeriesOf({ sweep, curves }: Findings, metric: Metric): readonly (readonly Datum[])[] {
  return curves.flatMap(endsOf).map((end) => seriesOf(end, sweep, metric));
}

function seriesOf({ points, cost }: Curve, sweep: Sweep, metric: Metric): readonly Datum[] {
  const series = points.flatMap((point) => {
    const estimate = point.estimates[nameOf(metric)];
    const rtt = isOnMeasuredAxis(sweep) ? point.rttMs : point.setRttMs;
    return estimate === undefined
      ? []
      : { ...estimate, rtt, usable: point.isOnCurve && point.falseFailovers === 0 };
  });
  // A single distance gets its line from the time without distance.
  if (series.length !== 1 || !cost?.baseMs || nameOf(cost.metric) !== nameOf(metric)) return series;
  return [{ ...cost.baseMs, rtt: 0, usable: true }, ...series];
}

/** A single dot shows nothing that the text does not. */
export function hasLine(findings: Findings, { metric }: Objective): boolean {
  return allSeriesOf(findings, metric).some(({ length }) => length > 1);
}

export function panel(of: Panel): Plot.PlotOptions {
  const { sweep } = of.findings;
  const { metric, bound } = of.objective;
  const data = allSeriesOf(of.findings, metric).flat();
  const xMax = 1.05 * Math.max(10, askedRtt(sweep) ?? 0, ...data.map(({ rtt }) => rtt));
  // Two lines of labels must fit above the objective, also on a phone.
  const afterFailover = of.findings.curves.flatMap((curve) => seriesAfterFailover(curve, metric));
  const values = [...data, ...afterFailover].map(({ value }) => value);
  const yMax = Math.max(1.4 * bound, ...values.map((value) => 1.2 * value));
  const notes = notesOf(of, data, afterFailover.length > 0);
  const perMs = distanceOfRtt(1, sweep);
  const axis = { labelAnchor: "center", labelArrow: "none" } as const;
  return {
    height: PANEL_HEIGHT,
    marginTop: 48,
    marginBottom: 68 + NOTE_HEIGHT * notes.length,
    marginLeft: 60,
    style: { fontSize: "12px" },
    x: { domain: [0, xMax] },
    y: { domain: [0, yMax], grid: true, ...unitOf(metric, yMax), ...axis },
    marks: [
      Plot.axisX({
        label: `${isOnMeasuredAxis(sweep) ? "measured " : ""}round trip (ms)`,
        labelOffset: 36,
        ...axis,
      }),
      Plot.axisX(
        roundTicks(xMax * perMs).map((distance) => distance / perMs),
        {
          anchor: "top",
          tickFormat: (rtt: number) => (rtt * perMs).toFixed(0),
          label: `straight-line ${sweep.unit} at route factor ${sweep.routeFactor}`,
          labelOffset: 40,
          ...axis,
        },
      ),
      guides(of, xMax),
      of.findings.curves.flatMap(endsOf).map((end) => lineMarks(of, end)),
      of.findings.curves.map((curve) => failoverMarks(of, curve)),
      limitMarks(of, xMax),
      legend(of, notes),
    ],
  };
}

/** A resync or a batch takes up to days, which are unreadable in milliseconds. */
function unitOf(metric: Metric, max: number): Plot.ScaleOptions {
  if ("isInMegabytes" in metric) return { label: nameOf(metric) };
  if (metric.kind === "throughput" || (metric.kind !== "resync" && max < 100_000))
    return { label: `${nameOf(metric)} (${metric.kind === "throughput" ? "per second" : "ms"})` };
  const unit = max < HOUR_MS ? { name: "s", ms: 1_000 } : { name: "h", ms: HOUR_MS };
  return {
    label: `${nameOf(metric)} (${unit.name})`,
    ticks: roundTicks(max / unit.ms).map((count) => count * unit.ms),
    tickFormat: (ms: number) => String(Number((ms / unit.ms).toPrecision(3))),
  };
}

/** Up to six multiples of 1, 2 or 5 times a power of ten. */
function roundTicks(max: number): readonly number[] {
  const power = 10 ** Math.floor(Math.log10(max / 6));
  const step = power * ([1, 2, 5].find((factor) => max / (factor * power) < 6) ?? 10);
  return Array.from({ length: Math.floor(max / step) + 1 }, (_, index) => index * step);
}

/** An outline keeps a label readable where it crosses a line. */
function outline({ background }: Palette): Plot.TextOptions {
  return { stroke: background, strokeWidth: 4 };
}

function guides({ findings: { sweep }, objective, colours }: Panel, xMax: number): Plot.Markish {
  const { metric, bound, text } = objective;
  const { guide, objective: red } = colours;
  const asked = askedRtt(sweep);
  const landmarks = [
    { rtt: rttOfMiles(150, sweep.routeFactor), name: "150 miles" },
    { rtt: 10, name: "10 ms" },
  ].filter(() => asked === null);
  const label = { frameAnchor: "left", dx: 4, dy: -9, fill: red } as const;
  const floor = { x: Plot.identity, fill: guide, fillOpacity: 0.1, clip: true };
  return [
    landmarks.map(({ rtt, name }) => [
      Plot.ruleX([rtt], { stroke: guide, strokeDasharray: "2 3" }),
      Plot.text([name], {
        x: rtt,
        frameAnchor: "top",
        textAnchor: "start",
        dx: 4,
        dy: 6,
        fill: guide,
      }),
    ]),
    asked === null
      ? null
      : [
          Plot.ruleX([asked], { strokeWidth: 2, strokeDasharray: "6 3" }),
          Plot.text([`your ${describeAsGiven(asked, sweep)}`], {
            x: asked,
            frameAnchor: "top",
            textAnchor: asked > xMax / 2 ? "end" : "start",
            dx: asked > xMax / 2 ? -5 : 5,
            dy: 6,
            fill: "currentColor",
            fontWeight: "bold",
            ...outline(colours),
          }),
        ],
    Plot.ruleY([0]),
    Plot.ruleY([bound], { stroke: red }),
    Plot.text([text], { y: bound, ...label, ...outline(colours) }),
    hasFloor(metric) ? Plot.areaY([0, xMax], floor) : null,
  ];
}

/** A single write or read can take no less than a round trip. */
function hasFloor(metric: Metric): boolean {
  return "percentile" in metric && metric.kind !== "request";
}

/** The calculated time after a failover, if the answer covers it. */
function seriesAfterFailover(curve: Curve, metric: Metric): readonly Datum[] {
  if (curve.limitBeforeFailoverRttMs === undefined) return [];
  return (curve.afterFailover?.points ?? []).flatMap(({ rttMs, estimate, metric: own }) =>
    estimate && nameOf(own) === nameOf(metric) ? { ...estimate, rtt: rttMs, usable: true } : [],
  );
}

function failoverMarks({ objective, colours }: Panel, curve: Curve): Plot.Markish {
  const series = seriesAfterFailover(curve, objective.metric);
  const at = { x: "rtt", y: "value", stroke: colours[curve.level < 3 ? 2 : 3], clip: true };
  return [
    Plot.line(series, { ...at, strokeDasharray: "1 4", strokeLinecap: "round", strokeWidth: 2 }),
    Plot.dot(series, { ...at, r: 4, symbol: "times" }),
  ];
}

function lineMarks({ findings, objective, colours }: Panel, curve: Curve): Plot.Markish {
  const { sweep, curves } = findings;
  const { metric } = objective;
  const { level } = curve;
  const stroke = colours[level < 3 ? 2 : 3];
  const at = { x: "rtt", y: "value", stroke };
  const usable = { ...at, filter: "usable", sort: "rtt" };
  const series = seriesOf(curve, sweep, metric);
  // Two flush times and their medians would be too many lines.
  const isMedianShown = hasMedian(metric) && curves.includes(curve);
  const isBetterEnd = curves.some((own) => own !== curve && endsOf(own)[0] === curve);
  const dashes = isBetterEnd ? { strokeDasharray: "8 5" } : {};
  const medians = isMedianShown ? seriesOf(curve, sweep, { ...metric, percentile: 50 }) : [];
  return [
    Plot.line(medians, { ...usable, strokeDasharray: "4 3", strokeWidth: 1 }),
    Plot.ruleX(series, { x: "rtt", y1: "low", y2: "high", stroke, opacity: 0.4, clip: true }),
    Plot.line(series, { ...usable, ...dashes, strokeWidth: level < 3 ? 3 : 1.5 }),
    Plot.dot(series, {
      ...at,
      r: level < 3 ? 5 : 3,
      symbol: level < 3 ? "circle" : "square",
      fill: (datum: Datum) => (datum.usable ? stroke : colours.background),
    }),
  ];
}

/** A level's limits, each as the text has it. That of a yes is its reach. */
function limitsOf(curve: Curve, { findings: { sweep }, objective }: Panel): readonly Mark[] {
  const reach = (x: number): Mark => ({
    x,
    label: describeReach(x, curve, { ...sweep, given: "distance" }),
  });
  const { limitBeforeFailoverRttMs: beforeMs, afterFailover } = curve;
  if (beforeMs !== undefined && afterFailover?.objective === objective.text) {
    const { limitRttMs, points = [] } = afterFailover;
    return limitRttMs && points.some(({ answer }) => answer !== "yes") ? [reach(limitRttMs)] : [];
  }
  return endsOf(curve).flatMap(({ limit, breaksFirst, decision }) => {
    if (limit === null || breaksFirst !== objective.text) return [];
    const x = limit.rttMs;
    if (decision === null) return { x, label: describeLimitDistance(x, sweep) };
    const reachMs = decision.holdsUpToRttMs;
    return reachMs === null ? { x, label: describeDistance(x, sweep) } : reach(reachMs);
  });
}

/** Marks each limit once. */
function limitMarks(of: Panel, xMax: number): Plot.Markish {
  const { findings, objective, colours } = of;
  const all = findings.curves.flatMap((curve) =>
    limitsOf(curve, of).map((mark) => ({ ...mark, colour: colours[curve.level < 3 ? 2 : 3] })),
  );
  const limits = all
    .filter((own) => all.find(({ label }) => label === own.label) === own)
    .sort((left, right) => left.x - right.x);
  return limits.map(({ x, label, colour }, index) => {
    // Neighbouring labels face away from each other. Near the right edge, one moves up instead.
    const isOdd = index % 2 === 1;
    const facesRight = isOdd && x < (1 - LABEL_SHARE) * xMax;
    return [
      Plot.ruleX([x], { y1: 0, y2: objective.bound, stroke: colour }),
      Plot.text([label], {
        x,
        y: 0,
        textAnchor: facesRight ? "start" : "end",
        dx: facesRight ? 5 : -5,
        dy: isOdd && !facesRight ? -24 : -10,
        fill: colour,
        fontWeight: "bold",
        ...outline(colours),
      }),
    ];
  });
}

function hasMedian(metric: Metric): metric is Extract<Metric, { percentile: number }> {
  return "percentile" in metric && metric.percentile > 50;
}

/** The lines below the legend, each short enough for a phone. */
function notesOf(
  { findings, objective }: Panel,
  data: readonly Datum[],
  hasFailover: boolean,
): readonly string[] {
  const { sweep } = findings;
  const { metric } = objective;
  const [fast, slow] = (findings.curves[0]?.byFlush ?? []).map(({ flushMs }) =>
    describeTime(flushMs),
  );
  const flushes = slow === undefined ? "" : `solid: ${slow} flush, dashed: ${fast} flush`;
  const lines =
    sweep.application === undefined ? flushes : "solid: after a failover, dashed: before";
  const notes = [
    ...(lines === "" ? [] : [lines]),
    ...(hasMedian(metric) && lines === "" ? ["dashed: median"] : []),
    ...("percentile" in metric && lines === ""
      ? [sweep.basis === undefined ? "bars: error" : "estimates with error bars"]
      : []),
    ...(data.every(({ usable }) => usable) ? [] : ["hollow: left out"]),
  ];
  const marks = [
    ...(hasFloor(metric) ? ["shaded: fibre floor"] : []),
    ...(hasFailover ? ["×: after a failover"] : []),
  ];
  const landmarks = askedRtt(sweep) === null ? LANDMARKS : "";
  return [notes.join(", "), marks.join(", "), landmarks].filter(Boolean);
}

function legend({ findings: { sweep }, colours }: Panel, notes: readonly string[]): Plot.Markish {
  const corner = { frameAnchor: "bottom-left" } as const;
  return [
    sweep.levels.map((level, index) => {
      const name =
        level < 3
          ? `● ${sweep.system ?? "Level 2 (mirrored disk)"}`
          : `■ Level 3 (${sweep.guest?.isNative === true ? "checkpoints" : "lockstep"})`;
      const fill = colours[level < 3 ? 2 : 3];
      return Plot.text([name], { ...corner, dx: 170 * index - 44, dy: 56, fill });
    }),
    notes.map((text, index) =>
      Plot.text([text], { ...corner, dx: -44, dy: 72 + NOTE_HEIGHT * index, fill: colours.guide }),
    ),
  ];
}
