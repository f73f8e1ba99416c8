/** Reads the file of `--plan` and checks it against the other flags. */
import { resolve } from "node:path";
import { guestOf } from "../../../harness/guests/registry.ts";
import { scenarioNameOf } from "../../../harness/record/variation.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { requireLoaded, systemOf } from "../../../harness/systems/registry.ts";
import { applyGates } from "../../plan/apply-settings.ts";
import { readDataFile } from "../../plan/data-file.ts";
import { requireFittingWorkload } from "../../plan/load.ts";
import { type Plan, parsePlan } from "../../plan/plan.ts";
import { bedWith, requireRunnableOnSites } from "../../plan/real-sites.ts";
import type { RunFlags } from "./run-request.ts";
import { refuseWithoutDevices, type ScenarioRuns } from "./scenario-runs.ts";
import type { Place } from "./types.ts";

/** @throws UsageError, HarnessError BAD_SCENARIO */
export function readPlan(given: string, runs: ScenarioRuns, options: RunFlags, place: Place): Plan {
  const name = runs.scenario ?? runs.name;
  const path = resolve(place.cwd, given);
  const plan = parsePlan(readDataFile(path), given);
  const { seed, ssh } = options;
  const bed = bedWith(ssh, options.bed);
  if (scenarioNameOf(plan) !== name) {
    throw new UsageError(
      `${given} is a plan of ${plan.scenario}, not of ${name}`,
      `Run it as: faultline run ${scenarioNameOf(plan)} --plan ${given}`,
    );
  }
  if ((seed ?? plan.seed) !== plan.seed || (bed ?? plan.bed) !== plan.bed) {
    throw new UsageError(
      `${given} has seed ${plan.seed} and bed ${plan.bed}`,
      "Leave --seed and --bed out, or leave --plan out.",
    );
  }
  requireLoaded(plan.topology);
  if (options.guest !== undefined && guestOf(options) !== guestOf(plan.topology)) {
    throw new UsageError(
      `${given} is a plan for the guest ${guestOf(plan.topology).name}`,
      "Leave --guest out, or leave --plan out.",
    );
  }
  const isOtherSystem =
    options.system !== undefined && systemOf(options) !== systemOf(plan.topology);
  if (isOtherSystem || options.option !== undefined) {
    throw new UsageError(
      `${given} holds its system and options already`,
      "Leave --system and --option out, or leave --plan out.",
    );
  }
  if ((options.workload ?? plan.workload.name) !== plan.workload.name) {
    throw new UsageError(
      `${given} is a plan for the workload ${plan.workload.name}`,
      "Name that workload, or leave --plan out.",
    );
  }
  requireFittingWorkload(plan);
  if (ssh !== undefined) requireRunnableOnSites(plan, ssh);
  if (options.queue === undefined) refuseWithoutDevices(plan, place);
  return applyGates(plan, options);
}
