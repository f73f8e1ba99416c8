/** Host states, latency and throughput on one time axis, with faults shaded. */
import * as Plot from "@observablehq/plot";
import { ms, whole } from "../model/format.ts";
import { DOWN, STATE_GROUPS } from "../model/host-states.ts";
import type { FaultSpan, HostSpan, Span, Timeline } from "../model/timeline.ts";
import type { Interval, Traffic } from "../model/traffic.ts";
import { chart, decades } from "./chart.ts";
import { legend, note, section } from "./parts.ts";
import { type Content, type Html, html } from "./template.ts";

const RUNS_VM = { label: "runs the VM", colour: "linear-gradient(transparent 65%, var(--text) 0)" };
const AUDIT = { label: "paused for the disk audit", colour: "var(--line)" };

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

const MARGINS = { marginLeft: 48, marginRight: 8, marginTop: 8, marginBottom: 24 };
const CHARACTER_PIXELS = 6.5;
const LANE_PIXELS = 38;

export function timeCharts(recorded: Timeline, { intervals, intervalMs }: Traffic): Content {
  const timeline = { ...recorded, end: Math.max(recorded.end, intervals.at(-1)?.to ?? 0) };
  if (timeline.states.length === 0 && intervals.length === 0) return null;
  return section(
    "Timeline",
    timeline.states.length > 0 && hostLanes(timeline),
    intervals.length > 0 && [
      latency(timeline, intervals),
      throughput(timeline, intervals),
      note(`Each point covers ${whole(intervalMs)} ms. Verification reads are not shown.`),
    ],
  );
}

function overTime(
  { end, faults, auditPauses }: Timeline,
  width: number,
  options: Plot.PlotOptions,
): Plot.PlotOptions {
  return {
    ...MARGINS,
    ...options,
    x: { domain: [0, end], label: null, ticks: width / 80, tickFormat: (at: number) => `${at} s` },
    color: { type: "identity" },
    marks: [
      Plot.rect(faults, {
        x1: "from",
        x2: "to",
        fill: DOWN.colour,
        fillOpacity: 0.1,
        title: (fault: FaultSpan) => during(fault.label, fault),
      }),
      Plot.rect(auditPauses, {
        x1: "from",
        x2: "to",
        fill: AUDIT.colour,
        title: () => AUDIT.label,
      }),
      Plot.ruleX(faults, { x: "from", stroke: DOWN.colour, strokeDasharray: "3 3" }),
      options.marks,
    ],
  };
}

function hostLanes(timeline: Timeline): Html {
  const { hosts, states, faults, end } = timeline;
  const lanes = chart("State of each host over time", (width) => {
    const perSecond = (width - MARGINS.marginLeft - MARGINS.marginRight) / end;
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
        tickFormat: (host: string) => `host ${host}`,
      },
      marks: [
        Plot.barX(states, {
          ...bar,
          insetBottom: 6,
          fill: ({ state }: HostSpan) => STATE_GROUPS[state].colour,
          title: (span: HostSpan) => during(`host ${span.host} ${span.state}`, span),
        }),
        Plot.ruleY(states, { ...bar, filter: "runsVm", dy: 12, strokeWidth: 3 }),
        Plot.text(
          states.filter(({ state, from, to }) => fits(STATE_GROUPS[state].label, from, to)),
          {
            x: "from",
            y: "host",
            text: ({ state }: HostSpan) => STATE_GROUPS[state].label,
            textAnchor: "start",
            dx: 5,
            dy: -3,
            fill: "var(--panel)",
          },
        ),
        Plot.text(
          faults.filter(({ label, from }, index) =>
            fits(label, from, faults[index + 1]?.from ?? end),
          ),
          { x: "from", text: "label", frameAnchor: "top-left", dy: -14, fill: DOWN.colour },
        ),
      ],
    });
  });
  return html`${legend([
    ...new Set(states.map(({ state }) => STATE_GROUPS[state])),
    ...(states.some(({ runsVm }) => runsVm) ? [RUNS_VM] : []),
    { label: "fault active", colour: "color-mix(in srgb, var(--red) 20%, transparent)" },
    ...(timeline.auditPauses.length > 0 ? [AUDIT] : []),
  ])}${lanes}`;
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
              title: (at: Interval) => ms(at[field] ?? 0),
            })
          : Plot.line(intervals, { x, y: field, stroke: colour }),
      ),
    }),
  );
  return html`<h3>Latency of successful operations (ms, log scale)</h3>${legend(series)}${drawing}`;
}

function throughput(timeline: Timeline, intervals: readonly Interval[]): Html {
  const points = OUTCOMES.flatMap(({ field, colour }) =>
    intervals.map(({ from, to, perSecond }) => ({
      at: (from + to) / 2,
      rate: perSecond[field],
      colour,
    })),
  );
  const drawing = chart("Throughput over time", (width) =>
    overTime(timeline, width, {
      height: 140,
      y: { grid: true, label: null, ticks: 4, nice: true },
      marks: [
        Plot.areaY(points, { x: "at", y: "rate", fill: "colour", fillOpacity: 0.8, curve: "step" }),
      ],
    }),
  );
  return html`<h3>Throughput (operations per second)</h3>${legend(OUTCOMES)}${drawing}`;
}

function during(label: string, { from, to }: Span): string {
  return `${label}: ${from.toFixed(3)} s to ${to.toFixed(3)} s`;
}
