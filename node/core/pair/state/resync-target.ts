/**
 * The progress of a resync on the host whose copy is outdated: which checksums it still has to
 * send, and which stored blocks it has to acknowledge. resync/target.ts drives it.
 */

import type { VolumeId } from "../../identity.ts";
import type { Instant } from "../../units.ts";
import { COPIED_MAX, type CopiedBlockSum, type ExtentList } from "../contract/frames.ts";
import { entryOf } from "./keys.ts";
import { Pacer } from "./pacer.ts";
import { ResyncWindow } from "./resync-window.ts";
import type { WriteFlow } from "./write-pace.ts";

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
   * - `stopping`: writes of an older session are still in flight.
   * - `stepping-down`: this host is persisting that it will not serve.
   * - `unmerged`: the source is adding this host's intent log to its dirty map.
   * - `merging`: this host is persisting that its copy is inconsistent.
   * - `receiving`: it sends checksums and stores blocks.
   */
  phase: "stopping" | "stepping-down" | "unmerged" | "merging" | "receiving" = "stopping";
  /** Whether the source has paused the writes of a VM that runs here. */
  flow: WriteFlow = "flowing";
  readonly #unsent: ExtentRun[] = [];
  /** For each unacknowledged `sums` frame: when it was sent, and the bytes in flight with it. */
  readonly #sumsInFlight: { readonly sentAt: Instant; readonly inFlight: number }[] = [];
  readonly #pacer = new Pacer();
  readonly #window = new ResyncWindow();
  /** Durable here, and not yet acknowledged. */
  readonly #copied = new Map<VolumeId, CopiedBlockSum[]>();

  setFlow(flow: WriteFlow): void {
    this.flow = flow;
  }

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
    const inFlight = this.#sumsInFlight.length * SUMS_BYTES;
    const window = Math.min(this.#window.bytes, SUMS_WINDOW_MAX);
    if (this.#pacer.allowance(inFlight, window, now) === 0) return undefined;
    const run = this.#unsent.shift();
    if (run !== undefined)
      this.#sumsInFlight.push({ sentAt: now, inFlight: inFlight + SUMS_BYTES });
    return run;
  }

  runAcknowledged(now: Instant): void {
    const frame = this.#sumsInFlight.shift();
    if (frame === undefined) return;
    const delay = now - frame.sentAt;
    this.#pacer.acknowledged(SUMS_BYTES, delay);
    this.#window.acknowledged({ bytes: SUMS_BYTES, delay, inFlight: frame.inFlight });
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
