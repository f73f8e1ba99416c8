import type { RigWith, SavedDisk } from "../../harness/rig/rig.ts";
import { type ActiveFault, defineFault, span } from "./fault.ts";
import { killProcesses, returnOf } from "./process-end.ts";
import { A_HOST, itsTarget, resolveHost, targetSchema } from "./target.ts";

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
  targets: A_HOST,
  impairs: itsTarget,
  inject: ({ on }, rig) => exchangeDisk(resolveHost(on, rig), null, rig),
});

/**
 * Kills a host and replaces its disk; healing restarts it. The fault has no effect if the disk's
 * contents are unchanged.
 */
export async function exchangeDisk(
  target: string,
  by: SavedDisk | null,
  rig: RigWith<"drives">,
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
