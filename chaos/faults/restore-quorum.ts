import * as v from "valibot";
import { HarnessError } from "../../harness/support/errors.ts";
import { oldDisk } from "./disk-exchange.ts";
import { defineFault } from "./fault.ts";
import { killProcesses } from "./process-end.ts";
import { A_SERVICE, itsTarget, resolveService, targetSchema } from "./target.ts";

/** The service forgets every grant and registration since the backup, but keeps its identity. */
export const restoreQuorum = defineFault({
  name: "restore-quorum",
  needs: ["hardware"],
  summary: "kills a quorum service and restores its store from a backup; healing restarts it",
  effect: {
    local: "SIGKILL, then an earlier copy of the store file is put back",
    sim: "the same with a simulated store",
  },
  proves: "the backup differs from the store that it replaced",
  fields: {
    ...oldDisk.fields,
    on: v.optional(targetSchema, "quorum"),
  },
  targets: A_SERVICE,
  impairs: itsTarget,
  damage: "stale",
  snapshot: "store",
  async inject({ on }, rig, { images }) {
    const target = resolveService(on, rig);
    const backup = images.find(({ host }) => host === target);
    if (backup === undefined) {
      throw new HarnessError("BAD_SCENARIO", `there is no backup of the store of ${target}`, {
        hint: "Set `image` to calm or to the number of an earlier step.",
      });
    }
    const { at } = await killProcesses([target], rig);
    const heal = async (): Promise<void> => void (await rig.start(target));
    const hasBitten = await rig.hardware.restoreStore(backup).catch(async (error: unknown) => {
      await heal();
      throw error;
    });
    const why = hasBitten
      ? `the store of ${target} lost the changes of ${Math.round((at - backup.at) / 1_000)} ms`
      : `the store of ${target} has not changed since the backup; cause a failover first`;
    return { target, at, heal, proof: () => ({ hasBitten, why }) };
  },
});
