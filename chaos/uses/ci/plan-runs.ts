/**
 * Runs a ready-made plan: a scenario with every random choice made. `planRunner` returns the
 * function through which `run`, `replay`, `shrink` and `compare` start the plan's test bed and get
 * a verdict.
 */

import { resolve } from "node:path";
import { usesContainers, usesRealSites } from "../../../harness/record/beds.ts";
import { factsOfMachine } from "../../../harness/record/origin.ts";
import { recordRevision, revisionOf } from "../../../harness/record/project.ts";
import type { StartContext } from "../../../harness/rig/definition.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { Plan } from "../../plan/plan.ts";
import type { RunSettings } from "../../plan/settings.ts";
import { bedStarter } from "../../run/beds.ts";
import type { BootSteps } from "../../run/compose/remote-run.ts";
import { type RunOptions, type RunOutcome, runScenario } from "../../run/run.ts";
import type { OnProgress } from "../../run/session.ts";
import type { FirstBoots } from "./first-boots.ts";
import type { Place } from "./types.ts";

export interface PlanRunsAsked
  extends Pick<RunSettings, "hostCommand" | "ssh">,
    Pick<RunOptions, "search"> {
  /** Folder for run folders. */
  readonly out: string;
  /** Faultline's commit, for the record. */
  readonly commit: string;
}

/** What a run takes over from others. */
export interface Shared extends Pick<StartContext, "spare"> {
  readonly firstBoots?: FirstBoots | undefined;
}

export type RunPlan = (
  plan: Plan,
  how: Pick<RunOptions, "replayOf" | "keep" | "isRecorded"> &
    Partial<Pick<RunOptions, "startBed">> &
    Shared & { readonly onProgress: OnProgress },
) => Promise<RunOutcome>;

/** The run rejects with HarnessError RUN_FOLDER; anything else becomes a verdict. */
export function planRunner(asked: PlanRunsAsked, place: Place): RunPlan {
  const environment = factsOfMachine();
  return async (plan, { spare, firstBoots, ...how }) => {
    const { hostCommand, ssh } = asked;
    if (usesRealSites(plan.bed) && ssh === undefined) {
      throw new UsageError(
        "this run needs your own sites, which a record does not name",
        "Repeat it with faultline run <scenario> --plan <run>/plan.json --ssh <sites>.",
      );
    }
    const given = { env: place.env, hostCommand, ssh, spare };
    const options: RunOptions = {
      startBed: bedStarter(plan.bed, given),
      runRoot: resolve(place.cwd, asked.out),
      startedAt: new Date(),
      commit: asked.commit,
      environment: { ...environment, project: revisionOf(place) },
      signal: place.signal,
      deferRemoval: place.deferRemoval,
      search: asked.search,
      onFinding: place.onFinding,
      spare,
      ...how,
    };
    if (!usesContainers(plan.bed)) return runScenario(plan, options);
    const { runInCompose } = await import("../../run/compose/remote-run.ts");
    const run = async (steps?: BootSteps): Promise<RunOutcome> => {
      const own = { ...options, startedAt: new Date() };
      const outcome = await runInCompose(plan, own, place.env, steps);
      recordRevision(outcome.folder, place);
      return outcome;
    };
    return firstBoots?.run({ plan, run, say: (line) => how.onProgress(line, true) }) ?? run();
  };
}
