/** Starts a suite's one load: the workload that it names, or the probe beside its own client. */
import { isAbsolute } from "node:path";
import { HarnessError } from "../../../harness/support/errors.ts";
import { loadWorkload } from "../../../harness/workload/registry.ts";
import type { ScriptedSession } from "../scripted-session.ts";
import type { ClusterDriver } from "./contract.ts";
import { type ClusterOptions, workloadOfSuite } from "./options.ts";

/** The fault waits for this baseline while the user's client runs on, so it is brief. */
const BRIEF_BASELINE = { warmUpMs: 100, calmMs: 200 } as const;

export function loadsOf(
  session: ScriptedSession,
  options: ClusterOptions,
): Pick<ClusterDriver, "load" | "ensureProbe"> {
  let startedBy: "suite" | "fault" | null = null;
  return {
    async load(name) {
      const workload = await loadWorkload(name ?? undefined, process.cwd());
      const chosen = workload === undefined ? options : { ...options, workload };
      const load = workloadOfSuite(session.plan, chosen);
      if (startedBy === null) {
        startedBy = "suite";
        await session.startLoad(load);
        return;
      }
      const running = session.plan.workload;
      const message = `the workload ${running.name} is already running`;
      const hint = "Call load() once, and before the first fault if you use your own client.";
      // The probe has the same checks as the other variants of the reference workload.
      if (startedBy === "suite" || load.spec.workload !== running.spec.workload)
        throw new HarnessError("BAD_SCENARIO", message, { hint });
      if (load.name !== running.name)
        process.emitWarning(`${message}. ${hint}`, { code: "FAULTLINE_LATE_LOAD" });
    },
    async ensureProbe() {
      const isChosen = (options.workload ?? options.load) !== undefined;
      // A guest from the user's file may speak only to the user's client.
      const isOwnGuest = isAbsolute(session.plan.topology.guest ?? "");
      if (startedBy !== null || (isOwnGuest && !isChosen)) return;
      startedBy = "fault";
      if (isChosen) {
        await session.startLoad(workloadOfSuite(session.plan, options));
        return;
      }
      const probe = workloadOfSuite(session.plan, { workload: "probe" });
      await session.startLoad({ ...probe, spec: { ...probe.spec, ...BRIEF_BASELINE } });
    },
  };
}
