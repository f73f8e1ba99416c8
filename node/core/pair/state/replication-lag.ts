/**
 * Measures how long the peer takes to acknowledge writes and log entries. On each tick,
 * authority/slow-peer.ts passes how far this host has sent and how far the peer has acknowledged.
 * One sample is timed at a time, also across sessions.
 */

import type { Milliseconds } from "../../units.ts";

/** A position in the mirror and in the lockstep log. */
export interface Position {
  readonly write: number;
  readonly entry: number;
}

export class ReplicationLag {
  /** Time since a sample was last acknowledged within the limit. */
  laggingFor: Milliseconds = 0;
  #sample: Position | null = null;
  #age: Milliseconds = 0;

  /** Returns whether the current sample is older than `limit`. */
  tick(elapsed: Milliseconds, sent: Position, acked: Position, limit: Milliseconds): boolean {
    const sample = this.#sample;
    this.#age += elapsed;
    this.laggingFor += elapsed;
    if (sample !== null && (acked.write < sample.write || acked.entry < sample.entry)) {
      return this.#age > limit;
    }
    if (this.#age <= limit) this.laggingFor = 0;
    this.#sample = sent;
    this.#age = 0;
    return false;
  }

  reset(): void {
    this.#sample = null;
    this.#age = 0;
    this.laggingFor = 0;
  }
}
