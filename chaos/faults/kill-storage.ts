import * as v from "valibot";
import { STORAGE } from "../../node/core/pool/contract.ts";
import type { Fault } from "./fault.ts";
import { killProcesses } from "./process-end.ts";

export const killStorageEntries = {
  fault: v.literal("kill-storage"),
  on: v.optional(v.literal(STORAGE), STORAGE),
};

export interface KillStorageSpec {
  readonly on: string;
}

export const killStorage: Fault<KillStorageSpec> = {
  summary: "cuts power to a pool's shared storage; healing restarts it with its disks",
  effect: {
    local: "SIGKILL. Writes in its disk cache are lost",
    sim: "the storage stops, and its disks lose unflushed data as in `kill-host`",
  },
  proves: "the process was running and ended by SIGKILL",
  async inject({ on }, rig) {
    const target = rig.resolve(on);
    const { at, proof } = await killProcesses([target], rig);
    return { target, at, heal: async () => void (await rig.start(target)), proof };
  },
};
