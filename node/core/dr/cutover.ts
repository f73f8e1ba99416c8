/**
 * Decides when the source of a planned move stops its guest (rule DR11). Like the pre-copy of a
 * live migration, it works in rounds: a round ends when the replica has confirmed every write from
 * before its start. The last round runs without the guest, and is the move's downtime.
 */
import type { Instant, Milliseconds } from "../units.ts";

/** The guest keeps serving while the last round would exceed the round trip by more than this. */
const PAUSE_MAX: Milliseconds = 1_000;

/** What the replica has not confirmed. */
export interface Backlog {
  readonly blocks: number;
  /** When its oldest write was made. Null: it holds no write. */
  readonly since: Instant | null;
}

export class Cutover {
  readonly #rttMs: Milliseconds;
  #round: { readonly startedAt: Instant; readonly blocks: number } | null = null;

  constructor(rttMs: Milliseconds) {
    this.#rttMs = rttMs;
  }

  /** Call it at every step. True once the backlog is small and another round would not shrink it. */
  isDue({ blocks, since }: Backlog, now: Instant): boolean {
    if (blocks === 0) return true;
    const round = this.#round;
    if (since === null || (round !== null && since <= round.startedAt)) return false;
    this.#round = { startedAt: now, blocks };
    if (round === null || blocks < round.blocks) return false;
    const expectedPause = ((now - round.startedAt) * blocks) / round.blocks;
    return expectedPause <= this.#rttMs + PAUSE_MAX;
  }
}
