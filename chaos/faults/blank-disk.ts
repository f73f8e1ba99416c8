import * as v from "valibot";
import type { RigWith, SavedDisk } from "../../harness/rig/rig.ts";
import type { ActiveFault, Fault } from "./fault.ts";
import { killProcesses, returnOf } from "./process-end.ts";
import { resolveHost, targetSchema } from "./target.ts";

/** Plain data of the fault. */
export const blankDiskEntries = <Span extends v.GenericSchema>(span: Span) => ({
  fault: v.literal("blank-disk"),
  on: targetSchema,
  /** How long the host stays dead. Unit: milliseconds. */
  forMs: span,
});

export interface BlankDiskSpec {
  readonly on: string;
}

/** A disk array is replaced: the host is killed and comes back on a disk without a byte. */
export const blankDisk: Fault<BlankDiskSpec, "disks"> = {
  needs: ["disks"],
  summary: "kills a host and erases its disk; healing restarts it",
  effect: {
    local: "SIGKILL, then the disk file is removed",
    sim: "the same with a simulated disk",
  },
  proves: "the disk's blocks changed",
  inject: ({ on }, rig) => exchangeDisk(resolveHost(on, rig), null, rig),
};

/** Kills a host, puts another disk in the place of its own and, healed, starts it. Nothing has bitten when the disk holds what it held before. */
export async function exchangeDisk(
  target: string,
  by: SavedDisk | null,
  rig: RigWith<"disks">,
): Promise<ActiveFault> {
  const heal = returnOf(target, rig);
  const killed = await killProcesses([target], rig);
  let different: number;
  try {
    different = await rig.replaceDisk(target, by);
  } catch (error: unknown) {
    await heal();
    throw error;
  }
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
