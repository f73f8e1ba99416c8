/**
 * Tracks the calls in flight to this host's disk, and how promptly it completes them.
 *
 * Each commit or read has a token and a continuation, which host/durable.ts runs when the call
 * completes. health/failed-disk.ts reads the timings to decide when the disk is slow, stalled or
 * fit for use again. Durations here grow only with on-time ticks, so a paused host does not blame
 * its disk.
 */

import type { Page } from "../../disk/page.ts";
import type { RandomId, VolumeId } from "../../identity.ts";
import type { Instant, Milliseconds } from "../../units.ts";
import type { CopiedBlockSum } from "../contract/frames.ts";

/** The action to run once blocks have been read or saved. */
export type ReadContinuation =
  | { readonly kind: "copy"; readonly session: RandomId; readonly volume: VolumeId }
  | { readonly kind: "fetch"; readonly session: RandomId; readonly volume: VolumeId }
  | { readonly kind: "save"; readonly session: RandomId; readonly count: number };

/** The action to run once a commit is durable. */
export type Continuation =
  | { readonly kind: "started" }
  | { readonly kind: "page"; readonly page: Page; readonly after: AfterPage }
  | { readonly kind: "round" }
  | { readonly kind: "clear" }
  /** The dirty bits of mirrored writes whose session died. */
  | { readonly kind: "marked"; readonly upTo: number }
  | { readonly kind: "merged"; readonly session: RandomId }
  | {
      readonly kind: "copied";
      readonly session: RandomId;
      readonly volume: VolumeId;
      readonly blocks: readonly CopiedBlockSum[];
    }
  | { readonly kind: "mapped"; readonly session: RandomId };

/**
 * The action to run once the host's metadata (its page) is durable. host/durable.ts explains the
 * kinds. `say-paired` sends the frame `paired`, and so on.
 */
export type AfterPage =
  | { readonly kind: "nothing" }
  /** The same page goes to the other slot, and then this follows. */
  | { readonly kind: "again"; readonly why: AfterPage["kind"] }
  | { readonly kind: "sole"; readonly why: string }
  | { readonly kind: "quarantined" }
  /** An operator's choice is durable, and the hosts reconnect. */
  | { readonly kind: "chosen" }
  /** The operator's choice of this copy is durable. */
  | { readonly kind: "kept" }
  | { readonly kind: "say-paired"; readonly session: RandomId }
  | { readonly kind: "elected"; readonly session: RandomId | null }
  | { readonly kind: "say-ceded"; readonly session: RandomId; readonly from: RandomId | null }
  | { readonly kind: "say-armed"; readonly session: RandomId | null }
  | { readonly kind: "boot" }
  | { readonly kind: "stepped-down"; readonly session: RandomId }
  | { readonly kind: "inconsistent"; readonly session: RandomId }
  | { readonly kind: "discarded" };

/** A slow disk is worth giving up only for one that is this many times as fast. */
const SPEED_UP_MIN = 2;

export class DiskHealth {
  /** Why the disk is out of service. */
  failure: string | null = null;
  /** Why the last validation read failed. */
  readError: string | null = null;
  readonly probation: Readonly<Probation> = new Probation();
  readonly commits = new Map<number, Continuation>();
  readonly reads = new Map<number, ReadContinuation>();
  /** When a commit last completed. */
  answeredAt: Instant = 0;
  /** Time for which commits have been waiting and none has completed. */
  silentFor: Milliseconds = 0;
  /** Time since the peer's disk was last about as slow as this one, or slower. */
  outpacedFor: Milliseconds = Number.POSITIVE_INFINITY;
  /** The token of the latest commit. */
  lastCommit = 0;
  #lastSlowFlush: Milliseconds = 0;
  /** The latest flush, unless this disk is `SPEED_UP_MIN` times as fast as any slow one. */
  #nearlySlowFlush: Milliseconds = 0;
  #graceUsed: Milliseconds = 0;
  #token = 0;
  readonly #slowMs: Milliseconds;
  /** Time spent in slow flushes, less the time spent in fast ones. */
  #slowFor: Milliseconds = 0;
  #unreadableFor: Milliseconds = 0;
  /** One commit at a time is timed from its submission. A fast one clears `slowFor`. */
  #timed: { readonly token: number; readonly at: Instant } | null = null;

  constructor(slowMs: Milliseconds) {
    this.#slowMs = slowMs;
  }

  get isGood(): boolean {
    return this.failure === null;
  }

  /** For how long flushes have been slow or stalled. */
  get lateFor(): Milliseconds {
    return this.#slowFor + (this.silentFor >= this.#slowMs ? this.silentFor : 0);
  }

  /** How long a flush takes. 0 while any slow disk would be worth giving up for this one. */
  get flushMs(): Milliseconds {
    if (this.lateFor === 0) return Math.round(this.#nearlySlowFlush);
    return Math.round(Math.max(this.#slowFor > 0 ? this.#lastSlowFlush : 0, this.silentFor));
  }

  /** For how long the disk has been slow, stalled or unreadable. */
  get unfitFor(): Milliseconds {
    return Math.max(this.lateFor, this.#unreadableFor);
  }

  readBack(error: string | null): void {
    this.readError = error;
  }

  nextToken(): number {
    this.#token += 1;
    return this.#token;
  }

  submitted(token: number, continuation: Continuation, now: Instant): void {
    this.#timed ??= { token, at: now };
    this.lastCommit = token;
    if (this.commits.size === 0) this.silentFor = 0;
    this.commits.set(token, continuation);
  }

  completed(token: number, now: Instant): void {
    this.commits.delete(token);
    if (this.silentFor >= this.#slowMs) this.#lastSlowFlush = this.silentFor;
    if (SPEED_UP_MIN * this.silentFor >= this.#slowMs) this.#nearlySlowFlush = this.silentFor;
    this.#slowFor =
      this.silentFor >= this.#slowMs ? this.lateFor : Math.max(0, this.#slowFor - this.silentFor);
    if (this.#timed?.token === token) {
      const tookMs = now - this.#timed.at;
      if (tookMs < this.#slowMs) this.#slowFor = 0;
      if (SPEED_UP_MIN * tookMs < this.#slowMs) this.#nearlySlowFlush = 0;
      this.#timed = null;
    }
    this.silentFor = 0;
    this.answeredAt = now;
  }

  tick(elapsed: Milliseconds, peerFlushMs: Milliseconds): void {
    this.silentFor = this.commits.size === 0 ? 0 : this.silentFor + elapsed;
    this.#unreadableFor = this.readError === null ? 0 : this.#unreadableFor + elapsed;
    this.outpacedFor = this.flushMs < SPEED_UP_MIN * peerFlushMs ? 0 : this.outpacedFor + elapsed;
  }

  /** Restarts the grace period: the disk is working, or the peer could not take over. */
  resetGrace(): void {
    this.#graceUsed = 0;
  }

  /** The disk is unfit and the peer could take over. Returns true after `grace` of that. */
  countGrace(elapsed: Milliseconds, grace: Milliseconds): boolean {
    const isOver = this.#graceUsed >= grace;
    this.#graceUsed += elapsed;
    return isOver;
  }

  fail(why: string, now: Instant): void {
    this.failure = why;
    this.readError = null;
    this.commits.clear();
    this.#slowFor = 0;
    this.#nearlySlowFlush = 0;
    this.#timed = null;
    this.probation.begin(now);
  }

  reloaded(): void {
    this.failure = null;
    this.reads.clear();
    this.#graceUsed = 0;
  }
}

/** How many probes in a row a failed disk must pass. */
const PROBES_MIN = 3;
const PROBES_MAX = 24;
/** A disk that fails again within this time must pass twice as many probes. */
const RELAPSE_WINDOW: Milliseconds = 30_000;

/** The probes that a failed disk must pass before it is used again. */
export class Probation {
  /** When the probe or reload in flight began. */
  busySince: Instant | null = null;
  /** Since when the disk has been fit for use. */
  passedAt: Instant | null = null;
  #passed = 0;
  #required = PROBES_MIN;
  #reloadedAt: Instant = Number.NEGATIVE_INFINITY;

  begin(now: Instant): void {
    const isRelapse = now - this.#reloadedAt < RELAPSE_WINDOW;
    this.#required = isRelapse ? Math.min(2 * this.#required, PROBES_MAX) : PROBES_MIN;
    this.probed(false, now);
  }

  probing(now: Instant): void {
    this.busySince = now;
  }

  probed(isGood: boolean, now: Instant): void {
    this.busySince = null;
    this.#passed = isGood ? this.#passed + 1 : 0;
    this.passedAt = this.#passed >= this.#required ? (this.passedAt ?? now) : null;
  }

  reloading(now: Instant): void {
    this.busySince = now;
    this.#reloadedAt = now;
  }
}
