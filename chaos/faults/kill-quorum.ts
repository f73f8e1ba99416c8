import * as v from "valibot";
import { defineFault } from "./fault.ts";
import { killProcesses } from "./process-end.ts";
import { A_SERVICE, itsTarget, resolveService, targetSchema } from "./target.ts";

/** Kills a quorum service with SIGKILL. Healing restarts it on its existing store. */
export const killQuorum = defineFault({
  name: "kill-quorum",
  summary: "kills a quorum service; healing restarts it with its store",
  effect: {
    local: "SIGKILL",
    sim: "the service stops and keeps only persisted state",
  },
  proves: "the process was running and ended by SIGKILL",
  fields: {
    on: v.optional(targetSchema, "quorum"),
  },
  targets: A_SERVICE,
  impairs: itsTarget,
  async inject({ on }, rig) {
    const target = resolveService(on, rig);
    const { at, proof } = await killProcesses([target], rig);
    return { target, at, heal: async () => void (await rig.start(target)), proof };
  },
});
