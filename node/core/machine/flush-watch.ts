/** What the harness asks of the flushes of a native guest, in order to aim a fault at one. */

export interface FlushPlace {
  /** From 1, since the watch began. */
  readonly number: number;
  /** How many flushes up to this one have stored a further copy of the watch's marker. */
  readonly marked: number;
  /** How many have followed the last of those. 0 for a marked flush. */
  readonly further: number;
}

/** Names the first flush whose place has these fields. */
export interface FlushHold {
  readonly number?: number | undefined;
  readonly marked?: number | undefined;
  readonly further?: number | undefined;
  /** Holds the request of that flush, which then stores nothing. Otherwise holds its reply. */
  readonly isBefore: boolean;
}

export interface FlushWatch {
  /** Text that only one write stores, such as its id. */
  readonly marker?: string | undefined;
  readonly hold?: FlushHold | undefined;
}
