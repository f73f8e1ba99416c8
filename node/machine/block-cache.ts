/** What the machine's volumes hold, as machine state: it starts with the blocks given at boot, and every write goes to it. */
import type { VolumeId } from "../core/identity.ts";
import { invariant } from "../core/invariant.ts";
import type { BootBlock, VolumeShape } from "../core/machine/entry.ts";
import { BLOCK_SIZE } from "../core/units.ts";
import { GuestFault } from "./guest-fault.ts";

export interface BlockAddress {
  readonly volume: VolumeId;
  readonly lba: number;
}

export interface BlockCache {
  /** A view that the next write may change. Undefined for a block that was never written. */
  peek(at: BlockAddress): Uint8Array | undefined;
  /** @throws GuestFault when there is no such block */
  read(at: BlockAddress, target: Uint8Array): void;
  /** @throws GuestFault when there is no such block */
  write(at: BlockAddress, source: Uint8Array): void;
  /** Size of a volume; 0 for one that does not exist. Unit: blocks. */
  count(volume: VolumeId): number;
  /**
   * Begins a copy of all blocks ever written, as they stand now, in order of their places. Each is to be read before the next one is asked for.
   * Writes go on meanwhile, and save what they would take from the copy. Ends a copy that was begun before.
   */
  copy(): Iterable<BootBlock>;
  /** All blocks ever written, in the same order; not to be written meanwhile. */
  blocks(): Iterable<BootBlock>;
}

interface Volume {
  /** Place of its first block among those of all volumes. */
  readonly from: number;
  /** One entry per block; undefined: never written, reads as zeros. */
  readonly blocks: (Uint8Array | undefined)[];
}

interface CopyInWork {
  /** Blocks before this place have been read. */
  at: number;
  /** What was written since the copy began, as it stood then, by place. */
  readonly old: Map<number, Uint8Array | undefined>;
}

export function createBlockCache(
  shapes: readonly VolumeShape[],
  boot: readonly BootBlock[],
): BlockCache {
  const volumes = volumesOf(shapes, boot);
  let copy: CopyInWork | null = null;

  function volumeAt({ volume: id, lba }: BlockAddress): Volume {
    const volume = volumes.get(id);
    if (volume !== undefined && lba >= 0 && lba < volume.blocks.length) return volume;
    throw new GuestFault(`there is no block ${lba} in volume ${id}`);
  }

  /** True: the bytes belong to the copy from now on. */
  function isSaved(place: number, cached: Uint8Array | undefined): boolean {
    if (copy === null || place < copy.at || copy.old.has(place)) return false;
    copy.old.set(place, cached);
    return true;
  }

  return {
    peek: (at) => volumeAt(at).blocks[at.lba],
    read(at, target) {
      const block = volumeAt(at).blocks[at.lba];
      if (block === undefined) target.fill(0);
      else target.set(block);
    },
    write(at, source) {
      const { from, blocks } = volumeAt(at);
      const cached = blocks[at.lba];
      const isNew = isSaved(from + at.lba, cached) || cached === undefined;
      if (isNew) blocks[at.lba] = source.slice();
      else cached.set(source);
    },
    count: (volume) => volumes.get(volume)?.blocks.length ?? 0,
    copy() {
      copy = { at: 0, old: new Map() };
      return readAll(volumes, copy);
    },
    blocks: () => readAll(volumes, { at: 0, old: new Map() }),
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
