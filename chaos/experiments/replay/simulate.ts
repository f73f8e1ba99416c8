/** Simulates a plan without writing a record, and gives access to the simulator. */

import { SimBed } from "../../../harness/bed/sim/sim-bed.ts";
import type { Micros } from "../../../harness/record/types.ts";
import { startSystem } from "../../../harness/systems/registry.ts";
import { invariant } from "../../../node/core/invariant.ts";
import type { Plan } from "../../plan/plan.ts";
import type { RunOutcome } from "../../run/run.ts";
import type { RunPlan } from "../batch/plan-runs.ts";

/** `isOver` is called between steps and can end the run. `rig` is null if it never started. */
export async function simulate(
  plan: Plan,
  runPlan: RunPlan,
  isOver: (rig: SimBed, next: Micros) => boolean,
): Promise<RunOutcome & { readonly rig: SimBed | null }> {
  const { probePeriodMs } = plan.workload;
  let rig: SimBed | null = null;
  const outcome = await runPlan(plan, {
    async startBed(spec, { scenario }) {
      const bed = await startSystem("sim", spec, { runDir: "", scenario, probePeriodMs, env: {} });
      invariant(bed instanceof SimBed, "every simulated system runs on the simulated bed");
      bed.isOver = (next) => isOver(bed, next);
      rig = bed;
      return rig;
    },
    isRecorded: false,
    replayOf: () => "",
    onProgress: () => undefined,
  });
  return { ...outcome, rig };
}
