/**
 * Bounds the work that the probe leaves with an application. A request that timed out may still be
 * in the application's queue, so it counts until any request is served again. Without a bound, the
 * requests of a long outage would keep the application down after it.
 *
 * An application is congested while some requests time out and others nearly do. A reply is then
 * luck, and no sign of an empty queue. It offsets only the timeouts of a healthy baseline. Timeouts
 * beside quick replies, as with one replica that hangs, are no congestion.
 *
 * The probe asks `admit` in each slot of its timetable, and reports how each admitted request ended.
 */
import type { Micros } from "../../record/types.ts";
import type { Ending } from "../contract.ts";
import { FAILED_SHARE_MAX } from "./steadiness.ts";

/** The probe keeps its rate for this many timeouts, so a short outage is measured in every slot. */
const FULL_RATE_TIMEOUTS = 2;
/** After that, the pause between requests is this share of the outage, which bounds the error. */
const PAUSE_SHARE = 0.05;
/** The probe then uses at most every other slot, so that the application can catch up. */
const THINNED_PERIODS = 2;
/** Timers are not exact, so a slot counts as due half a period early. */
const EARLY_PERIODS = 0.5;
/** A reply that took this share of the timeout is slow. */
const SLOW_SHARE = 0.5;
const TIMEOUTS_PER_REPLY = FAILED_SHARE_MAX / (1 - FAILED_SHARE_MAX);

export class Backlog {
  readonly #timeoutUs: Micros;
  #inFlight = 0;
  /** Requests that timed out, and may still be queued. */
  #abandoned = 0;
  #peak = 0;
  #servedAt: Micros;
  #servedSlowlyAt = Number.NEGATIVE_INFINITY;
  #congestedUntil = Number.NEGATIVE_INFINITY;
  #sentAt = Number.NEGATIVE_INFINITY;

  constructor(timeoutUs: Micros, now: Micros) {
    this.#timeoutUs = timeoutUs;
    this.#servedAt = now;
  }

  /** False if this slot must be held back. */
  admit(now: Micros, periodUs: number): boolean {
    const unanswered = this.#inFlight + this.#abandoned;
    const isFull = unanswered * periodUs >= FULL_RATE_TIMEOUTS * this.#timeoutUs;
    const pauseUs = Math.max(THINNED_PERIODS * periodUs, PAUSE_SHARE * (now - this.#servedAt));
    if (isFull && now - this.#sentAt < pauseUs - EARLY_PERIODS * periodUs) return false;
    this.#sentAt = now;
    this.#inFlight += 1;
    if (this.#abandoned > 0) this.#peak = Math.max(this.#peak, unanswered + 1);
    return true;
  }

  ended(ending: Ending, sentAt: Micros, now: Micros): void {
    this.#inFlight -= 1;
    if (ending.kind === "info" && ending.error === "TIMEOUT") {
      this.#abandoned += 1;
      if (now - this.#servedSlowlyAt < this.#timeoutUs)
        this.#congestedUntil = now + this.#timeoutUs;
    }
    if (ending.kind !== "ok") return;
    if (now - sentAt >= SLOW_SHARE * this.#timeoutUs) this.#servedSlowlyAt = now;
    const isCongested = now < this.#congestedUntil;
    this.#abandoned = isCongested ? Math.max(0, this.#abandoned - TIMEOUTS_PER_REPLY) : 0;
    this.#servedAt = now;
  }

  /** Call it once service is steady: nothing of the backlog is left. */
  clear(): void {
    this.#peak = 0;
  }

  /** The longest that an application which sustained the rate needs to work off the backlog. */
  drainUs(periodUs: number): Micros {
    return Math.round(THINNED_PERIODS * this.#peak * periodUs);
  }
}
