/** Arranges builds into one series for each scenario and figure, with the steps in it. */
import { median } from "../../harness/check/stats.ts";
import { counted, formatMs } from "../model/format.ts";
import { groupBy, known } from "../model/lists.ts";
import type { Build, RunPoint } from "./builds.ts";
import { type Step, stepsIn } from "./steps.ts";

export interface Figure {
  readonly key: "downtimeMs" | "redundancyMs" | "peakBlocks";
  readonly label: string;
  readonly unit: "ms" | "blocks";
}

const FIGURES: readonly Figure[] = [
  { key: "downtimeMs", label: "Downtime", unit: "ms" },
  { key: "redundancyMs", label: "Time to redundancy", unit: "ms" },
  { key: "peakBlocks", label: "Peak divergence", unit: "blocks" },
];

export interface Point {
  readonly build: Build;
  /** The median of the build's runs. */
  readonly value: number;
}

export interface Series {
  readonly figure: Figure;
  /** Only the builds that measured the figure, oldest first. */
  readonly points: readonly Point[];
  readonly changes: readonly (Step & Point)[];
}

export interface Trend extends Pick<RunPoint, "scenario" | "setting"> {
  /** The builds that ran the scenario, and those in which a run of it did not pass. */
  readonly builds: readonly Build[];
  readonly troubled: readonly Build[];
  readonly series: readonly Series[];
}

interface Share {
  readonly build: Build;
  readonly runs: readonly RunPoint[];
}

/** By scenario. */
export function trendsOf(builds: readonly Build[]): readonly Trend[] {
  const shares = new Map<string, Share[]>();
  for (const build of builds.toSorted((left, right) => left.date.localeCompare(right.date))) {
    for (const [key, runs] of groupBy(build.runs, (run) => `${run.scenario}\n${run.setting}`)) {
      const earlier = shares.get(key) ?? [];
      earlier.push({ build, runs });
      shares.set(key, earlier);
    }
  }
  return [...shares.keys()].sort().map((key) => trendOf(shares.get(key) ?? []));
}

export function formatValue({ unit }: Figure, value: number): string {
  return unit === "ms" ? formatMs(value) : counted(value, "block");
}

function trendOf(shares: readonly Share[]): Trend {
  const { scenario = "", setting = "" } = shares[0]?.runs[0] ?? {};
  const hasTrouble = ({ runs }: Share): boolean => runs.some(({ verdict }) => verdict !== "pass");
  const resolutions = shares.flatMap(({ runs }) => runs.map(({ resolutionMs }) => resolutionMs));
  const resolutionMs = median(known(resolutions)) ?? 0;
  return {
    scenario,
    setting,
    builds: shares.map(({ build }) => build),
    troubled: shares.filter(hasTrouble).map(({ build }) => build),
    series: FIGURES.map((figure) => seriesOf(figure, shares, resolutionMs)),
  };
}

function seriesOf(figure: Figure, shares: readonly Share[], resolutionMs: number): Series {
  const points = shares.flatMap(({ build, runs }) => {
    const value = median(known(runs.map((run) => run[figure.key])));
    return value === null ? [] : { build, value };
  });
  const values = points.map(({ value }) => value);
  const changes = stepsIn(values, figure.unit === "ms" ? resolutionMs : 1).flatMap((step) => {
    const point = points[step.index];
    return point === undefined ? [] : { ...step, ...point };
  });
  return { figure, points, changes };
}
