/**
 * The state of the handshake that opens a session: when the next attempt is due, which link it
 * uses, and how long replies take. The host with the lower name sends the first `hello`.
 * handshake/hello.ts drives the exchange, and reports each step to this class. Rule numbers refer
 * to docs/internals/protocol.
 */

import type { RandomId } from "../../identity.ts";
import { Stopwatch } from "../../stopwatch.ts";
import type { Instant, Milliseconds } from "../../units.ts";
import type { PathId, ReportedState } from "../contract/frames.ts";
import type { OpeningSession } from "./session.ts";

export interface PendingHello {
  readonly path: PathId;
  readonly conn: number;
  readonly nonce: RandomId;
  readonly view: ReportedState;
}

/** Milliseconds between two moves to a faster link. The wait doubles from `first` up to `max`. */
const MOVE_BACK_OFF = { first: 2_000, max: 60_000 } as const;

export class Handshake {
  /**
   * When this attempt to connect began: at start, at the end of a session or when a link came up.
   */
  since: Instant = 0;
  /** No hello is sent or answered before this. */
  dueAt: Instant = 0;
  /** The peer's hello, not yet answered. */
  pending: PendingHello | null = null;
  /** No hello has been exchanged on the current links, so the peer's silence proves nothing. */
  isRequired = false;
  /** CompletedHandshake that timed out. Each retry takes the next replication link. */
  timeouts = 0;
  /**
   * The replication link that the session moved to because it is faster (rule P33). It is used
   * until a hello times out.
   */
  preferredPath: PathId | null = null;
  /** Runs while the session's replication link is slower than another. */
  readonly slowPath = new Stopwatch();
  /** The round trip of the last completed exchange, even one that had timed out. */
  roundTrip: Milliseconds = 0;
  /** Why the last session was refused. The same refusal raises one alert. */
  refusedFor: string | null = null;
  /** The last session showed that the peer cannot serve either, so a boot may be forced. */
  needsOperator = false;
  #lastMove: { readonly at: Instant; readonly backOff: Milliseconds } | null = null;
  #abandoned: { readonly id: RandomId; readonly since: Instant } | null = null;
  #unconfirmed: { readonly since: Instant; readonly last: Instant } | null = null;

  begin(now: Instant): void {
    this.since = now;
  }

  schedule(at: Instant): void {
    this.dueAt = at;
  }

  require(): void {
    this.isRequired = true;
  }

  /** A link that keeps reconnecting beside a stable one does not restart the attempt. */
  linkUp(now: Instant, isOnlyLink: boolean): void {
    this.dueAt = now;
    if (isOnlyLink || !this.isRequired) this.since = now;
    this.isRequired = true;
  }

  sent(retryAt: Instant): void {
    this.dueAt = retryAt;
    this.isRequired = false;
  }

  received(hello: PendingHello): void {
    this.pending = hello;
    this.isRequired = false;
  }

  dropPending(): void {
    this.pending = null;
  }

  prefer(path: PathId): void {
    this.preferredPath = path;
  }

  /** Returns false during the back-off: if the load saturates both links, each looks the slower. */
  leavePath(to: PathId, now: Instant): boolean {
    const last = this.#lastMove;
    if (last !== null && now - last.at < last.backOff) return false;
    const isRepeated = last !== null && now - last.at < 2 * MOVE_BACK_OFF.max;
    const backOff = isRepeated
      ? Math.min(2 * last.backOff, MOVE_BACK_OFF.max)
      : MOVE_BACK_OFF.first;
    this.#lastMove = { at: now, backOff };
    this.prefer(to);
    return true;
  }

  /** Records that this host replied to a hello. True once none has been confirmed for `limit`. */
  replying(now: Instant, limit: Milliseconds): boolean {
    const before = this.#unconfirmed;
    const since = before !== null && now - before.last <= limit ? before.since : now;
    const isLost = now - since >= limit;
    this.#unconfirmed = isLost ? null : { since, last: now };
    return isLost;
  }

  completed(roundTrip: Milliseconds): void {
    this.roundTrip = roundTrip;
    this.isRequired = false;
    this.#unconfirmed = null;
  }

  /** Lowers the estimate to a more recent measurement. A late reply raises it again. */
  capRoundTrip(measured: Milliseconds | null): void {
    this.roundTrip = Math.min(this.roundTrip, measured ?? this.roundTrip);
  }

  abandon(attempt: OpeningSession): void {
    const id = attempt.kind === "answered" ? attempt.id : attempt.nonce;
    this.#abandoned = { id, since: attempt.since };
  }

  timedOut(attempt: OpeningSession): void {
    this.timeouts += 1;
    this.preferredPath = null;
    this.abandon(attempt);
  }

  /** Returns whether `id` names the attempt abandoned last. If so, it measures the round trip. */
  answeredLate(id: RandomId | null, now: Instant): boolean {
    if (this.#abandoned?.id !== id) return false;
    this.roundTrip = now - this.#abandoned.since;
    this.#abandoned = null;
    this.#unconfirmed = null;
    return true;
  }

  concluded(isRefused: boolean, needsOperator: boolean): void {
    if (!isRefused) this.refusedFor = null;
    this.needsOperator = needsOperator;
  }

  refused(why: string): void {
    this.refusedFor = why;
  }

  /** A lost peer may come back able to serve. */
  peerLost(): void {
    this.needsOperator = false;
  }
}
