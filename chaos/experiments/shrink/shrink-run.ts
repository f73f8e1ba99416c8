/** Reduces the plan of a failed simulation to a small one that fails for the same reason. */
import { counted } from "../../../harness/check/wording.ts";
import { isSimulated } from "../../../harness/record/beds.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { planRunner } from "../batch/plan-runs.ts";
import type { Place } from "../batch/types.ts";
import { loadStoredFiles, openStoredRun, type StoredRun } from "../replay/stored-run.ts";
import { failsFor } from "./reproduce.ts";
import { type Shrunk, shrinkPlan } from "./shrink-plan.ts";
import { type Written, writeShrunk } from "./write-shrunk.ts";

export interface ShrinkRunOptions {
  readonly commit: string;
  /** No run starts after this time. */
  readonly seconds: number;
  /** Users' files, as typed. */
  readonly guest?: string | undefined;
  readonly workload?: string | undefined;
  readonly progress: (line: string) => void;
}

export interface ShrunkRun extends Shrunk {
  readonly steps: { readonly before: number; readonly after: number };
  readonly seconds: number;
  readonly reason: readonly string[];
  readonly written: Written;
}

/** Interval of progress lines while the plan does not get smaller. */
const PROGRESS_MS = 2_000;

/**
 * @returns null if interrupted before the failure was reproduced
 * @throws UsageError if the run does not exist, did not fail or no longer fails in the same way
 */
export async function shrinkRun(
  given: string,
  { commit, seconds, progress, ...typed }: ShrinkRunOptions,
  place: Place,
): Promise<ShrunkRun | null> {
  const stored = openStoredRun(given, place.cwd);
  const { folder, reason } = failedIn(stored, given);
  const { plan } = stored;
  await loadStoredFiles(plan, typed, place.cwd);
  const fails = failsFor(reason, planRunner({ out: "", commit }, place));
  const began = performance.now();
  const before = plan.steps.length;
  progress(`${plan.scenario}, seed ${plan.seed}: ${counted(before, "step")}, ${reason.join(", ")}`);
  const first = await fails(plan);
  if (first === null) {
    if (place.signal.aborted) return null;
    throw new UsageError(
      "the plan no longer reproduces the recorded failure",
      `Use the build that failed: the record is from commit ${stored.verdict?.commit ?? "unknown"}, this is ${commit}.`,
    );
  }
  let reportedAt = began;
  const shrunk = await shrinkPlan(plan, first, {
    fails,
    isOver: () => place.signal.aborted || performance.now() >= began + seconds * 1_000,
    onTry: ({ steps, tries, phase, isSmaller }) => {
      if (!isSmaller && performance.now() - reportedAt < PROGRESS_MS) return;
      reportedAt = performance.now();
      progress(`${counted(steps, "step")} left after ${counted(tries, "try", "tries")}: ${phase}`);
    },
  });
  const written = await writeShrunk(shrunk, { folder, reason, fails, place });
  const steps = { before, after: shrunk.plan.steps.length };
  const took = Math.round((performance.now() - began) / 100) / 10;
  return { ...shrunk, steps, seconds: took, reason, written };
}

function failedIn(
  { plan, folder, verdict }: StoredRun,
  given: string,
): { readonly folder: string; readonly reason: readonly string[] } {
  if (!isSimulated(plan.bed)) {
    throw new UsageError(
      `shrink needs a simulated run, but ${given} used bed ${plan.bed}`,
      `Count how often it fails: faultline replay ${given}`,
    );
  }
  if (folder === null || verdict === null) {
    throw new UsageError(`${given} has no verdict`, "Name the folder of a run that failed.");
  }
  if (verdict.word !== "fail" || verdict.reason.length === 0) {
    throw new UsageError(
      `the verdict of ${given} is ${verdict.word}: only a failed run can be shrunk`,
      "Name the folder of a run that failed.",
    );
  }
  return { folder, reason: verdict.reason };
}
