/** Simulates a plan without writing a record, and gives access to the simulator. */
import type { SimIsOver, SimRigMore } from "../../harness/sim/sim-rig.ts";
import { startSim } from "../../harness/sim/start-sim.ts";
import type { RunPlan } from "../batch/plan-runs.ts";
import type { Plan } from "../plan/plan.ts";
import type { RunOutcome } from "../run/run.ts";

/** `isOver` is called between steps and can end the run. `rig` is null if it never started. */
export async function simulate(
  plan: Plan,
  runPlan: RunPlan,
  isOver: SimIsOver,
): Promise<RunOutcome & { readonly rig: SimRigMore | null }> {
  const { probePeriodMs } = plan.workload;
  let rig: SimRigMore | null = null;
  const outcome = await runPlan(plan, {
    async startBed(spec, { scenario }) {
      rig = await startSim(spec, { runDir: null, scenario, probePeriodMs, isOver });
      return rig;
    },
    isRecorded: false,
    replayOf: () => "",
    onProgress: () => undefined,
  });
  return { ...outcome, rig };
}
