/** Blocks known to fail their checksum, until they are overwritten. */

import type { DiskOp, RottenBlock } from "../../disk/ops.ts";
import type { VolumeId } from "../../identity.ts";
import { extentOf } from "../../units.ts";
import type { ExtentList } from "../contract/frames.ts";
import { sumOf } from "./checksums.ts";
import type { HostState } from "./host-state.ts";
import { blockKey, lbaOfKey, volumeOfKey } from "./keys.ts";

export function noteCorrupt({ mirror }: HostState, { volume, lba, sum, data }: RottenBlock): void {
  const key = blockKey(volume, lba);
  const sumNow = sumOf(mirror.sumsHere, volume, lba);
  mirror.rotten.set(key, sum ?? sumNow);
  if (sum === null) mirror.unproven.set(key, { volume, lba, sum: sumNow, data });
}

/** A write repairs its block. */
export function forgetCorrupt({ mirror }: HostState, ops: readonly DiskOp[]): void {
  for (const op of ops) {
    if (op.op !== "block") continue;
    mirror.rotten.delete(blockKey(op.volume, op.lba));
    mirror.unproven.delete(blockKey(op.volume, op.lba));
  }
}

/** Extents in which data, not just a table entry, is corrupt. */
export function corruptExtents({ mirror }: HostState): readonly ExtentList[] {
  const found = new Map<VolumeId, Set<number>>();
  for (const key of mirror.rotten.keys()) {
    if (mirror.unproven.has(key)) continue;
    const extents = found.get(volumeOfKey(key)) ?? new Set();
    found.set(volumeOfKey(key), extents.add(extentOf(lbaOfKey(key))));
  }
  return [...found].map(([volume, extents]) => ({
    volume,
    extents: [...extents].sort((left, right) => left - right),
  }));
}
