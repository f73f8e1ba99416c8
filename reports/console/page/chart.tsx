/** The web console's live charts of latency and divergence, in the HTML report's colours. */
import type { ComponentChild } from "preact";
import { useLayoutEffect, useRef } from "preact/hooks";
import UPlot from "uplot";
import { counted, formatMs } from "../../model/format.ts";
import { placeLabels } from "../labels.ts";
import { CHART_SECONDS, type ChartView } from "../view.ts";
import { Panel } from "./parts.tsx";

const HEIGHTS = { latency: 150, divergence: 90 };
const FONT_PIXELS = 11;
const LABEL_ROWS = 5;

export function Chart(props: {
  view: ChartView;
  onWatch: (target: string) => void;
}): ComponentChild {
  const { view, onWatch } = props;
  const { points, divergence, now } = view;
  const peak = Math.max(0, ...divergence.map(({ blocks }) => blocks));
  const choice = (
    <select
      aria-label="Where latency is measured"
      value={view.target}
      onChange={(event) => onWatch(event.currentTarget.value)}
    >
      {view.targets.map((target) => (
        <option key={target}>{target}</option>
      ))}
    </select>
  );
  const marked = view.faults.map(({ label }) => label).join(", ") || "nothing";
  return (
    <Panel
      title={divergence.length > 0 ? "Latency and divergence" : "Client latency"}
      tools={choice}
    >
      <Figure
        view={view}
        label={`Latency in the last minute. Marked: ${marked}`}
        optionsFor={latencyOptions}
        data={[
          points.map(({ to }) => to - now),
          points.map(({ writeMaxMs }) => writeMaxMs),
          points.map(({ writeP50Ms }) => writeP50Ms),
        ]}
      />
      {divergence.length > 0 && (
        <Figure
          view={view}
          label={`Divergence in the last minute: up to ${counted(peak, "block")}`}
          optionsFor={divergenceOptions}
          data={[
            divergence.map(({ at }) => at - now),
            divergence.map(({ blocks }) => blocks),
            divergence.map(({ sides }) => sides?.["a"] ?? null),
            divergence.map(({ sides }) => sides?.["b"] ?? null),
          ]}
        />
      )}
    </Panel>
  );
}

interface Latest {
  readonly current: ChartView;
}

function Figure(props: {
  view: ChartView;
  label: string;
  data: UPlot.AlignedData;
  optionsFor: (latest: Latest) => UPlot.Options;
}): ComponentChild {
  const { view, label, data, optionsFor } = props;
  const box = useRef<HTMLElement>(null);
  const plot = useRef<UPlot | null>(null);
  const latest = useRef(view);
  useLayoutEffect(() => {
    if (box.current === null) return;
    latest.current = view;
    plot.current ??= new UPlot(optionsFor(latest), data, box.current);
    const width = box.current.clientWidth;
    if (width !== plot.current.width) plot.current.setSize({ width, height: plot.current.height });
    plot.current.setData(data);
  }, [view, data, optionsFor]);
  return <figure ref={box} aria-label={label} />;
}

/** Looked up at every draw, so that the canvas follows a change to dark mode. */
function colour(name: string): () => string {
  return () => getComputedStyle(document.body).getPropertyValue(`--${name}`);
}

const AXIS: UPlot.Axis = {
  stroke: colour("muted"),
  font: `${FONT_PIXELS}px system-ui`,
  grid: { stroke: colour("line"), width: 1 },
  ticks: { show: false },
};
const TIME_AXIS: UPlot.Axis = {
  ...AXIS,
  size: 22,
  values: (_, ticks) => ticks.map((at) => (at < 0 ? `${at} s` : "now")),
};
const TIME_SCALE: UPlot.Scale = { time: false, range: () => [-CHART_SECONDS, 0] };

function latencyOptions(latest: Latest): UPlot.Options {
  const series: UPlot.Series = {
    points: { show: false },
    value: (_, value: number | null) => (value === null ? "" : formatMs(value)),
  };
  return {
    width: 0,
    height: HEIGHTS.latency,
    padding: [8, 14, 0, 0],
    cursor: { y: false, drag: { x: false } },
    scales: {
      x: TIME_SCALE,
      y: { distr: 3, range: (_, min, max) => [min < 1 ? 0.1 : 1, max > 1_000 ? 10_000 : 1_000] },
    },
    axes: [
      TIME_AXIS,
      {
        ...AXIS,
        size: 52,
        splits: (_, _axis, min, max) =>
          [0.1, 1, 10, 100, 1_000, 10_000].filter((tick) => tick >= min && tick <= max),
        filter: (_, ticks) => ticks,
        values: (_, ticks) => ticks.map((at) => (at < 1_000 ? `${at} ms` : `${at / 1_000} s`)),
      },
    ],
    series: [
      {},
      { ...series, label: "slowest", stroke: colour("purple"), width: 1 },
      { ...series, label: "median", stroke: colour("blue"), width: 2 },
    ],
    hooks: { drawAxes: [(plot) => drawFaults(plot, latest.current)] },
  };
}

function divergenceOptions(latest: Latest): UPlot.Options {
  const paths = UPlot.paths.stepped?.({ align: 1 });
  const series: UPlot.Series = {
    ...(paths && { paths }),
    points: { show: false },
    value: (_, value: number | null) => (value === null ? "" : counted(value, "block")),
  };
  const unlabelled = ({ faults, ...view }: ChartView): ChartView => ({
    ...view,
    faults: faults.map((fault) => ({ ...fault, label: "" })),
  });
  return {
    ...latencyOptions(latest),
    height: HEIGHTS.divergence,
    scales: { x: TIME_SCALE, y: { range: (_, _min, max) => [0, Math.max(max, 1)] } },
    axes: [TIME_AXIS, { ...AXIS, size: 52, splits: (_, _axis, min, max) => [min, max] }],
    series: [
      {},
      { ...series, label: "blocks that differ", stroke: colour("amber"), width: 2 },
      { ...series, label: "split: side a", stroke: colour("blue") },
      { ...series, label: "side b", stroke: colour("purple"), dash: [4, 3] },
    ],
    hooks: { drawAxes: [(plot) => drawFaults(plot, unlabelled(latest.current))] },
  };
}

function drawFaults(plot: UPlot, { faults, now }: ChartView): void {
  const { ctx, bbox } = plot;
  const unit = UPlot.pxRatio;
  const xOf = (at: number): number => Math.max(bbox.left, plot.valToPos(at - now, "x", true));
  ctx.save();
  ctx.font = `${FONT_PIXELS * unit}px system-ui`;
  ctx.textAlign = "left";
  ctx.textBaseline = "top";
  const places = placeLabels(
    faults.map(({ label, from }) => ({
      at: xOf(from),
      width: ctx.measureText(label).width + 8 * unit,
    })),
    { left: bbox.left, width: bbox.width, rows: LABEL_ROWS },
  );
  for (const [index, { label, from, to }] of faults.entries()) {
    ctx.fillStyle = colour(from === to ? "teal" : "red")();
    ctx.globalAlpha = 0.1;
    ctx.fillRect(xOf(from), bbox.top, xOf(to) - xOf(from), bbox.height);
    ctx.globalAlpha = 1;
    ctx.fillRect(xOf(from), bbox.top, unit, bbox.height);
    const place = places[index];
    if (place) ctx.fillText(label, place.left + 4 * unit, bbox.top + (3 + 13 * place.row) * unit);
  }
  ctx.restore();
}
