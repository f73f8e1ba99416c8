/**
 * Arranges builds into one line for each series, branch and figure, with the steps in it. A branch's
 * line continues from the trunk's earlier builds, or a branch that is slow from its first build
 * would show no step.
 */

import { median } from "../../harness/check/shared/stats.ts";
import { counted, formatMs } from "../model/format.ts";
import { groupBy, known } from "../model/lists.ts";
import { allowedRise, METRICS } from "../model/regression.ts";
import { type SeriesId, seriesKey, withStepsOf } from "../model/series.ts";
import { medianOf, type TrackedName } from "../model/tracked.ts";
import type { Build, RunPoint } from "./builds.ts";
import { BUILDS, type Step, stepsIn } from "./steps.ts";

export interface Figure {
  readonly key: TrackedName;
  readonly label: string;
  readonly unit: "ms" | "blocks";
}

const FIGURES: readonly Figure[] = [
  { key: "downtimeMs", label: "Downtime", unit: "ms" },
  { key: "redundancyMs", label: "Time to redundancy", unit: "ms" },
  { key: "peakBlocks", label: "Peak divergence", unit: "blocks" },
];

const OWN_GAP: Figure = { key: "ownGapMs", label: "Longest gap of your calls", unit: "ms" };

export interface Point {
  readonly build: Build;
  /** The median of the build's runs. */
  readonly value: number;
}

export interface Series {
  readonly figure: Figure;
  /** Only the builds that measured the figure, oldest first. */
  readonly points: readonly Point[];
  /** The trunk's last points before a branch's first. */
  readonly lead: readonly Point[];
  readonly changes: readonly (Step & Point & { readonly previous: Build })[];
}

export interface Trend extends SeriesId {
  readonly branch: string | null;
  /** The builds that were slower than their baseline. */
  readonly regressions: readonly { readonly build: Build; readonly why: string }[];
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
  const sorted = builds.toSorted((left, right) => left.date.localeCompare(right.date));
  const trunk = trunkOf(builds);
  const seriesIn = seriesFinder(sorted, trunk);
  const all = sorted.flatMap((build) => {
    const points = build.runs.map((run) => ({ ...run, ...seriesIn(run) }));
    return [...groupBy(points, seriesKey)].map(([key, runs]) => ({ key, build, runs }));
  });
  const shares = groupBy(all, ({ key }) => key);
  return [...shares.keys()].sort().flatMap((key) => {
    const branches = groupBy(shares.get(key) ?? [], ({ build }) => build.project.branch ?? "");
    return [...branches.values()].map((own) => {
      const since = own[0]?.build.date ?? "";
      const lead = (branches.get(trunk) ?? []).filter(({ build }) => build.date < since);
      return trendOf(own, lead.slice(-BUILDS.around));
    });
  });
}

/** A run that was stored without its steps gets the first that are known, the trunk's if any. */
function seriesFinder(sorted: readonly Build[], trunk: string): (run: RunPoint) => SeriesId {
  const withSteps = [...sorted.filter(({ project }) => project.branch === trunk), ...sorted]
    .flatMap(({ runs }) => runs)
    .filter(({ conditions }) => conditions?.["steps"] !== undefined);
  const byScenario = groupBy(withSteps, ({ scenario }) => scenario);
  return (run) => withStepsOf(byScenario.get(run.scenario)?.[0] ?? run, run);
}

/** The branch that the others start from: `main`, `master`, or else that of the oldest build. */
export function trunkOf(builds: readonly Build[]): string {
  const branches = builds
    .toSorted((left, right) => left.date.localeCompare(right.date))
    .flatMap(({ project }) => project.branch ?? []);
  return ["main", "master"].find((name) => branches.includes(name)) ?? branches[0] ?? "";
}

export function formatValue({ unit }: Figure, value: number): string {
  return unit === "ms" ? formatMs(value) : counted(value, "block");
}

function trendOf(shares: readonly Share[], lead: readonly Share[]): Trend {
  const { scenario = "", setting = "", conditions = null } = shares[0]?.runs[0] ?? {};
  const hasTrouble = ({ runs }: Share): boolean => runs.some(({ verdict }) => verdict !== "pass");
  const resolutions = shares.flatMap(({ runs }) => runs.map(({ resolutionMs }) => resolutionMs));
  const resolutionMs = median(known(resolutions)) ?? 0;
  const hasOwnCalls = shares.some(({ runs }) => runs.some((run) => "ownGapMs" in run));
  return {
    scenario,
    setting,
    conditions,
    branch: shares[0]?.build.project.branch ?? null,
    regressions: shares.flatMap(({ build, runs }) =>
      runs.flatMap(({ regression: why }) => (why === undefined ? [] : { build, why })).slice(0, 1),
    ),
    builds: shares.map(({ build }) => build),
    troubled: shares.filter(hasTrouble).map(({ build }) => build),
    series: [...FIGURES, ...(hasOwnCalls ? [OWN_GAP] : [])].map((figure) =>
      lineOf(figure, pointsOf(figure, shares), pointsOf(figure, lead), resolutionMs),
    ),
  };
}

function pointsOf(figure: Figure, shares: readonly Share[]): readonly Point[] {
  return shares.flatMap(({ build, runs }) => {
    const value = medianOf(runs, figure.key);
    return value === null || value === Infinity ? [] : { build, value };
  });
}

function lineOf(
  figure: Figure,
  points: readonly Point[],
  lead: readonly Point[],
  resolutionMs: number,
): Series {
  const all = [...lead, ...points];
  const metric = METRICS.find((each) => each.figure === figure.key);
  const steps = stepsIn(
    all.map(({ value }) => value),
    figure.unit === "ms" ? resolutionMs : 1,
    metric && ((from) => allowedRise(metric, from)),
  );
  const changes = steps.flatMap((step) => {
    const point = points[step.index - lead.length];
    const previous = all[step.index - 1]?.build;
    return point === undefined || previous === undefined ? [] : { ...step, ...point, previous };
  });
  return { figure, points, lead, changes };
}
