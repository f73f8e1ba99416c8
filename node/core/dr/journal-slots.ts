/**
 * The journal slot of each block that has reached a replica since its last commit. A catch-up can
 * stage the whole volume, so neighbouring blocks share a typed array: 1 MB for each GB.
 */
import type { Lba } from "../units.ts";

const GROUP_BLOCKS = 1_024;
const NO_SLOT = -1;

export class JournalSlots {
  readonly #groups = new Map<number, Int32Array>();
  #count = 0;

  get count(): number {
    return this.#count;
  }

  /** A block that is sent again before the commit reuses its slot, so the journal cannot fill. */
  slotFor(lba: Lba): number {
    const key = Math.floor(lba / GROUP_BLOCKS);
    const slots = this.#groups.get(key) ?? new Int32Array(GROUP_BLOCKS).fill(NO_SLOT);
    const known = slots[lba % GROUP_BLOCKS] ?? NO_SLOT;
    if (known !== NO_SLOT) return known;
    const slot = this.#count;
    slots[lba % GROUP_BLOCKS] = slot;
    this.#groups.set(key, slots);
    this.#count += 1;
    return slot;
  }
}
