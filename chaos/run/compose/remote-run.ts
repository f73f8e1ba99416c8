/**
 * Runs a plan under Docker Compose (`--bed compose`). A worker in the controller container performs
 * the run, and its record is then copied to the local run folder.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { createRunFolder, RUN_FILES } from "../../../harness/record/run-folder.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { writeDocument } from "../../../harness/record/writer.ts";
import type { Plan } from "../../plan/plan.ts";
import { type RunOptions, type RunOutcome, runScenario } from "../run.ts";
import type { Deployed, ProjectContext } from "./deploy.ts";
import { guideTo } from "./kept-project.ts";
import type { ProofOutline } from "./proof-outline.ts";
import type { BootState, RemoteOutcome } from "./protocol.ts";
import { loadRequests, type Session, startSession } from "./session.ts";

export interface Booted extends BootState {
  readonly deployed: Deployed;
  /** Sends the proof of any request file. @throws HarnessError BAD_REQUESTS, WORKLOAD_FAILED */
  prove(load: Plan["workload"]): Promise<ProofOutline>;
}

/** What the caller does around the boot of a compose guest. An error breaks the run. */
export interface BootSteps extends Pick<ProjectContext, "onCreated"> {
  readonly beforeLoad?: (booted: Booted) => Promise<void>;
}

/** The request files that have failed after a native setup. Later runs send them only to the VM. */
const keptForVm = new Set<string>();

/**
 * As `runScenario`. A setup that was sent natively may not survive the start of the VM, and may not
 * be repeatable. Only a run on new volumes then shows whether the requests are wrong.
 */
export async function runInCompose(
  plan: Plan,
  options: RunOptions,
  env: ProjectContext["env"],
  steps: BootSteps = {},
): Promise<RunOutcome> {
  const { isSetupInDoubt, ...outcome } = await runOnce(plan, options, env, steps);
  const { broken } = outcome.verdict;
  const isOfRequests = broken?.code === "BAD_REQUESTS" || broken?.code === "WORKLOAD_FAILED";
  if (!isOfRequests || isSetupInDoubt !== true || options.signal?.aborted === true) return outcome;
  options.onProgress(`warning: ${broken.message.split("\n")[0]}`);
  options.onProgress("starting again, to send the setup only to the VM");
  keptForVm.add(plan.workload.name);
  rmSync(outcome.folder, { recursive: true });
  return runOnce(plan, options, env, steps);
}

async function runOnce(
  plan: Plan,
  options: RunOptions,
  env: ProjectContext["env"],
  { onCreated, beforeLoad }: BootSteps,
): Promise<RemoteOutcome> {
  const { runRoot: root, startedAt, commit, onProgress, signal } = options;
  let folder: string | undefined;
  let verdict: VerdictDocument | undefined;
  try {
    const session: Session = await startSession(plan.topology, {
      env,
      onProgress,
      signal,
      deferRemoval: options.deferRemoval,
      workload: plan.workload.name,
      onCreated,
      beforeLoad: async (state) => beforeLoad?.(bootedOf(session, state, plan)),
      async keep({ verdict, entrance }, deployed) {
        const guide = await guideTo(deployed, plan.topology, entrance);
        await options.keep?.({ guide }, { verdict, faults: [], known: [] });
      },
    });
    try {
      folder = createRunFolder({ root, startedAt, scenario: plan.scenario, seed: plan.seed }).path;
      const outcome = await session.worker.run(plan, {
        commit,
        replay: options.replayOf(folder, plan),
        isKept: options.keep !== undefined,
        maySendNatively: session.isGuestLast && !keptForVm.has(plan.workload.name),
      });
      verdict = withPathsIn(folder, outcome);
      return { ...outcome, verdict, folder };
    } finally {
      if (folder === undefined) await session.end(undefined);
      else {
        await session.end(folder, (verdict?.verdict ?? "broken") === "broken");
        if (verdict?.verdict === "broken") writeDocument(join(folder, RUN_FILES.verdict), verdict);
      }
    }
  } catch (error: unknown) {
    // Write the same record as for any other test bed that fails to start.
    return runScenario(plan, { ...options, startBed: () => Promise.reject(error as Error) });
  }
}

function bootedOf(session: Session, state: BootState, plan: Plan): Booted {
  return {
    ...state,
    deployed: session.deployed,
    async prove(load) {
      await loadRequests(session, load.name);
      try {
        return await session.worker.prove(load);
      } finally {
        // The run's clients read the file that was loaded last.
        await loadRequests(session, plan.workload.name);
      }
    },
  };
}

/** Points hints at the copy of the record, because the container's folder is removed. */
function withPathsIn(folder: string, { verdict, folder: inside }: RunOutcome): VerdictDocument {
  const moved = (_key: string, value: unknown): unknown =>
    typeof value === "string" && verdict.verdict === "broken"
      ? value.replaceAll(inside, () => folder)
      : value;
  return JSON.parse(JSON.stringify(verdict), moved) as VerdictDocument;
}
