/** A build is the runs of one command or commit, reduced to the figures that a history plots. */

import { basename } from "node:path";
import type { Revision } from "../../harness/record/project.ts";
import type { Verdict } from "../../harness/record/types.ts";
import { figuresOf } from "../model/figures.ts";
import type { Regression } from "../model/regression.ts";
import { labelOf, type NamedRun, type SeriesId, seriesOf } from "../model/series.ts";
import { type TrackedFigures, trackedOf } from "../model/tracked.ts";

export interface RunPoint extends SeriesId, TrackedFigures {
  /** The name of the run's folder. It identifies a run that several files describe. */
  readonly id: string;
  readonly verdict: Verdict;
  /** What the comparison with the build's baseline found. `verdict` includes it. */
  readonly regression?: string;
  /** The uncertainty of the downtime. */
  readonly resolutionMs: number | null;
}

export interface Build {
  /** ISO 8601, in UTC. */
  readonly date: string;
  readonly project: Revision;
  readonly runs: readonly RunPoint[];
}

const NOT_MEASURED = { downtimeMs: null, resolutionMs: null, redundancyMs: null, peakBlocks: null };

export function pointOf(
  run: NamedRun & { readonly record: string },
  regressions: readonly Regression[] = [],
): RunPoint {
  const { verdict, starved } = run.verdict;
  const scenario = labelOf(run);
  const figures = figuresOf(run.verdict);
  const measured = { ...trackedOf(figures), resolutionMs: figures.worst?.resolutionMs ?? null };
  const regression = regressions.find((found) => verdict === "pass" && found.scenario === scenario);
  return {
    id: basename(run.record),
    ...seriesOf(run.verdict),
    scenario,
    verdict: regression?.verdict ?? verdict,
    ...(regression && { regression: regression.why }),
    // A starved run has measured the test machine.
    ...(starved === undefined ? measured : NOT_MEASURED),
  };
}
