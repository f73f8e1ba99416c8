/** The figures that a comparison and a history store for each run. */
import { median } from "../../harness/check/shared/stats.ts";
import type { RunFigures } from "./figures.ts";
import { known } from "./lists.ts";

export const TRACKED = ["downtimeMs", "redundancyMs", "peakBlocks", "ownGapMs"] as const;
export type TrackedName = (typeof TRACKED)[number];

/** Null: not measured, or listed in `endless`. */
export interface TrackedFigures {
  readonly downtimeMs: number | null;
  readonly redundancyMs: number | null;
  readonly peakBlocks: number | null;
  /** Absent without calls of a suite's own. */
  readonly ownGapMs?: number | null;
  /** The waits that did not end. JSON has no infinity. */
  readonly endless?: readonly TrackedName[];
}

export function trackedOf(figures: RunFigures): TrackedFigures {
  const endless = TRACKED.filter((name) => figures[name] === Infinity);
  const finite = (name: TrackedName): number | null =>
    endless.includes(name) ? null : figures[name];
  return {
    downtimeMs: finite("downtimeMs"),
    redundancyMs: finite("redundancyMs"),
    peakBlocks: figures.peakBlocks,
    ...(figures.ownGapMs !== null && { ownGapMs: finite("ownGapMs") }),
    ...(endless.length > 0 && { endless }),
  };
}

/** A run that did not recover counts as the slowest. */
export function medianOf(runs: readonly TrackedFigures[], name: TrackedName): number | null {
  const values = runs.map((run) => (run.endless?.includes(name) ? Infinity : (run[name] ?? null)));
  return median(known(values));
}
