import * as v from "valibot";
import { STORAGE } from "../../node/core/pool/contract.ts";
import { defineFault } from "./fault.ts";
import { killProcesses } from "./process-end.ts";
import { itsTarget } from "./target.ts";

export const killStorage = defineFault({
  name: "kill-storage",
  summary: "cuts power to a pool's shared storage; healing restarts it with its disks",
  effect: {
    local: "SIGKILL. Writes in its disk cache are lost",
    sim: "the storage stops, and its disks lose unflushed data as in `kill-host`",
  },
  proves: "the process was running and ended by SIGKILL",
  fields: {
    on: v.optional(v.literal(STORAGE), STORAGE),
  },
  targets: { on: ({ on }, places) => places.resolve(on) },
  impairs: itsTarget,
  async inject({ on }, rig) {
    const target = rig.resolve(on);
    const { at, proof } = await killProcesses([target], rig);
    return { target, at, heal: async () => void (await rig.start(target)), proof };
  },
});
