/**
 * Delays a resync while the links flap, because each interrupted resync stalls the guest's writes.
 * session/close.ts reports lost sessions, and resync/source.ts starts copying once a session has
 * lasted for `wait`.
 *
 * A peer's restart explains a lost session without a bad link, so that peer is resynced at once. If
 * it then leaves before the wait would have ended, it may be in a crash loop, and waits again.
 */

import type { RandomId } from "../../identity.ts";
import type { Timing } from "../../timing.ts";
import type { Instant, Milliseconds } from "../../units.ts";

/** Resyncs interrupted within this time count as one flapping link. */
const FLAP_WINDOW: Milliseconds = 300_000;
/** This many link losses in a row, each within this time of the last, raise an alert. */
export const FLAP_ALERT = { losses: 3, within: 10_000 } as const;
/** The wait after discarded blocks could not be saved, for example on a full disk. */
const SAVE_RETRY: Milliseconds = 5_000;

export class Rejoin {
  /** After a split brain, the earliest time to save the blocks that this host discards. */
  saveAt: Instant = 0;
  readonly #firstWait: Milliseconds;
  readonly #longestWait: Milliseconds;
  #backOff: Milliseconds;
  #isWaived = false;
  /** The last waiver, and when a session with that process of the peer last ended. */
  #waiver: { readonly at: Instant; leftAt: Instant } | null = null;
  /** A resync was interrupted or a peer left early, so no wait is waived before this. */
  #waryUntil: Instant = Number.NEGATIVE_INFINITY;
  #losses = { count: 0, at: 0, peerStartId: null as RandomId | null };
  #lostAt: Instant = 0;
  #peerStartId: RandomId | null = null;

  constructor(timing: Pick<Timing, "rejoin">, longestWait: Milliseconds) {
    this.#firstWait = Math.min(timing.rejoin, longestWait);
    this.#longestWait = longestWait;
    this.#backOff = this.#firstWait;
  }

  /** How long a session must have been open before copying begins. */
  get wait(): Milliseconds {
    return this.#isWaived ? 0 : this.#backOff;
  }

  /** The session that has just opened is with a restarted peer, which needs a resync. */
  peerRestarted(now: Instant): void {
    const last = this.#waiver;
    if (last !== null && last.leftAt - last.at < this.#firstWait)
      this.#waryUntil = Math.max(this.#waryUntil, last.leftAt + FLAP_WINDOW);
    this.#isWaived = now >= this.#waryUntil;
    this.#waiver = this.#isWaived ? { at: now, leftAt: now } : null;
  }

  sessionClosed(now: Instant): void {
    this.#isWaived = false;
    if (this.#waiver !== null) this.#waiver.leftAt = now;
  }

  /** A session's link failed. Returns true at the moment it counts as flapping. */
  linkLost(peerStartId: RandomId | null, now: Instant): boolean {
    const last = this.#losses;
    const isRepeated = last.peerStartId === peerStartId && now - last.at < FLAP_ALERT.within;
    this.#losses = { count: isRepeated ? last.count + 1 : 1, at: now, peerStartId };
    return this.#losses.count === FLAP_ALERT.losses;
  }

  /** Losing the same peer process again points to the link, and doubles the wait. */
  interrupted(peerStartId: RandomId | null, now: Instant): void {
    const isFlap = this.#peerStartId === peerStartId && now - this.#lostAt < FLAP_WINDOW;
    this.#backOff = isFlap ? Math.min(2 * this.#backOff, this.#longestWait) : this.#firstWait;
    this.#waryUntil = now + FLAP_WINDOW;
    this.#lostAt = now;
    this.#peerStartId = peerStartId;
  }

  saveFailed(now: Instant): void {
    this.saveAt = now + SAVE_RETRY;
  }
}
