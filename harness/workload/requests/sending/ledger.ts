/**
 * Counts the writes that Faultline sends besides the load, as in the proof and the read-back. They
 * move a total like any other. The history has the writes of the load.
 */
import type { WriteCounts } from "../../../record/totals.ts";

type State = keyof WriteCounts;

const ORDER: readonly State[] = ["cut", "open", "acknowledged"];

export class Ledger {
  readonly #states = new Map<number, State>();
  readonly #ofLoad = new Set<number>();
  readonly #isKept: boolean;

  /** @param isKept false for a file without totals, whose load may run for days */
  constructor(isKept: boolean) {
    this.#isKept = isKept;
  }

  /** A write never goes back to an earlier state. */
  note(id: number, state: State): void {
    if (!this.#isKept || this.#ofLoad.has(id)) return;
    const before = this.#states.get(id) ?? state;
    if (ORDER.indexOf(state) >= ORDER.indexOf(before)) this.#states.set(id, state);
  }

  leaveToHistory(id: number): void {
    if (this.#isKept) this.#ofLoad.add(id);
  }

  /** Since the application began. */
  get counts(): WriteCounts {
    const counts = { acknowledged: 0, open: 0, cut: 0 };
    for (const state of this.#states.values()) counts[state] += 1;
    return counts;
  }
}
