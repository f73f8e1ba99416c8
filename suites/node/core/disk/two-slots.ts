/**
 * A real disk keeps two versions of a host's protocol metadata (`page`) and of its record of the
 * last durable write (`applied`), and overwrites the older one. The scripted disks keep only the
 * newest. This adds the second slot, so that a test can corrupt the newest version and expose the
 * one before it.
 */
import type { Disk } from "../support/world-state.ts";

/** Follows a field of the disk from now on, also across restarts of its host. */
export function trackSlots<Field extends "page" | "applied">(
  disk: Disk,
  field: Field,
): { readonly corruptNewest: () => void } {
  let older: Disk[Field] | null = null;
  let newest: Disk[Field] | null = disk[field];
  Object.defineProperty(disk, field, {
    enumerable: true,
    get: () => newest,
    set: (written: Disk[Field]) => {
      older = newest;
      newest = written;
    },
  });
  return {
    corruptNewest: () => {
      newest = older;
    },
  };
}
