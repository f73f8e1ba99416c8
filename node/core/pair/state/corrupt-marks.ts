/**
 * The pending changes to the marks that record corrupt blocks on the disk. A mark keeps a later
 * start from taking the block for a torn write (rule P48 in docs/internals/protocol/storage.md).
 *
 * A mark is cleared only after the write that replaces its block is durable. Otherwise a crash
 * could leave the corrupt data under a new, unmarked checksum.
 */

import type { DiskOp } from "../../disk/ops.ts";
import type { VolumeId } from "../../identity.ts";
import type { Lba } from "../../units.ts";
import { type BlockKey, entryOf, lbaOfKey, volumeOfKey } from "./keys.ts";

export class CorruptMarks {
  readonly #toSet = new Set<BlockKey>();
  /** The token of the commit that replaces each block. */
  readonly #toClear = new Map<BlockKey, number>();

  get isPending(): boolean {
    return this.#toSet.size > 0 || this.#toClear.size > 0;
  }

  found(key: BlockKey): void {
    this.#toClear.delete(key);
    this.#toSet.add(key);
  }

  replaced(key: BlockKey, token: number): void {
    this.#toClear.set(key, token);
  }

  /** Returns the changes that are due, for the caller to commit. */
  take(commitsInFlight: ReadonlyMap<number, unknown>): readonly DiskOp[] {
    const changes = new Map<VolumeId, { readonly set: Lba[]; readonly clear: Lba[] }>();
    const changeOf = (key: BlockKey) =>
      entryOf(changes, volumeOfKey(key), () => ({ set: [], clear: [] }));
    for (const [key, token] of this.#toClear) {
      if (commitsInFlight.has(token)) continue;
      this.#toClear.delete(key);
      this.#toSet.delete(key);
      changeOf(key).clear.push(lbaOfKey(key));
    }
    for (const key of this.#toSet) changeOf(key).set.push(lbaOfKey(key));
    this.#toSet.clear();
    return [...changes].map(([volume, change]) => ({ op: "corrupt", volume, ...change }));
  }
}
