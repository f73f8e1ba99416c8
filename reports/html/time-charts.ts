/**
 * The HTML report's Timeline section: host states, logs, latency and throughput on one time axis,
 * with faults shaded. In a run of a compose file (`isStack`), its services take the place of hosts.
 */

import * as Plot from "@observablehq/plot";
import type { DivergenceCurve } from "../../harness/check/pair/divergence-curve.ts";
import { clipped, formatMs, whole } from "../model/format.ts";
import { curveWithin, timelineFromLoad } from "../model/from-load.ts";
import { distinctViews, stateView } from "../model/host-states.ts";
import { groupBy } from "../model/lists.ts";
import type { FaultSpan, HostSpan, QuorumSpan, Span, Timeline } from "../model/timeline.ts";
import type { Interval, Traffic } from "../model/traffic.ts";
import { chart, decades } from "./chart.ts";
import { divergenceCharts } from "./divergence-charts.ts";
import { legend, note, section } from "./parts.ts";
import { type Content, type Html, html } from "./template.ts";

const QUORUM_UP = { text: "up", colour: "var(--grey)" };
const QUORUM_DOWN = { text: "down", colour: stateView("dead").colour };
const RUNS_VM = { label: "runs the VM", colour: "linear-gradient(transparent 65%, var(--text) 0)" };
const AUDIT = { label: "paused by the harness", colour: "var(--line)" };

const FAULT_COLOUR = "var(--red)";
const LEADER = { label: "leader change", colour: "var(--purple)" };
const NODE_COLOURS = ["blue", "teal", "amber", "purple", "green", "grey", "red", "text", "muted"];
/** The run is cut into this many slots. A server's log lines in one slot share one tick mark. */
const LOG_SLOTS = 150;
const LOG_LINES_SHOWN = 4;

const LATENCIES = [
  { field: "writeMaxMs", label: "slowest write", colour: "var(--purple)" },
  { field: "writeP50Ms", label: "median write", colour: "var(--blue)" },
  { field: "readP50Ms", label: "median read", colour: "var(--teal)" },
] as const;

const OUTCOMES = [
  { field: "ok", label: "ok", colour: "var(--blue)" },
  { field: "fail", label: "failed", colour: "var(--red)" },
  { field: "info", label: "indeterminate", colour: "var(--amber)" },
] as const;

const CALLS = {
  ok: { label: "succeeded", colour: "var(--green)" },
  failed: { label: "failed", colour: "var(--red)" },
  waiting: { label: "waited for a reply", colour: "var(--amber)" },
} as const;

const MARGINS = { marginLeft: 48, marginRight: 8, marginTop: 8, marginBottom: 24 };
const CHARACTER_PIXELS = 6.5;
/** A longer name would take a quarter of a chart on a phone. */
const SERVICE_NAME_MAX = 12;
const LANE_PIXELS = 38;

export function timeCharts(
  recorded: Timeline,
  traffic: Traffic,
  curve: DivergenceCurve | null,
): Content {
  const { intervals, intervalMs } = traffic;
  const timeline = timelineFromLoad(recorded, traffic);
  if (timeline.states.length === 0 && intervals.length === 0) return null;
  return section(
    "Timeline",
    timeline.states.length > 0 && hostLanes(timeline),
    ownCallLane(timeline),
    curve !== null &&
      divergenceCharts(curveWithin(curve, timeline), (width, options) =>
        overTime(timeline, width, options),
      ),
    serverLogs(timeline),
    intervals.length > 0 && [
      latency(timeline, intervals),
      throughput(timeline, intervals),
      servedBy(timeline, intervals),
      note(`Each point covers ${whole(intervalMs)} ms. Verification reads are not shown.`),
    ],
  );
}

/** A service's name is its own label. */
function laneLabel(host: string, { isStack, quorum }: Timeline): string {
  if (quorum.some(({ service }) => service === host)) return `quorum ${host}`;
  return isStack ? clipped(host, SERVICE_NAME_MAX) : `host ${host}`;
}

function lanesOf({ hosts, quorum }: Timeline): readonly string[] {
  return [...hosts, ...new Set(quorum.map(({ service }) => service))];
}

/** The same in every chart, so that their time axes line up. */
function marginLeftOf(timeline: Timeline): number {
  const lengths = lanesOf(timeline).map((host) => laneLabel(host, timeline).length);
  const widest = Math.max(...lengths) * CHARACTER_PIXELS;
  if (timeline.quorum.length > 0) return widest + 2 * CHARACTER_PIXELS;
  return timeline.isStack ? Math.max(MARGINS.marginLeft, widest) : MARGINS.marginLeft;
}

function overTime(timeline: Timeline, width: number, options: Plot.PlotOptions): Plot.PlotOptions {
  const { start, end, faults, auditPauses, leaders } = timeline;
  return {
    ...MARGINS,
    marginLeft: marginLeftOf(timeline),
    ...options,
    x: {
      domain: [start, end],
      label: null,
      ticks: width / 80,
      tickFormat: (at: number) => `${at} s`,
    },
    color: { type: "identity" },
    marks: [
      Plot.rect(faults, {
        x1: "from",
        x2: "to",
        fill: FAULT_COLOUR,
        fillOpacity: 0.1,
        title: (fault: FaultSpan) => during(faultName(fault), fault),
      }),
      Plot.rect(auditPauses, {
        x1: "from",
        x2: "to",
        fill: AUDIT.colour,
        title: () => AUDIT.label,
      }),
      Plot.ruleX(faults, { x: "from", stroke: FAULT_COLOUR, strokeDasharray: "3 3" }),
      options.marks,
      Plot.ruleX(leaders, { x: "at", stroke: LEADER.colour, strokeWidth: 2, title: "text" }),
    ],
  };
}

function hostLanes(timeline: Timeline): Html {
  const { states, start, end } = timeline;
  const hosts = lanesOf(timeline);
  const views = distinctViews(states);
  const lanes = chart(
    `State of each ${timeline.isStack ? "service" : "host"} over time`,
    (width) => {
      const perSecond = (width - marginLeftOf(timeline) - MARGINS.marginRight) / (end - start);
      const fits = (text: string, from: number, to: number): boolean =>
        (text.length + 1) * CHARACTER_PIXELS < (to - from) * perSecond;
      const bar = { x1: "from", x2: "to", y: "host" };
      return overTime(timeline, width, {
        height: 44 + LANE_PIXELS * hosts.length,
        marginTop: 20,
        y: {
          domain: hosts,
          label: null,
          tickSize: 0,
          padding: 0.2,
          tickFormat: (host: string) => laneLabel(host, timeline),
        },
        marks: [
          Plot.barX(states, {
            ...bar,
            insetBottom: 6,
            fill: ({ state }: HostSpan) => views.get(stateView(state).label)?.colour,
            title: (span: HostSpan) =>
              during(`${laneLabel(span.host, timeline)} ${stateView(span.state).label}`, span),
          }),
          quorumBars(timeline, fits),
          Plot.ruleY(states, { ...bar, filter: "runsVm", dy: 12, strokeWidth: 3 }),
          Plot.text(
            states.filter(({ state, from, to }) => fits(stateView(state).label, from, to)),
            {
              x: "from",
              y: "host",
              text: ({ state }: HostSpan) => stateView(state).label,
              textAnchor: "start",
              dx: 5,
              dy: -3,
              fill: "var(--panel)",
            },
          ),
          faultNames(timeline, fits),
        ],
      });
    },
  );
  return html`${legend([
    ...views.values(),
    ...quorumLegend(timeline),
    ...(states.some(({ runsVm }) => runsVm) ? [RUNS_VM] : []),
    {
      label: "fault active, with its number",
      colour: "color-mix(in srgb, var(--red) 20%, transparent)",
    },
    ...(timeline.leaders.length > 0 ? [LEADER] : []),
    ...(timeline.auditPauses.length > 0 ? [AUDIT] : []),
  ])}${lanes}`;
}

function faultName({ number, label }: FaultSpan): string {
  return number === undefined ? label : `${number}: ${label}`;
}

/** A fault whose name would reach the next one shows only its number. */
function faultNames(
  { faults, end }: Timeline,
  fits: (text: string, from: number, to: number) => boolean,
): Plot.Markish {
  const names = faults.flatMap((fault, index) => {
    const { from, number = "" } = fault;
    const to = faults[index + 1]?.from ?? end;
    const text = [faultName(fault), String(number)].find((name) => fits(name, from, to));
    return text ? { from, text } : [];
  });
  const place = { frameAnchor: "top-left", dy: -14 } as const;
  return Plot.text(names, { x: "from", text: "text", fill: FAULT_COLOUR, ...place });
}

function quorumView({ isDown }: QuorumSpan): { readonly text: string; readonly colour: string } {
  return isDown ? QUORUM_DOWN : QUORUM_UP;
}

function quorumLegend({ quorum }: Timeline): readonly { label: string; colour: string }[] {
  const views = [...new Set(quorum.map(quorumView))];
  return views.map(({ text, colour }) => ({ label: `quorum service ${text}`, colour }));
}

function quorumBars(
  { quorum }: Timeline,
  fits: (text: string, from: number, to: number) => boolean,
): Plot.Markish {
  const bars = quorum.map((span) => {
    const { text, colour } = quorumView(span);
    return { ...span, text, colour, title: during(`quorum ${span.service} ${text}`, span) };
  });
  const named = bars.filter(({ text, from, to }) => fits(text, from, to));
  const label = { textAnchor: "start", dx: 5, dy: -3, fill: "var(--panel)" } as const;
  const bar = { x1: "from", x2: "to", y: "service", insetBottom: 6 };
  return [
    Plot.barX(bars, { ...bar, fill: "colour", title: "title" }),
    Plot.text(named, { x: "from", y: "service", text: "text", ...label }),
  ];
}

function ownCallLane(timeline: Timeline): Content {
  if (timeline.ownCalls.length === 0) return null;
  const periods = timeline.ownCalls.map((period) => {
    const { label, colour } = CALLS[period.state];
    return { ...period, colour, text: during(label, period) };
  });
  const drawing = chart("Your calls over time", (width) =>
    overTime(timeline, width, {
      height: 56,
      marks: [Plot.barX(periods, { x1: "from", x2: "to", fill: "colour", title: "text" })],
    }),
  );
  return html`<h3>Your calls</h3>${legend(Object.values(CALLS))}${drawing}`;
}

function serverLogs(timeline: Timeline): Content {
  const { serverLogs: lines, start, end } = timeline;
  if (lines.length === 0) return null;
  const slots = groupBy(
    lines,
    ({ host, at }) => `${host} ${Math.floor((at / (end - start)) * LOG_SLOTS)}`,
  );
  const marks = [...slots.values()].map((group) => {
    const hidden = group.length - LOG_LINES_SHOWN;
    const shown = group.slice(0, LOG_LINES_SHOWN).map(({ text }) => clipped(text, 200));
    return {
      ...group[0],
      colour: group.some(({ isError }) => isError) ? FAULT_COLOUR : "var(--grey)",
      text: [...shown, ...(hidden > 0 ? [`and ${hidden} more`] : [])].join("\n"),
    };
  });
  const nodes = [...new Set(lines.map(({ host }) => host))].sort();
  const drawing = chart("Log lines of each server over time", (width) =>
    overTime(timeline, width, {
      height: 36 + 18 * nodes.length,
      y: {
        domain: nodes,
        tickFormat: (node: string) => clipped(node, SERVICE_NAME_MAX),
        label: null,
        tickSize: 0,
        type: "band",
        padding: 0.25,
      },
      marks: [
        Plot.tickX(marks, {
          x: "at",
          y: "host",
          stroke: "colour",
          strokeWidth: width / 300,
          title: "text",
        }),
      ],
    }),
  );
  return html`<h3>Logs (errors are red; point at a mark for its lines)</h3>${drawing}`;
}

function servedBy(timeline: Timeline, intervals: readonly Interval[]): Content {
  const nodes = [...new Set(intervals.flatMap(({ byNode }) => Object.keys(byNode)))].sort();
  if (nodes.length === 0) return null;
  const series = nodes.map((node, index) => ({
    label: `node ${node}`,
    colour: `var(--${NODE_COLOURS[index % NODE_COLOURS.length]})`,
    rateIn: ({ byNode }: Interval) => byNode[node] ?? 0,
  }));
  const drawing = stacked("Operations served by each node over time", series, timeline, intervals);
  return html`<h3>Served by (successful operations per second)</h3>${legend(series)}${drawing}`;
}

function latency(timeline: Timeline, intervals: readonly Interval[]): Content {
  const series = LATENCIES.filter(({ field }) => intervals.some((at) => at[field] !== null));
  const values = series
    .flatMap(({ field }) => intervals.map((at) => at[field] ?? 0))
    .filter((value) => value > 0);
  if (values.length === 0) return null;
  const ticks = decades(Math.min(...values), Math.max(...values));
  const x = ({ from, to }: Interval): number => (from + to) / 2;
  const drawing = chart("Latency over time", (width) =>
    overTime(timeline, width, {
      height: 160,
      y: {
        type: "log",
        domain: [ticks[0], ticks.at(-1)],
        ticks,
        tickFormat: ",~f",
        grid: true,
        label: null,
      },
      marks: series.map(({ field, colour }) =>
        field === "writeMaxMs"
          ? Plot.dot(intervals, {
              x,
              y: field,
              fill: colour,
              r: 1 + width / 1_000,
              title: (at: Interval) => formatMs(at[field] ?? 0),
            })
          : Plot.line(intervals, { x, y: field, stroke: colour }),
      ),
    }),
  );
  return html`<h3>Latency of successful operations (ms, log scale)</h3>${legend(series)}${drawing}`;
}

function throughput(timeline: Timeline, intervals: readonly Interval[]): Html {
  const series = OUTCOMES.map(({ field, colour }) => ({
    colour,
    rateIn: ({ perSecond }: Interval) => perSecond[field],
  }));
  const drawing = stacked("Throughput over time", series, timeline, intervals);
  return html`<h3>Throughput (operations per second)</h3>${legend(OUTCOMES)}${drawing}`;
}

function stacked(
  title: string,
  series: readonly { readonly colour: string; readonly rateIn: (interval: Interval) => number }[],
  timeline: Timeline,
  intervals: readonly Interval[],
): Content {
  const points = series.flatMap(({ colour, rateIn }) =>
    intervals.map((interval) => ({
      at: (interval.from + interval.to) / 2,
      rate: rateIn(interval),
      colour,
    })),
  );
  return chart(title, (width) =>
    overTime(timeline, width, {
      height: 140,
      y: { grid: true, label: null, ticks: 4, nice: true },
      marks: [
        Plot.areaY(points, { x: "at", y: "rate", fill: "colour", fillOpacity: 0.8, curve: "step" }),
      ],
    }),
  );
}

function during(label: string, { from, to }: Span): string {
  return `${label}: ${from.toFixed(3)} s to ${to.toFixed(3)} s`;
}
