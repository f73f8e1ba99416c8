import type { Instant } from "../units.ts";
import type { LagReport } from "./contract/messages.ts";

/** A point in the guest's writes that was sent as a commit. */
export interface Cut {
  firstWriteAfter: Instant | null;
}

/** Tracks the oldest write that the replica has not confirmed, across sessions. */
export class LagMeter {
  #oldest: Instant | null;
  #lastCut: Cut | null = null;
  #worst = 0;
  #isKnown = false;

  constructor(now: Instant) {
    this.#oldest = now;
  }

  wrote(now: Instant): void {
    this.#oldest ??= now;
    if (this.#lastCut !== null) this.#lastCut.firstWriteAfter ??= now;
  }

  cut(): Cut {
    if (this.#lastCut?.firstWriteAfter !== null) this.#lastCut = { firstWriteAfter: null };
    return this.#lastCut;
  }

  confirm(cut: Cut, now: Instant): void {
    this.#worst = Math.max(this.#worst, now - (this.#oldest ?? now));
    this.#oldest = cut.firstWriteAfter;
    this.#isKnown = true;
  }

  report(now: Instant): LagReport {
    const lagMs = Math.ceil(now - (this.#oldest ?? now));
    const worstMs = Math.max(lagMs, Math.ceil(this.#worst));
    this.#worst = 0;
    return { lagMs, worstMs, isKnown: this.#isKnown, clockMs: Math.floor(now) };
  }
}
