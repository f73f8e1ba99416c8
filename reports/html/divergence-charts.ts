/** Draws how far the copies were apart over time: in blocks, and in acknowledged writes. */
import * as Plot from "@observablehq/plot";
import type { DivergenceCurve } from "../../harness/check/pair/divergence-curve.ts";
import type { ExposedWrites, WritesPoint } from "../../harness/check/pair/exposed-writes.ts";
import type { CurvePoint } from "../../harness/record/divergence.ts";
import { seconds } from "../model/format.ts";
import { groupBy } from "../model/lists.ts";
import { chart } from "./chart.ts";
import { legend, note } from "./parts.ts";
import { type Content, html } from "./template.ts";

/** Adds the time axis and the faults to a chart. */
export type TimeFrame = (width: number, options: Plot.PlotOptions) => Plot.PlotOptions;

interface Step {
  readonly at: number;
  /** Undefined leaves a gap. */
  readonly value: number | undefined;
}

interface Series {
  readonly label: string;
  readonly colour: string;
  readonly steps: readonly Step[];
  /** Equal series, such as the sides of a split brain, must not hide each other. */
  readonly dashes?: string;
  readonly isFilled?: boolean;
}

const HOSTS = [
  { host: "a", colour: "var(--blue)" },
  { host: "b", colour: "var(--purple)", dashes: "4 3" },
] as const;
const SITE_COLOUR = "var(--teal)";
/** A series is cut into this many slots, which bounds the page of a long run. */
const SLOTS = 400;

export function divergenceCharts({ points, writes }: DivergenceCurve, frame: TimeFrame): Content {
  return [
    blocksChart(points, frame),
    writes !== null &&
      writes.peak > 0 &&
      stepChart("Acknowledged writes that only one side holds", writeSeries(writes, points), frame),
    note(`Divergence is computed from the block checksums that the hosts report as they write. It
ends at the disk audit, which reads the pair's disks itself.`),
  ];
}

export function blocksChart(points: readonly CurvePoint[], frame: TimeFrame): Content {
  const stepsOf = (read: (point: CurvePoint) => number | undefined): readonly Step[] =>
    points.flatMap((point, index) =>
      [point, points[index + 1] ?? point].map(({ at }) => ({
        at: seconds(at),
        value: read(point),
      })),
    );
  const total = points.flatMap(({ at, blocks, peakBlocks }) =>
    [peakBlocks, blocks].map((value) => ({ at: seconds(at), value })),
  );
  const parts = [
    ...HOSTS.map(({ host, ...style }) => ({
      ...style,
      label: `written by host ${host} in the split brain`,
      steps: stepsOf(({ sides }) => sides?.[host]),
    })),
    {
      label: "between the sites",
      colour: SITE_COLOUR,
      steps: stepsOf(({ recoveryBlocks }) => recoveryBlocks),
    },
  ].filter(({ steps }) => steps.some(({ value }) => value !== undefined));
  const all = { label: "blocks that differ", colour: "var(--amber)", steps: total, isFilled: true };
  return stepChart("Divergence (blocks of 4 KiB)", [all, ...parts], frame);
}

function writeSeries(
  { byHost, atOneSite }: ExposedWrites,
  curve: readonly CurvePoint[],
): readonly Series[] {
  const stepsOf = (points: readonly WritesPoint[]): readonly Step[] => {
    const last = points.at(-1);
    if (last === undefined) return [];
    const end = { ...last, at: Math.max(last.at, curve.at(-1)?.at ?? 0) };
    return [{ at: curve[0]?.at ?? 0, writes: 0 }, ...points, end].map(({ at, writes }) => ({
      at: seconds(at),
      value: writes,
    }));
  };
  return [
    ...HOSTS.map(({ host, ...style }) => ({
      ...style,
      label: `only on host ${host}`,
      steps: stepsOf(byHost.get(host) ?? []),
    })),
    { label: "only at the active site", colour: SITE_COLOUR, steps: stepsOf(atOneSite) },
  ].filter(({ steps }) => steps.length > 0);
}

function stepChart(title: string, all: readonly Series[], frame: TimeFrame): Content {
  const series = all.map((one) => ({ ...one, steps: thinned(one.steps) }));
  const top = Math.max(1, ...series.flatMap(({ steps }) => steps.map(({ value = 0 }) => value)));
  const position = { x: "at", y: "value", curve: "step-after" } as const;
  const drawing = chart(`${title} over time`, (width) =>
    frame(width, {
      height: 120,
      y: {
        domain: [0, top],
        nice: true,
        ticks: Math.min(top, 3),
        tickFormat: "~s",
        grid: true,
        label: null,
      },
      marks: series.map(({ steps, colour, dashes = "none", isFilled }) => [
        isFilled === true
          ? Plot.area(steps, {
              x1: "at",
              y1: 0,
              y2: "value",
              curve: position.curve,
              fill: colour,
              fillOpacity: 0.25,
            })
          : null,
        Plot.line(steps, { ...position, stroke: colour, strokeDasharray: dashes }),
      ]),
    }),
  );
  return html`<h3>${title}</h3>${legend(series)}${drawing}`;
}

/** Keeps the highest and the last step of each slot, so that no peak is lost. */
function thinned(steps: readonly Step[]): readonly Step[] {
  if (steps.length <= SLOTS) return steps;
  const slotSeconds = ((steps.at(-1)?.at ?? 0) - (steps[0]?.at ?? 0)) / SLOTS;
  const slots = groupBy(steps, ({ at }) => String(Math.floor(at / slotSeconds)));
  return [...slots.values()].flatMap((slot) => {
    const highest = slot.reduce((top, step) => ((step.value ?? 0) > (top.value ?? 0) ? step : top));
    return slot.filter((step) => step === highest || step === slot.at(-1));
  });
}
