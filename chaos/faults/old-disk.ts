import * as v from "valibot";
import { HarnessError } from "../../harness/errors.ts";
import { wholeNumber } from "../../harness/input/quantities.ts";
import { exchangeDisk } from "./blank-disk.ts";
import type { Fault } from "./fault.ts";
import { resolveHost, targetSchema } from "./target.ts";

/** Plain data of the fault. */
export const oldDiskEntries = <Span extends v.GenericSchema>(span: Span) => ({
  fault: v.literal("old-disk"),
  on: targetSchema,
  /** When the image is taken: at the end of the calm phase, or immediately before the step of this number (from 1), an earlier one. */
  image: v.optional(
    v.union([v.literal("calm"), wholeNumber(1)], "must be calm or the number of a step"),
    "calm",
  ),
  /** How long the host stays dead. Unit: milliseconds. */
  forMs: span,
});

export interface OldDiskSpec {
  readonly on: string;
  readonly image: "calm" | number;
}

/** Somebody restores a backup: the host is killed and comes back on what its disk held some time before. */
export const oldDisk: Fault<OldDiskSpec, "disks"> = {
  needs: ["disks"],
  summary: "kills a host and restores an earlier disk snapshot; healing restarts it",
  effect: {
    local: "SIGKILL, then a copy of the disk file taken between two writes is restored",
    sim: "the same with a simulated disk",
  },
  proves: "the disk's blocks changed",
  inject({ on }, rig, { images }) {
    const target = resolveHost(on, rig);
    const image = images.find(({ host }) => host === target);
    if (image !== undefined) return exchangeDisk(target, image, rig);
    throw new HarnessError("BAD_SCENARIO", `there is no snapshot of the disk of ${target}`, {
      hint: "Set `image` to calm or to the number of an earlier step.",
    });
  },
};
