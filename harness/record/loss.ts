/** Acknowledged writes that are gone. */
export interface Loss {
  /** Includes `givenUp`. */
  readonly acknowledged: number;
  /** From the oldest to the last fault before the loss, or to the newest if that is later. */
  readonly oldestMs: number | null;
  /** Those that a resolved split brain or a forced promotion gave up. Absent if there are none. */
  readonly givenUp?: number;
  /** No check confirmed the count, so more may be lost and 0 means nothing. */
  readonly isUnchecked?: true;
}
