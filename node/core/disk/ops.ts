/**
 * What a host writes to its disk and finds there at start, independent of the byte format. The host
 * submits a list of `DiskOp`s as one commit. store.ts turns them into sector writes, and loads
 * `DiskContents`.
 */
import type { RandomId, VolumeId } from "../identity.ts";
import type { Lba } from "../units.ts";
import type { Page } from "./page.ts";

/**
 * One change to the disk. Changes apply in order to the volatile cache, and are durable only once
 * the commit's flush completes. A block's `data` must not be modified afterwards.
 */
export type DiskOp =
  /** Replaces the metadata page, which holds the host's protocol state. */
  | { readonly op: "page"; readonly page: Page }
  /** Records that the guest writes of this boot of the VM are durable here up to `number`. */
  | { readonly op: "applied"; readonly boot: RandomId; readonly number: number }
  /** Changes bits of the write-intent log or the dirty map. */
  | {
      readonly op: "intents" | "dirty";
      readonly volume: VolumeId;
      /** Extents for the intent log, blocks for the dirty map. */
      readonly set: readonly number[];
      readonly clear: readonly number[];
    }
  /** Sets the dirty map's bits for every block of these extents. */
  | { readonly op: "dirty-extents"; readonly volume: VolumeId; readonly extents: readonly number[] }
  /** Marks blocks as known to be corrupt, or removes that mark. A write leaves it in place. */
  | {
      readonly op: "corrupt";
      readonly volume: VolumeId;
      readonly set: readonly Lba[];
      readonly clear: readonly Lba[];
    }
  | ({ readonly op: "block" } & ReadBlock);

/** What a host finds on its disk at start. */
export interface DiskContents {
  /** Null if both page slots are unreadable. The host then needs a full resync. */
  readonly page: Page | null;
  readonly applied: { readonly boot: RandomId; readonly number: number } | null;
  /** Set bits per volume; an unreadable bitmap sector counts as all set. */
  readonly intents: ReadonlyMap<VolumeId, ReadonlySet<number>>;
  readonly dirty: ReadonlyMap<VolumeId, ReadonlySet<Lba>>;
  /**
   * The checksum of each block's actual bytes, by address, so that a corrupt block differs from the
   * peer's. The caller may keep and modify the arrays.
   */
  readonly sums: ReadonlyMap<VolumeId, Uint32Array>;
  /**
   * Blocks that fail their checksum where a power failure may have torn a write: in extents whose
   * intent bit is set, and anywhere in a resync target.
   */
  readonly torn: readonly CorruptBlock[];
  /** The last stop interrupted no write, so the blocks in `torn` are corrupt. */
  readonly isClean?: boolean;
  /** All other blocks that fail their checksum, through bit rot or a misdirected write. */
  readonly corrupt: readonly CorruptBlock[];
  /**
   * Checksum entries that were durable and are now empty, as after a truncation. Their blocks read
   * as valid zeros, and their addresses are unknown.
   */
  readonly lostEntries: number;
}

export interface CorruptBlock {
  readonly volume: VolumeId;
  readonly lba: Lba;
  /** The stored checksum, or null if the table entry is corrupt. */
  readonly sum: number | null;
  /** The block's actual contents. */
  readonly data: Uint8Array;
  /** It was found corrupt before, or lies beyond the end of a truncated file. */
  readonly isMarked?: boolean;
}

/** A block as it is on the disk. */
export interface ReadBlock {
  readonly volume: VolumeId;
  readonly lba: Lba;
  readonly data: Uint8Array;
  /** The checksum of `data`. */
  readonly sum: number;
}
