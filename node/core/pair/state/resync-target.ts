/** Progress of a resync on its target. */

import type { VolumeId } from "../../identity.ts";
import type { Instant } from "../../units.ts";
import { COPIED_MAX, type CopiedBlockSum, type ExtentList } from "../contract/frames.ts";
import { entryOf } from "./keys.ts";
import { Pacer } from "./pacer.ts";

/** Neighbouring extents whose checksums share a frame. */
interface ExtentRun {
  readonly volume: VolumeId;
  readonly first: number;
  count: number;
}

/** 512 checksums, which the source compares within a millisecond. */
const EXTENTS_PER_SUMS = 8;
/**
 * Approximate size of a full `sums` frame. Acknowledgements of writes queue behind these frames.
 */
const SUMS_BYTES = 6_000;
const SUMS_WINDOW_MAX = 1024 * 1024;
/** Acknowledge at this many blocks, to keep the source's window open. */
const COPIED_AT_ONCE = COPIED_MAX / 2;

export class ResyncTarget {
  readonly side = "target";
  /**
   * `stopping`: writes of an older session are in flight. `stepping-down`: the page that gives up
   * this host's right is in flight. `unmerged`: the source merges the maps. `merging`: the page
   * `inconsistent` is in flight.
   */
  phase: "stopping" | "stepping-down" | "unmerged" | "merging" | "receiving" = "stopping";
  readonly #unsent: ExtentRun[] = [];
  /** When each unacknowledged `sums` frame was sent. */
  readonly #sumsSentAt: Instant[] = [];
  readonly #pacer = new Pacer();
  /** Durable here, and not yet acknowledged. */
  readonly #copied = new Map<VolumeId, CopiedBlockSum[]>();

  stepDown(): void {
    this.phase = "stepping-down";
  }

  steppedDown(): void {
    this.phase = "unmerged";
  }

  /** The source asks for the checksums of these extents. */
  merged(lists: readonly ExtentList[]): void {
    this.phase = "merging";
    for (const { volume, extents } of lists) {
      let run: ExtentRun | null = null;
      for (const extent of extents) {
        if (run === null || extent !== run.first + run.count || run.count === EXTENTS_PER_SUMS) {
          run = { volume, first: extent, count: 0 };
          this.#unsent.push(run);
        }
        run.count += 1;
      }
    }
  }

  beginReceiving(): void {
    this.phase = "receiving";
  }

  /** The extents whose checksums may be sent now, if any. */
  takeRun(now: Instant): Readonly<ExtentRun> | undefined {
    const inFlight = this.#sumsSentAt.length * SUMS_BYTES;
    if (this.#pacer.allowance(inFlight, SUMS_WINDOW_MAX, now) === 0) return undefined;
    const run = this.#unsent.shift();
    if (run !== undefined) this.#sumsSentAt.push(now);
    return run;
  }

  runAcknowledged(now: Instant): void {
    const sentAt = this.#sumsSentAt.shift();
    if (sentAt !== undefined) this.#pacer.acknowledged(SUMS_BYTES, now - sentAt);
  }

  stored(volume: VolumeId, blocks: readonly CopiedBlockSum[]): void {
    entryOf(this.#copied, volume, () => []).push(...blocks);
  }

  /** Blocks to acknowledge. While more completions are due, small batches wait for them. */
  takeStored(isMoreDue: boolean): readonly (readonly [VolumeId, readonly CopiedBlockSum[]])[] {
    const due = [...this.#copied].filter(([, all]) => !isMoreDue || all.length >= COPIED_AT_ONCE);
    for (const [volume] of due) this.#copied.delete(volume);
    return due;
  }
}
