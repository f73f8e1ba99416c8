/** Repeats a run on a compose file that began before one of the file's jobs had ended. */
import type { Spare } from "../../../harness/rig/definition.ts";
import type { RunOutcome } from "../../run/run.ts";
import type { OnProgress } from "../../run/session.ts";

/** The repeat gets a fresh stack, whose start waits for the jobs that the first run has found. */
export async function repeatAfterLateJobs(
  run: () => Promise<RunOutcome>,
  onProgress: OnProgress,
  spare: Spare = { parked: null },
): Promise<RunOutcome> {
  const first = await run();
  const { verdict, checks, gates = [] } = first.verdict;
  const excused = [...checks, ...gates].find(({ excuse }) => excuse === "late-job");
  // A repeat must not replace a failure that the job does not excuse.
  if (excused === undefined || verdict === "fail" || first.isInterrupted) return first;
  onProgress(`${excused.why}; repeating the run after that job`, true);
  const { parked } = spare;
  spare.parked = null;
  for (const name of (await parked?.teardown()) ?? []) onProgress(`could not remove ${name}`, true);
  return run();
}
