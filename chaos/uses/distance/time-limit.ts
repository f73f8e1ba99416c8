/**
 * Divides `--time-limit` among the points (the measured distances) of a sweep. Deadlines are
 * `Date.now()` values.
 */

/** Time reserved to stop the last cluster and write the reports; at most a tenth of the limit. */
const REPORTING_MS = 4_000;
/** The longest that a point added by the search is expected to take, since it takes few samples. */
const OPTIONAL_POINT_MAX_MS = 45_000;

export class TimeLimit {
  #endsAt: number;
  #quickestPointMs = Infinity;

  /** @param limitMs from now; Infinity for none */
  constructor(limitMs: number) {
    this.#endsAt = Date.now() + limitMs - Math.min(REPORTING_MS, limitMs / 10);
  }

  /**
   * The deadline for work that may use this share of the remaining time. Undefined without a limit.
   */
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
