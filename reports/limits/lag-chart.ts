/** Draws the load against the link, and the recovery site's lag against its objective, over time. */

import * as Plot from "@observablehq/plot";
import type { Findings } from "./curves.ts";
import { describeMoment } from "./load.ts";
import { describeBitRate } from "./units.ts";

type Colours = Readonly<Record<2 | "dr" | "objective" | "background", string>>;

interface TimePanel {
  readonly title: string;
  readonly plot: Plot.PlotOptions;
}

interface Trace {
  readonly label: string;
  readonly colour: string;
  readonly values: readonly number[];
  /** The line that the values are compared with. */
  readonly limit: { readonly name: string; readonly value: number } | null;
}

const UNITS = [
  { name: "h", ms: 3_600_000 },
  { name: "min", ms: 60_000 },
  { name: "s", ms: 1_000 },
] as const;
/** A limit that is more times as high would flatten the values, so it is left out. */
const LIMIT_RATIO_MAX = 20;

function unitFor(longestMs: number): { readonly name: string; readonly ms: number } {
  return UNITS.find(({ ms }) => longestMs >= 3 * ms) ?? { name: "ms", ms: 1 };
}

/** Empty without a recording or an objective for the lag. */
export function lagPanels(
  { recovery, sweep }: Findings,
  colours: Colours,
  height: number,
): readonly TimePanel[] {
  if (!recovery?.lag || (recovery.decision ?? sweep.recording) === undefined) return [];
  const { lag, decision, boundMs } = recovery;
  const [first] = recovery.timeline;
  const timeline = [
    { atMs: 0, load: first?.load ?? 0, lagMs: lag.worstMs === null ? 0 : (first?.lagMs ?? 0) },
    ...recovery.timeline,
  ];
  const time = unitFor(timeline.at(-1)?.atMs ?? 0);
  const unit = unitFor(Math.max(...timeline.map(({ lagMs }) => lagMs)));
  const start =
    sweep.recording?.anchors[0] === undefined ? "the start" : describeMoment(0, sweep.recording);
  const x = timeline.map(({ atMs }) => atMs / time.ms);
  const axis = { labelAnchor: "center", labelArrow: "none" } as const;
  const plotOf = (
    { label, colour, values, limit }: Trace,
    curve: Plot.CurveName,
  ): Plot.PlotOptions => {
    const shown =
      limit !== null && limit.value <= LIMIT_RATIO_MAX * Math.max(...values) ? [limit] : [];
    return {
      height,
      marginTop: 24,
      marginBottom: 44,
      marginLeft: 60,
      style: { fontSize: "12px" },
      x: { label: `${time.name} from ${start}`, labelOffset: 38, ...axis },
      y: { label, grid: true, zero: true, nice: true, ...axis },
      marks: [
        Plot.areaY(values, { x, curve, fill: colour, fillOpacity: 0.2 }),
        Plot.lineY(values, { x, curve, stroke: colour }),
        Plot.ruleY(shown, { y: "value", stroke: colours.objective }),
        Plot.text(shown, {
          y: "value",
          text: "name",
          frameAnchor: "right",
          dy: -9,
          fill: colours.objective,
          stroke: colours.background,
          strokeWidth: 4,
        }),
      ],
    };
  };
  const megabits = (bytes: number): number => (8 * bytes) / 1e6;
  const capacity = {
    name: `capacity ${describeBitRate(lag.capacity)}`,
    value: megabits(lag.capacity),
  };
  const bound = decision && { name: decision.objective, value: (boundMs ?? 0) / unit.ms };
  const loads = {
    label: "peak load (Mbit/s)",
    colour: colours[2],
    values: timeline.map(({ load }) => megabits(load)),
    limit: capacity,
  };
  const lags = {
    label: `lag (${unit.name})`,
    colour: colours.dr,
    values: timeline.map(({ lagMs }) => lagMs / unit.ms),
    limit: bound,
  };
  return [
    { title: "Load over time", plot: plotOf(loads, "step-before") },
    { title: "Lag over time", plot: plotOf(lags, "linear") },
  ];
}
