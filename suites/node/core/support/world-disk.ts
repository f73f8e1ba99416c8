/**
 * The contents of a disk in the scripted world (world.ts). The driver calls `apply` for each change
 * that a host commits. A block holds the numbers of the VM boot and of the write that made it, so
 * that tests can tell which write a disk has.
 */
import { sumOfBlock } from "../../../../node/core/block-sum.ts";
import type { DiskOp } from "../../../../node/core/disk/ops.ts";
import { unreachable } from "../../../../node/core/invariant.ts";
import { BLOCK_SIZE, extentOf, ZERO_BLOCK_SUM } from "../../../../node/core/units.ts";
import { BLOCKS, type Disk } from "./world-state.ts";

export function apply(disk: Disk, op: DiskOp): void {
  switch (op.op) {
    case "page":
      disk.page = op.page;
      return;
    case "applied":
      disk.applied = { boot: op.boot, number: op.number };
      return;
    case "block":
      disk.blocks.set(op.lba, op.data);
      disk.table.set(op.lba, op.sum);
      disk.corrupt.delete(op.lba);
      return;
    case "intents":
    case "dirty": {
      const bits = disk[op.op].get(op.volume) ?? new Set();
      for (const bit of op.set) bits.add(bit);
      for (const bit of op.clear) bits.delete(bit);
      disk[op.op].set(op.volume, bits);
      return;
    }
    case "corrupt":
      // The world has no torn writes to tell corrupt blocks from.
      return;
    case "dirty-extents": {
      const blocks = Array.from({ length: BLOCKS }, (_, lba) => lba);
      const set = blocks.filter((lba) => op.extents.includes(extentOf(lba)));
      apply(disk, { op: "dirty", volume: op.volume, set, clear: [] });
      return;
    }
    default:
      unreachable(op);
  }
}

/** The checksum of each block on the disk. */
export function sumsOf({ blocks }: Disk): Uint32Array {
  const sums = new Uint32Array(BLOCKS).fill(ZERO_BLOCK_SUM);
  for (const [lba, data] of blocks) sums[lba] = sumOfBlock(data);
  return sums;
}

/** The contents of a guest's write. */
export function blockOf(bootNumber: number, number: number): Uint8Array {
  const data = new Uint8Array(BLOCK_SIZE);
  const view = new DataView(data.buffer);
  view.setUint32(0, bootNumber);
  view.setUint32(4, number);
  return data;
}

/** Which write a block holds: its boot's number and its own. */
export function writeIn(data: Uint8Array): {
  readonly bootNumber: number;
  readonly number: number;
} {
  const view = new DataView(data.buffer, data.byteOffset);
  return { bootNumber: view.getUint32(0), number: view.getUint32(4) };
}
