/** Runs a plan in bed `compose`. */
import type { ProjectContext } from "../../../harness/bed/compose/project.ts";
import { createRunFolder } from "../../../harness/record/run-folder.ts";
import type { Plan } from "../../plan/plan.ts";
import { type RunOptions, type RunOutcome, runScenario } from "../../run/run.ts";
import { startSession } from "./session.ts";

/** As `runScenario`. */
export async function runInCompose(
  plan: Plan,
  options: RunOptions,
  env: ProjectContext["env"],
): Promise<RunOutcome> {
  const { runRoot: root, startedAt, commit, onProgress, signal } = options;
  let folder: string | undefined;
  try {
    const session = await startSession(plan.topology, { env, onProgress, signal });
    try {
      folder = createRunFolder({ root, startedAt, scenario: plan.scenario, seed: plan.seed }).path;
      const outcome = await session.worker.run(plan, { commit, replay: options.replayOf(folder) });
      return { ...outcome, folder };
    } finally {
      await (folder === undefined ? session.project.remove() : session.end(folder));
    }
  } catch (error: unknown) {
    // Recorded like any other bed that fails to start.
    return runScenario(plan, { ...options, startBed: () => Promise.reject(error as Error) });
  }
}
