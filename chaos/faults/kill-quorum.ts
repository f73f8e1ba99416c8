import * as v from "valibot";
import type { Fault } from "./fault.ts";
import { killProcesses } from "./process-end.ts";
import { resolveService, targetSchema } from "./target.ts";

export const killQuorumEntries = {
  fault: v.literal("kill-quorum"),
  on: v.optional(targetSchema, "quorum"),
};

export interface KillQuorumSpec {
  readonly on: string;
}

/** Kills a quorum service with SIGKILL. Healing restarts it on its existing store. */
export const killQuorum: Fault<KillQuorumSpec> = {
  summary: "kills a quorum service; healing restarts it with its store",
  effect: {
    local: "SIGKILL",
    sim: "the service stops and keeps only persisted state",
  },
  proves: "the process was running and ended by SIGKILL",
  async inject({ on }, rig) {
    const target = resolveService(on, rig);
    const { at, proof } = await killProcesses([target], rig);
    return { target, at, heal: async () => void (await rig.start(target)), proof };
  },
};
