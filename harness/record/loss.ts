/** Acknowledged writes that are gone. */
export interface Loss {
  /** Includes `givenUp`. */
  readonly acknowledged: number;
  /** The longest time from one of them to the first fault after it, or to the end of its losses. */
  readonly oldestMs: number | null;
  /** Those that a resolved split brain or a forced promotion gave up. Absent if there are none. */
  readonly givenUp?: number;
  /** No check confirmed the count, so more may be lost and 0 means nothing. */
  readonly isUnchecked?: true;
}
