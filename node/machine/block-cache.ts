/**
 * The contents of a VM's volumes, held in memory: the blocks loaded at boot plus every later write.
 * block-device.ts serves the guest's reads from here, and `copy` takes a copy-on-write snapshot.
 */
import type { VolumeId } from "../core/identity.ts";
import { invariant } from "../core/invariant.ts";
import type { BootBlock, VolumeShape } from "../core/machine/entry.ts";
import { BLOCK_SIZE } from "../core/units.ts";
import { GuestFault } from "./guest-fault.ts";

export interface BlockAddress {
  readonly volume: VolumeId;
  readonly lba: number;
}

export type BlockCache = ReturnType<typeof createBlockCache>;

interface Volume {
  /** Index of its first block across all volumes. */
  readonly from: number;
  /** One entry per block; undefined: never written, reads as zeros. */
  readonly blocks: (Uint8Array | undefined)[];
}

interface CopyInWork {
  /** Blocks below this index have been read. */
  at: number;
  /** The original contents of blocks overwritten since the snapshot began, by index. */
  readonly old: Map<number, Uint8Array | undefined>;
}

export function createBlockCache(shapes: readonly VolumeShape[], boot: readonly BootBlock[]) {
  const volumes = volumesOf(shapes, boot);
  let copy: CopyInWork | null = null;

  function volumeAt({ volume: id, lba }: BlockAddress): Volume {
    const volume = volumes.get(id);
    if (volume !== undefined && lba >= 0 && lba < volume.blocks.length) return volume;
    throw new GuestFault(`there is no block ${lba} in volume ${id}`);
  }

  /** Returns true if the snapshot took ownership of the cached bytes. */
  function isSaved(place: number, cached: Uint8Array | undefined): boolean {
    if (copy === null || place < copy.at || copy.old.has(place)) return false;
    copy.old.set(place, cached);
    return true;
  }

  return {
    /** A view that the next write may change. Undefined for a block that was never written. */
    peek: (at: BlockAddress): Uint8Array | undefined => volumeAt(at).blocks[at.lba],
    /** @throws GuestFault when there is no such block */
    read(at: BlockAddress, target: Uint8Array): void {
      const block = volumeAt(at).blocks[at.lba];
      if (block === undefined) target.fill(0);
      else target.set(block);
    },
    /** @throws GuestFault when there is no such block */
    write(at: BlockAddress, source: Uint8Array): void {
      const { from, blocks } = volumeAt(at);
      const cached = blocks[at.lba];
      const isNew = isSaved(from + at.lba, cached) || cached === undefined;
      if (isNew) blocks[at.lba] = source.slice();
      else cached.set(source);
    },
    /** A volume's size in blocks, or 0 if it does not exist. */
    count: (volume: VolumeId): number => volumes.get(volume)?.blocks.length ?? 0,
    /**
     * Starts a copy-on-write snapshot of all written blocks, in address order, and ends any earlier
     * one. Consume each block before requesting the next.
     */
    copy(): Iterable<BootBlock> {
      copy = { at: 0, old: new Map() };
      return readAll(volumes, copy);
    },
    /** All written blocks, in the same order. Do not write while iterating. */
    blocks: (): Iterable<BootBlock> => readAll(volumes, { at: 0, old: new Map() }),
  };
}

function volumesOf(
  shapes: readonly VolumeShape[],
  boot: readonly BootBlock[],
): ReadonlyMap<VolumeId, Volume> {
  const volumes = new Map<VolumeId, Volume>();
  let places = 0;
  for (const { id, blocks: count } of shapes) {
    const blocks = new Array<Uint8Array | undefined>(count).fill(undefined);
    volumes.set(id, { from: places, blocks });
    places += count;
  }
  for (const { volume: id, lba, data } of boot) {
    const blocks = volumes.get(id)?.blocks;
    invariant(blocks !== undefined && lba < blocks.length, "a boot block lies in its volume");
    invariant(data.length === BLOCK_SIZE, "a boot block has the size of a block");
    blocks[lba] = data;
  }
  return volumes;
}

function* readAll(
  volumes: ReadonlyMap<VolumeId, Volume>,
  copy: CopyInWork,
): Generator<BootBlock, void> {
  const { old } = copy;
  for (const [volume, { from, blocks }] of volumes) {
    for (let lba = 0; lba < blocks.length; lba += 1) {
      const place = from + lba;
      copy.at = place;
      const data = old.has(place) ? old.get(place) : blocks[lba];
      if (data !== undefined) yield { volume, lba, data };
      old.delete(place);
    }
  }
  copy.at = Number.POSITIVE_INFINITY;
}
