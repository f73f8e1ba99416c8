/**
 * Faults that replace a host's disk or a quorum service's store. An `image` is a snapshot that the
 * run saved earlier. The rig is the harness's handle on the running cluster, and `hasBitten` means
 * that the fault took effect.
 */
import * as v from "valibot";
import type { RigWith, SavedDisk } from "../../harness/rig/rig.ts";
import { HarnessError } from "../../harness/support/errors.ts";
import { wholeNumber } from "../../harness/support/input/quantities.ts";
import { type ActiveFault, defineFault, orHeal, span } from "./fault.ts";
import { keepDown, killProcesses } from "./process-end.ts";
import {
  A_HOST,
  A_SERVICE,
  itsTarget,
  resolveHost,
  resolveService,
  targetSchema,
} from "./target.ts";

/** Models a replaced disk array: the host is killed and restarts on an empty disk. */
export const blankDisk = defineFault({
  name: "blank-disk",
  needs: ["drives"],
  usesDevice: true,
  summary: "kills a host and erases its disk; healing restarts it",
  effect: {
    local:
      "SIGKILL, then the disk file is removed. A server keeps only the files that its adapter wrote at the start",
    sim: "the same with a simulated disk",
  },
  proves: "the disk's blocks changed",
  fields: {
    on: targetSchema,
    /** How long the host stays down. */
    forMs: span,
  },
  spoilsCopy: true,
  targets: A_HOST,
  impairs: itsTarget,
  inject: ({ on }, rig) => exchangeDisk(resolveHost(on, rig), null, rig),
});

/**
 * Kills a host and replaces its disk; healing restarts it. The fault has no effect if the disk's
 * contents are unchanged.
 */
async function exchangeDisk(
  target: string,
  by: SavedDisk | null,
  rig: RigWith<"drives">,
): Promise<ActiveFault> {
  const killed = await killProcesses([target], rig);
  const heal = keepDown([target], rig);
  const different = await orHeal(heal, () => rig.replaceDisk(target, by));
  rig.report("disk-replaced", { host: target, savedAtUs: by?.at ?? 0 });
  return {
    target,
    at: killed.at,
    heal,
    proof() {
      const { hasBitten, why } = killed.proof();
      const exchanged = `${different} blocks of its disk changed`;
      return { hasBitten: hasBitten && different > 0, why: `${why}, ${exchanged}` };
    },
  };
}

/**
 * Models a restore from backup: the host is killed and restarts on a stale snapshot of its disk.
 */
export const oldDisk = defineFault({
  name: "old-disk",
  needs: ["disks"],
  summary: "kills a host and restores an earlier disk snapshot; healing restarts it",
  effect: {
    local: "SIGKILL, then a copy of the disk file taken between two writes is restored",
    sim: "the same with a simulated disk",
  },
  proves: "the disk's blocks changed",
  fields: {
    on: targetSchema,
    /**
     * When the snapshot is taken: at the end of the baseline phase (`calm`), or just before the
     * earlier step with this one-based number.
     */
    image: v.optional(
      v.union([v.literal("calm"), wholeNumber(1)], "must be calm or the number of a step"),
      "calm",
    ),
    /** How long the host stays down. */
    forMs: span,
  },
  spoilsCopy: true,
  editsFiles: true,
  targets: A_HOST,
  impairs: itsTarget,
  damage: "stale",
  snapshot: "disk",
  inject({ on }, rig, { images }) {
    const target = resolveHost(on, rig);
    return exchangeDisk(target, savedOf(target, images, "snapshot of the disk"), rig);
  },
});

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
  editsFiles: true,
  targets: A_SERVICE,
  impairs: itsTarget,
  damage: "stale",
  snapshot: "store",
  async inject({ on }, rig, { images }) {
    const target = resolveService(on, rig);
    const backup = savedOf(target, images, "backup of the store");
    const { at } = await killProcesses([target], rig);
    const heal = keepDown([target], rig);
    const hasBitten = await orHeal(heal, () => rig.hardware.restoreStore(backup));
    const why = hasBitten
      ? `the store of ${target} lost the changes of ${Math.round((at - backup.at) / 1_000)} ms`
      : `the store of ${target} has not changed since the backup; cause a failover first`;
    return { target, at, heal, proof: () => ({ hasBitten, why }) };
  },
});

function savedOf(target: string, images: readonly SavedDisk[], what: string): SavedDisk {
  const image = images.find(({ host }) => host === target);
  if (image !== undefined) return image;
  const hint = "Set `image` to calm or to the number of an earlier step.";
  throw new HarnessError("BAD_SCENARIO", `there is no ${what} of ${target}`, { hint });
}
