/** Starts a suite's one load: the workload that it names, or the probe beside its own client. */
import { HarnessError } from "../../../harness/support/errors.ts";
import { loadWorkload } from "../../../harness/workload/registry.ts";
import { traitsOf } from "../../../harness/workload/traits.ts";
import { withoutBurst } from "../../plan/workloads.ts";
import type { ScriptedSession } from "../scripted-session.ts";
import type { ClusterDriver } from "./contract.ts";
import { type ClusterOptions, isOwnGuest, isProbed, workloadOfSuite } from "./options.ts";

/** The fault waits for this baseline while the user's client runs on, so it is brief. */
const BRIEF_BASELINE = { warmUpMs: 100, calmMs: 200 } as const;

export function loadsOf(
  session: ScriptedSession,
  options: ClusterOptions,
): Pick<ClusterDriver, "load" | "ensureProbe"> {
  let startedBy: "suite" | "options" | "fault" | null = null;
  return {
    async load(name) {
      const workload = await loadWorkload(name ?? undefined, process.cwd());
      const chosen = workload === undefined ? options : { ...options, workload };
      const load = workloadOfSuite(session.plan, chosen);
      const running = session.plan.workload.name;
      if (startedBy === "suite") {
        const hint = "Call load() once.";
        throw new HarnessError("BAD_SCENARIO", `the workload ${running} is already running`, {
          hint,
        });
      }
      const isRunning = startedBy === "options" && load.name === running;
      const isReplacing = startedBy !== null;
      startedBy = "suite";
      if (isRunning) return;
      if (isReplacing) await session.discardLoad();
      await session.startLoad(load);
    },
    async ensureProbe() {
      if (startedBy !== null || !isProbed(session.plan, options)) return;
      const chosen = workloadOfSuite(session.plan, options);
      if (isOwnGuest(session.plan) || traitsOf(chosen.spec.workload).replacesProbe) {
        startedBy = "options";
        await session.startLoad(chosen);
        return;
      }
      // Other clients would leave values that the history of a later load() cannot explain.
      startedBy = "fault";
      const probe = workloadOfSuite(session.plan, { workload: "probe" });
      const { timeoutMs } = chosen.spec;
      const spec = {
        ...withoutBurst(probe.spec),
        ...BRIEF_BASELINE,
        ...(timeoutMs !== undefined && { timeoutMs }),
      };
      await session.startLoad({ ...probe, spec });
    },
  };
}
