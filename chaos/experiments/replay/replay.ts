/** Repeats a recorded run. A simulation must match byte for byte, a real run by its verdict. */

import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { type Difference, differenceOf } from "../../../harness/record/first-difference.ts";
import { RUN_FILES } from "../../../harness/record/run-folder.ts";
import type { Verdict } from "../../../harness/record/types.ts";
import { currentBytes } from "../../../harness/record/upgrade/bytes.ts";
import { FAULTLINE, quoted, shortPath } from "../../../harness/support/command-line.ts";
import type { Plan } from "../../plan/plan.ts";
import type { RunOutcome } from "../../run/run.ts";
import type { RunPlan } from "../../uses/ci/plan-runs.ts";
import { isSameReason, reasonOf } from "./reason.ts";
import type { StoredRun, StoredVerdict } from "./stored-run.ts";

export interface Replayer {
  readonly runPlan: RunPlan;
  readonly commit: string;
  readonly cwd: string;
  readonly progress: (line: string) => void;
}

export interface FileDifference extends Difference {
  readonly file: string;
}

export interface ExactReplay {
  readonly outcome: RunOutcome;
  /** The files that were compared: the events and the history, if the stored run has them. */
  readonly compared: readonly string[];
  readonly difference: FileDifference | null;
  /** The verdict on the replay itself, or on the run if there was nothing to compare. */
  readonly result: Verdict;
}

export interface Repetition {
  readonly verdict: Verdict;
  readonly reason: readonly string[];
  readonly isSame: boolean;
  readonly folder: string;
}

const COMPARED = [RUN_FILES.events, RUN_FILES.history];

/** Returns null if the run was interrupted. */
export async function replayExactly(
  { plan, folder, verdict }: StoredRun,
  by: Replayer,
): Promise<ExactReplay | null> {
  const compared = COMPARED.filter((file) => folder !== null && existsSync(join(folder, file)));
  const files = compared.map((file) => ({ file, stored: currentBytes(folder ?? "", file) }));
  by.progress(`replaying ${plan.scenario}, seed ${plan.seed}, bed ${plan.bed}`);
  const outcome = await runOnce(plan, by);
  if (outcome.isInterrupted) return null;
  const own = outcome.verdict.verdict;
  for (const { file, stored } of files) {
    const found = differenceOf(stored, readFileSync(join(outcome.folder, file)));
    if (found === null) continue;
    // Another commit may behave differently without being wrong.
    const result = (verdict?.commit ?? "unknown") === by.commit ? "fail" : "unknown";
    const difference = { file, ...found };
    return { outcome, compared, difference, result: own === "broken" ? own : result };
  }
  return { outcome, compared, difference: null, result: compared.length === 0 ? own : "pass" };
}

/** Returns fewer than `times` results if it was interrupted. */
export async function repeatRun(
  plan: Plan,
  wanted: StoredVerdict,
  times: number,
  by: Replayer,
): Promise<readonly Repetition[]> {
  const runs: Repetition[] = [];
  while (runs.length < times) {
    by.progress(
      `${plan.scenario}, seed ${plan.seed}, bed ${plan.bed}: ${runs.length + 1} of ${times}`,
    );
    const outcome = await runOnce(plan, { ...by, progress: () => undefined });
    if (outcome.isInterrupted) break;
    const { verdict, checks } = outcome.verdict;
    const reason = reasonOf(checks);
    const isSame = verdict === wanted.word && isSameReason(reason, wanted.reason);
    runs.push({ verdict, reason, isSame, folder: shortPath(outcome.folder, by.cwd) });
  }
  return runs;
}

function runOnce(plan: Plan, { runPlan, cwd, progress }: Replayer): Promise<RunOutcome> {
  const replayOf = (folder: string): string =>
    `${FAULTLINE} replay ${quoted(shortPath(folder, cwd))}`;
  return runPlan(plan, { replayOf, onProgress: progress });
}
