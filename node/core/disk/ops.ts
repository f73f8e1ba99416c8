/**
 * The host core's disk operations, independent of the format. store.ts turns them into sector
 * writes.
 */
import type { RandomId, VolumeId } from "../identity.ts";
import type { Lba } from "../units.ts";
import type { Page } from "./page.ts";

/**
 * One change to the disk. Changes apply in order to the volatile cache, and are durable only once
 * the commit's flush completes. A block's `data` must not be modified afterwards.
 */
export type DiskOp =
  | { readonly op: "page"; readonly page: Page }
  | { readonly op: "applied"; readonly boot: RandomId; readonly number: number }
  | {
      readonly op: "intents" | "dirty";
      readonly volume: VolumeId;
      /** Extents for the intent log, blocks for the dirty map. */
      readonly set: readonly number[];
      readonly clear: readonly number[];
    }
  | ({ readonly op: "block" } & ReadBlock);

/** What a host finds on its disk at start. */
export interface DiskContents {
  /** Null: both page slots are unreadable; the host quarantines itself (T7). */
  readonly page: Page | null;
  readonly applied: { readonly boot: RandomId; readonly number: number } | null;
  /** Set bits per volume; an unreadable bitmap sector counts as all set. */
  readonly intents: ReadonlyMap<VolumeId, ReadonlySet<number>>;
  readonly dirty: ReadonlyMap<VolumeId, ReadonlySet<Lba>>;
  /**
   * CRC-32 of each block's actual bytes, by address, so a corrupt block shows as differing from the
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
}

/** A block as it is on the disk. */
export interface ReadBlock {
  readonly volume: VolumeId;
  readonly lba: Lba;
  readonly data: Uint8Array;
  /** CRC-32 of `data`. */
  readonly sum: number;
}
