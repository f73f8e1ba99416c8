/** Divides `--time-limit` among the points of a sweep. Times of day are in milliseconds. */

/** For stopping the last cluster and drawing the reports, or a tenth of a short limit. */
const REPORTING_MS = 4_000;
/** An optional point takes few samples, so it is quicker than one that took many. */
const OPTIONAL_POINT_MAX_MS = 45_000;

export class TimeLimit {
  #endsAt: number;
  #quickestPointMs = Infinity;

  /** @param limitMs from now; Infinity for none */
  constructor(limitMs: number) {
    this.#endsAt = Date.now() + limitMs - Math.min(REPORTING_MS, limitMs / 10);
  }

  /** When this share of the time that is left will be over. Undefined without a limit. */
  endOf(share: number): number | undefined {
    const now = Date.now();
    return Number.isFinite(this.#endsAt) ? now + share * (this.#endsAt - now) : undefined;
  }

  /** Moves the end by this time, and returns it. */
  extend(ms: number): number {
    this.#endsAt += ms;
    return ms;
  }

  /** Whether an optional point is likely to end in time. */
  hasTimeForPoint(): boolean {
    return Date.now() + Math.min(this.#quickestPointMs, OPTIONAL_POINT_MAX_MS) < this.#endsAt;
  }

  async timed<Result>(measure: () => Promise<Result>): Promise<Result> {
    const began = Date.now();
    const result = await measure();
    this.#quickestPointMs = Math.min(this.#quickestPointMs, Date.now() - began);
    return result;
  }
}
