/** The events of a fault that is aimed at a guest's flush (chaos/run/steps/aim). */

type None = Readonly<Record<never, never>>;

export interface AimEvents {
  /** The host begins to count the guest's flushes. */
  "flush-watch": None;
  /** While the harness watches: a flush is durable. `marked` counts those with the write's id. */
  "guest-flush": { number: number; marked: number; further: number };
  /** The guest's disk stalls. The blocks are those of the last durable flush, and marked one. */
  "flush-held": { blocks: readonly number[]; markedBlocks: readonly number[]; wallMs: number };
  "flush-hold-expired": None;
  /**
   * This time says nothing about the service. With `isHold` the probe ran, and a flush was held.
   * Otherwise it stopped sending at `stoppedAtUs`, and its last write had ended at `fromAtUs`.
   */
  "aim-pause": { fromAtUs: number; toAtUs: number; isHold: boolean; stoppedAtUs?: number };
  /**
   * The fault of that instant came after this flush, counted from 1. A write takes `flushes`.
   * `isAlone`: one write was in flight. Otherwise the count began at a random instant under load.
   */
  aimed: {
    atInjectUs: number;
    flush: number;
    flushes: number;
    isAlone: boolean;
    /** What that one write stores, such as its id. */
    value?: string;
    blocks: readonly number[];
    /** The host's time of day at the hold. */
    wallMs: number;
  };
  /** The host had released the flush before this fault, which was neither aimed nor random. */
  "aim-missed": { atInjectUs: number };
  /** The files that own those blocks. */
  "aimed-files": { atInjectUs: number; files: readonly string[] };
}
