/**
 * Reads back and deletes the oldest keys of the probe. An application with little memory can then
 * run for hours.
 */

import type { Clock, Ending, Pace } from "../../rig/connection.ts";
import type { AgedQueue } from "../aged-queue.ts";
import { outcomeOf } from "../history/choice.ts";
import { Bulk, inOrder } from "../pacing/bulk.ts";
import type { Loop, Seat } from "../pacing/loops.ts";

export interface ProbeCleanerOptions {
  readonly seat: Seat;
  readonly pace: Pace;
  /** The probe's keys. Keys that could not be deleted are put back. */
  readonly live: AgedQueue<string>;
  readonly liveMax: number;
}

const CLEAN_EVERY_US = 20_000;
/**
 * Batches are small, because a large one would delay the measured writes. They grow to a quarter of
 * the excess, because the probe adds 10 keys between batches, and many more if the guest is slow.
 */
const BATCH = { min: 32, max: 256, share: 1 / 4 } as const;

/** Factor by which the key limit rises during a measurement. */
const MEASURED_SHARE = 1.5;

/** Deletes in small batches, and only keys that it has read back first. */
export class ProbeCleaner implements Loop {
  readonly #clock: Clock;
  readonly #options: ProbeCleanerOptions;
  /** Connects lazily: an unused connection would add to every reconnect storm. */
  #bulk: Bulk | null = null;
  #nextAt = 0;
  /** The writes that a full guest has refused since the last batch. */
  #refused = 0;
  #isStopped = false;
  #isMeasured = false;

  constructor(clock: Clock, options: ProbeCleanerOptions) {
    this.#clock = clock;
    this.#options = options;
  }

  /** During a measurement, keys are deleted only if the guest's memory would otherwise fill up. */
  measuring(isMeasured: boolean): void {
    const hasBegun = isMeasured && !this.#isMeasured;
    this.#isMeasured = isMeasured;
    if (hasBegun) this.#bulk?.abandon();
  }

  /**
   * Starts a batch if there are too many keys. The probe calls it after each write. Each write that
   * a full guest refuses costs one old key, or the probe's keys would take all of a small guest.
   */
  clean(ending: Ending): void {
    const { live, liveMax, seat, pace } = this.#options;
    if (outcomeOf(ending) === "full") this.#refused += 1;
    const limit = Math.ceil((this.#isMeasured ? MEASURED_SHARE : 1) * liveMax);
    const excess = Math.max(live.size() - limit, Math.min(this.#refused, live.size()));
    const isBusy = this.#bulk?.isDone === false || this.#clock.now() < this.#nextAt;
    if (excess <= 0 || isBusy || this.#isStopped) return;
    this.#refused = 0;
    this.#nextAt = this.#clock.now() + CLEAN_EVERY_US;
    this.#bulk ??= new Bulk(this.#clock, [seat], { ...pace, connections: 1 });
    const size = Math.min(excess, BATCH.max, Math.max(BATCH.min, Math.ceil(excess * BATCH.share)));
    const keys = Array.from({ length: size }, () => live.shift() ?? "");
    const wasMeasured = this.#isMeasured;
    const keepAllBut = (gone: ReadonlySet<string>): void => {
      for (const key of keys) if (!gone.has(key)) live.push(key);
    };
    this.#run("read", keys, (read) => {
      if (this.#isStopped || this.#isMeasured !== wasMeasured) keepAllBut(new Set());
      else this.#run("delete", [...read], keepAllBut);
    });
  }

  stop(): void {
    this.#isStopped = true;
    this.#bulk?.abandon();
  }

  close(): void {
    this.#isStopped = true;
    this.#bulk?.close();
  }

  /** @param done gets the keys whose operation ended `ok` */
  #run(f: "read" | "delete", keys: readonly string[], done: (served: Set<string>) => void): void {
    const served = new Set<string>();
    this.#bulk?.start({
      next: inOrder(keys.map((key) => ({ f, key, value: null, role: "readback" }))),
      isRetried: false,
      served: ({ key }) => served.add(key),
      done: () => done(served),
    });
  }
}
