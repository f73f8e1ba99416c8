/**
 * Finds damage to a disk's metadata: its persisted protocol state, write-intent log and dirty map.
 * Hosts react to damage by resyncing everything it covers, which would excuse any difference
 * between the copies. A comparison of the disks that finds damage therefore never passes.
 */

import type { DiskImage, VmImage } from "./disk-image.ts";

/** Returns one sentence for each damaged structure. */
export function metadataDamage(side: "left" | "right", image: DiskImage): readonly string[] {
  if (image.kind === "blank") return [];
  return image.vms.flatMap(damageOf).map((what) => `${side} disk: ${what}`);
}

function damageOf({ vm, page, volumes }: VmImage): readonly string[] {
  const found = page === null ? [`both metadata pages of ${vm} are unreadable`] : [];
  for (const { volume, intentBits, dirtyBits } of volumes) {
    const bitmaps = { "intent log": intentBits, "dirty map": dirtyBits };
    for (const [name, { corruptSectors }] of Object.entries(bitmaps)) {
      if (corruptSectors > 0) found.push(`the ${name} of ${vm} volume ${volume} is corrupt`);
    }
  }
  return found;
}
