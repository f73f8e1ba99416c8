/**
 * Detects that the two machines (each host's instance of the VM) in lockstep have diverged.
 *
 * Each machine reports a running checksum of its execution (a chain) and checksums of memory pages,
 * by log entry. The active host passes its own and the standby's to `add`, in any order. A checksum
 * waits here until its counterpart arrives.
 */

import type { ChainSum, PageSum } from "../../machine/entry.ts";

/** Checksums awaiting comparison. This exceeds the standby's maximum lag. */
const KEPT_MAX = 8_192;
/** Keys per entry: one for the chain and one for each of up to 1,024 memory pages. */
const KEYS_PER_ENTRY = 2_048;

export interface MachineSums {
  readonly chains: readonly ChainSum[];
  readonly pages: readonly PageSum[];
}

export class Comparison {
  /** Both machines' results match up to this entry. */
  compared = 0;
  /** Where the machines diverged. Comparison stops there. */
  differsAt: string | null = null;
  /** The entry at which the standby's guest trapped. */
  trappedAt: number | null = null;
  /** Checksums that wait for the other machine's. */
  readonly #waiting = { own: new Map<number, number>(), peer: new Map<number, number>() };

  /** Returns where the machines differ, such as "after entry 7", or null. */
  add(whose: "own" | "peer", { chains, pages }: MachineSums): string | null {
    if (this.differsAt !== null) return null;
    const { own, peer } = this.#waiting;
    const reporter = whose === "own" ? own : peer;
    const counterpart = whose === "own" ? peer : own;
    const keyed = [
      ...chains.map(({ i, sum }) => [i * KEYS_PER_ENTRY, sum] as const),
      ...pages.map(({ i, page, sum }) => [i * KEYS_PER_ENTRY + 1 + page, sum] as const),
    ];
    let { compared } = this;
    for (const [key, sum] of keyed) {
      const other = counterpart.get(key);
      if (other === undefined) {
        reporter.set(key, sum);
        continue;
      }
      counterpart.delete(key);
      if (other !== sum) return describeKey(key);
      if (key % KEYS_PER_ENTRY === 0) compared = Math.max(compared, key / KEYS_PER_ENTRY);
    }
    // Advance only now: a page can differ even when the entry's chain matches.
    this.compared = compared;
    trim(own);
    trim(peer);
    return null;
  }

  startAfter(entry: number): void {
    this.compared = entry;
  }

  diverged(where: string): void {
    this.differsAt = where;
  }

  standbyTrapped(entry: number): void {
    this.trappedAt = entry;
  }
}

/** Batches end at different entries on each host, so some checksums never find a partner. */
function trim(waiting: Map<number, number>): void {
  for (const key of waiting.keys()) {
    if (waiting.size <= KEPT_MAX) break;
    waiting.delete(key);
  }
}

function describeKey(key: number): string {
  const page = (key % KEYS_PER_ENTRY) - 1;
  return `after entry ${Math.floor(key / KEYS_PER_ENTRY)}${page < 0 ? "" : `, page ${page}`}`;
}
