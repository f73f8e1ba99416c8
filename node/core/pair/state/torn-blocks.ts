/**
 * Blocks that failed their checksum at start in an extent with its intent bit set. Each is a torn
 * write or corruption, and only the peer's copy can show which. See resync/torn.ts.
 */

import type { DiskOp, ReadBlock } from "../../disk/ops.ts";
import type { VolumeId } from "../../identity.ts";
import type { Instant, Lba } from "../../units.ts";
import { type BlockKey, blockKey } from "./keys.ts";

export class TornBlocks {
  /** The handshake found no better copy, so this host may go standalone. */
  isBestCopy = false;
  /** An in-sync peer was asked for every block. */
  wasFetched = false;
  /** The last stop was clean or other blocks were erased, so these are never sealed. */
  isCorrupt = false;
  /** A standalone host waits for its peer until then. */
  waitUntil: Instant = Number.NEGATIVE_INFINITY;
  /** The blocks requested from the peer in one session that still await a reply. */
  fetch: { readonly session: string; readonly pending: Set<BlockKey> } | null = null;
  readonly #blocks = new Map<BlockKey, ReadBlock>();

  get count(): number {
    return this.#blocks.size;
  }

  list(): readonly ReadBlock[] {
    return [...this.#blocks.values()];
  }

  has(volume: VolumeId, lba: Lba): boolean {
    return this.#blocks.has(blockKey(volume, lba));
  }

  add(block: ReadBlock): void {
    this.#blocks.set(blockKey(block.volume, block.lba), block);
  }

  overwrite({ volume, lba }: DiskOp & { op: "block" }): void {
    this.#blocks.delete(blockKey(volume, lba));
  }
}
