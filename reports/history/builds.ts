/** A build is the runs of one command or commit, reduced to the figures that a history plots. */
import { basename } from "node:path";
import type { Revision } from "../../harness/record/project.ts";
import type { Verdict, VerdictDocument } from "../../harness/record/types.ts";
import { figuresOf } from "../model/figures.ts";
import type { Regression } from "../model/regression.ts";
import { type SeriesId, seriesOf } from "../model/series.ts";

/** Null: not measured, or without an end. */
export interface RunPoint extends SeriesId {
  /** The name of the run's folder. It identifies a run that several files describe. */
  readonly id: string;
  readonly verdict: Verdict;
  /** What the comparison with the build's baseline found. `verdict` includes it. */
  readonly regression?: string;
  readonly downtimeMs: number | null;
  /** The uncertainty of the downtime. */
  readonly resolutionMs: number | null;
  readonly redundancyMs: number | null;
  readonly peakBlocks: number | null;
}

export interface Build {
  /** ISO 8601, in UTC. */
  readonly date: string;
  readonly project: Revision;
  readonly runs: readonly RunPoint[];
}

export function pointOf(
  run: {
    readonly record: string;
    readonly verdict: VerdictDocument;
  },
  regressions: readonly Regression[] = [],
): RunPoint {
  const { scenario, verdict, divergence, starved } = run.verdict;
  const { worst, downtimeMs, redundancyMs } = figuresOf(run.verdict);
  // A starved run has measured the test machine.
  const measured = (value: number | null = null): number | null =>
    starved === undefined && Number.isFinite(value) ? value : null;
  const regression = regressions.find((found) => verdict === "pass" && found.scenario === scenario);
  return {
    id: basename(run.record),
    ...seriesOf(run.verdict),
    verdict: regression?.verdict ?? verdict,
    ...(regression && { regression: regression.why }),
    downtimeMs: measured(downtimeMs),
    resolutionMs: measured(worst?.resolutionMs),
    redundancyMs: measured(redundancyMs),
    peakBlocks: measured(divergence.peakBlocks),
  };
}
