import * as v from "valibot";
import { HarnessError } from "../../harness/support/errors.ts";
import { wholeNumber } from "../../harness/support/input/quantities.ts";
import { exchangeDisk } from "./blank-disk.ts";
import { defineFault, span } from "./fault.ts";
import { A_HOST, itsTarget, resolveHost, targetSchema } from "./target.ts";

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
  targets: A_HOST,
  impairs: itsTarget,
  damage: "stale",
  snapshot: "disk",
  inject({ on }, rig, { images }) {
    const target = resolveHost(on, rig);
    const image = images.find(({ host }) => host === target);
    if (image !== undefined) return exchangeDisk(target, image, rig);
    throw new HarnessError("BAD_SCENARIO", `there is no snapshot of the disk of ${target}`, {
      hint: "Set `image` to calm or to the number of an earlier step.",
    });
  },
});
