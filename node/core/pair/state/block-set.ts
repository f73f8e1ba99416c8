/**
 * A sparse set of block addresses, for the dirty map. Neighbouring blocks share a bit mask, because
 * a plain `Set` of a large volume would take 100 MB.
 */

import type { Lba } from "../../units.ts";

/** Half a word, so that a mask stays a small integer. */
const BITS = 16;
const FULL_MASK = (1 << BITS) - 1;

export class BlockSet {
  readonly #masks = new Map<number, number>();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  get isEmpty(): boolean {
    return this.#masks.size === 0;
  }

  has(lba: Lba): boolean {
    return ((this.#masks.get(Math.floor(lba / BITS)) ?? 0) & (1 << (lba % BITS))) !== 0;
  }

  /** Returns whether that changed the set. */
  put(lba: Lba, isMember: boolean): boolean {
    if (this.has(lba) === isMember) return false;
    this.#size += isMember ? 1 : -1;
    const key = Math.floor(lba / BITS);
    const mask = (this.#masks.get(key) ?? 0) ^ (1 << (lba % BITS));
    if (mask === 0) this.#masks.delete(key);
    else this.#masks.set(key, mask);
    return true;
  }

  /** Adds the blocks from `first` up to `end`. Returns whether that changed the set. */
  addRange(first: Lba, end: Lba): boolean {
    const before = this.#size;
    for (let lba = first; lba < end; ) {
      const isNewGroup = lba % BITS === 0 && lba + BITS <= end && !this.#masks.has(lba / BITS);
      if (isNewGroup) {
        this.#masks.set(lba / BITS, FULL_MASK);
        this.#size += BITS;
      } else this.put(lba, true);
      lba += isNewGroup ? BITS : 1;
    }
    return this.#size > before;
  }

  /** The first block of each group of 16 that has a member. */
  groups(): readonly Lba[] {
    return Array.from(this.#masks.keys(), (key) => key * BITS);
  }

  *[Symbol.iterator](): Generator<Lba> {
    for (const [key, mask] of this.#masks) {
      for (let bit = 0; bit < BITS; bit += 1) if ((mask & (1 << bit)) !== 0) yield key * BITS + bit;
    }
  }
}
