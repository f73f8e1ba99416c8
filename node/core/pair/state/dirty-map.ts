/**
 * The dirty map: the blocks that the peer lacks while this host is standalone. Writes set bits, and
 * a resync clears each one once the peer has the block. Methods that set bits return the disk ops
 * that persist them, and the caller commits those.
 */

import type { DiskContents, DiskOp } from "../../disk/ops.ts";
import type { VolumeId } from "../../identity.ts";
import type { GuestWrite, VolumeShape } from "../../machine/entry.ts";
import { BLOCKS_PER_EXTENT, extentOf, type Lba } from "../../units.ts";
import type { BlockRuns, ExtentList } from "../contract/frames.ts";
import { BlockSet } from "./block-set.ts";
import { blocksOf, entryOf, runsOf } from "./keys.ts";

/** Cleared bits that may await a commit. A crash would copy this many blocks again. */
const CLEARING_MAX = 1_024;

export class DirtyMap {
  readonly #volumes: readonly VolumeShape[];
  readonly #blocks = new Map<VolumeId, BlockSet>();
  /** Bits to clear with the next commit. A flush of their own would delay the guest. */
  readonly #clearing = new Map<VolumeId, Lba[]>();
  /** Extents that differ from the peer's although no map marks them. */
  readonly #suspects = new Map<VolumeId, Set<number>>();

  constructor(volumes: readonly VolumeShape[]) {
    this.#volumes = volumes;
  }

  get isEmpty(): boolean {
    for (const blocks of this.#blocks.values()) if (!blocks.isEmpty) return false;
    return true;
  }

  get count(): number {
    let count = 0;
    for (const blocks of this.#blocks.values()) count += blocks.size;
    return count;
  }

  has(volume: VolumeId, lba: Lba): boolean {
    return this.#blocks.get(volume)?.has(lba) === true;
  }

  /** Extents that hold a dirty block, ascending. */
  extents(): readonly ExtentList[] {
    return [...this.#blocks].flatMap(([volume, blocks]) => {
      const extents = [...new Set(blocks.groups().map(extentOf))].sort(
        (left, right) => left - right,
      );
      return extents.length > 0 ? [{ volume, extents }] : [];
    });
  }

  runs(): readonly BlockRuns[] {
    return [...this.#blocks].map(([volume, blocks]) => runsOf(volume, blocks));
  }

  load(found: DiskContents["dirty"]): void {
    for (const [volume, blocks] of found) this.add(volume, blocks);
  }

  add(volume: VolumeId, blocks: Iterable<Lba>): DiskOp[] {
    const dirty = entryOf(this.#blocks, volume, () => new BlockSet());
    const set: Lba[] = [];
    for (const lba of blocks) if (dirty.put(lba, true)) set.push(lba);
    return set.length > 0 ? [{ op: "dirty", volume, set, clear: [] }] : [];
  }

  /** Lists no single blocks: for a whole volume, that would stall the guest. */
  addExtents(volume: VolumeId, extents: Iterable<number>): DiskOp[] {
    const size = blocksOf(this.#volumes, volume);
    const dirty = entryOf(this.#blocks, volume, () => new BlockSet());
    const added: number[] = [];
    for (const extent of extents) {
      const first = extent * BLOCKS_PER_EXTENT;
      if (dirty.addRange(first, Math.min(first + BLOCKS_PER_EXTENT, size))) added.push(extent);
    }
    return added.length > 0 ? [{ op: "dirty-extents", volume, extents: added }] : [];
  }

  /** @param isHole true for an extent that is known to be all zeros in both copies */
  addAll(isHole: (volume: VolumeId, extent: number) => boolean = () => false): DiskOp[] {
    return this.#volumes.flatMap(({ id, blocks }) => {
      const extents = Array.from({ length: Math.ceil(blocks / BLOCKS_PER_EXTENT) }, (_, at) => at);
      return this.addExtents(
        id,
        extents.filter((extent) => !isHole(id, extent)),
      );
    });
  }

  addWrites(writes: readonly GuestWrite[]): DiskOp[] {
    const byVolume = new Map<VolumeId, Lba[]>();
    for (const { volume, lba } of writes) entryOf(byVolume, volume, () => []).push(lba);
    return [...byVolume].flatMap(([volume, blocks]) => this.add(volume, blocks));
  }

  /** Keeps extents for `addSuspects`, since a host that is in sync has no dirty map. */
  suspect(lists: readonly ExtentList[]): void {
    for (const { volume, extents } of lists) {
      const known = entryOf(this.#suspects, volume, () => new Set());
      for (const extent of extents) known.add(extent);
    }
  }

  addSuspects(): DiskOp[] {
    const ops = [...this.#suspects].flatMap(([volume, extents]) =>
      this.addExtents(volume, extents),
    );
    this.#suspects.clear();
    return ops;
  }

  /** The peer has this block. The bit stays on the disk until `takeClearings` is committed. */
  clear(volume: VolumeId, lba: Lba): void {
    if (this.#blocks.get(volume)?.put(lba, false))
      entryOf(this.#clearing, volume, () => []).push(lba);
  }

  isClearingDue(volume: VolumeId): boolean {
    return (this.#clearing.get(volume)?.length ?? 0) >= CLEARING_MAX;
  }

  takeClearings(): DiskOp[] {
    const ops: DiskOp[] = [];
    if (this.#clearing.size === 0) return ops;
    for (const [volume, clear] of this.#clearing) ops.push({ op: "dirty", volume, set: [], clear });
    this.#clearing.clear();
    return ops;
  }

  clearAll(): DiskOp[] {
    const ops: DiskOp[] = [];
    for (const [volume, dirty] of this.#blocks) {
      if (!dirty.isEmpty) ops.push({ op: "dirty", volume, set: [], clear: [...dirty] });
      this.#blocks.set(volume, new BlockSet());
    }
    return ops;
  }
}
