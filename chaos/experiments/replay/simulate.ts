/** Simulates a plan without writing a record, and gives access to the simulator. */

import type { Micros } from "../../../harness/record/types.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { startSystem } from "../../../harness/systems/registry.ts";
import { invariant } from "../../../node/core/invariant.ts";
import type { Plan } from "../../plan/plan.ts";
import type { RunOutcome } from "../../run/run.ts";
import type { RunPlan } from "../batch/plan-runs.ts";

/** `isOver` is called between steps and can end the run. `rig` is null if it never started. */
export async function simulate(
  plan: Plan,
  runPlan: RunPlan,
  isOver: (rig: Rig, next: Micros) => boolean,
): Promise<RunOutcome & { readonly rig: Rig | null }> {
  const { probePeriodMs } = plan.workload;
  let rig: Rig | null = null;
  const outcome = await runPlan(plan, {
    async startBed(spec, { scenario }) {
      const bed = await startSystem("sim", spec, { runDir: "", scenario, probePeriodMs, env: {} });
      invariant(bed.simulator !== undefined, "the simulated bed has a simulator");
      bed.simulator.stopWhen((next) => isOver(bed, next));
      rig = bed;
      return rig;
    },
    isRecorded: false,
    replayOf: () => "",
    onProgress: () => undefined,
  });
  return { ...outcome, rig };
}
