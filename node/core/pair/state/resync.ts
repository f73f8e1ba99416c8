/** Progress of a resync on either side, and the back-off between resyncs. */

import type { RandomId, VolumeId } from "../../identity.ts";
import type { Instant, Milliseconds } from "../../units.ts";
import type { CopiedBlockSum, ExtentList } from "../contract/frames.ts";
import type { Pacer } from "./pacer.ts";
import type { BlockKey } from "./vm.ts";

/**
 * `unready`: the target steps down. `merging`: the maps are in flight. `copying`: writes to clean
 * blocks are mirrored.
 */
export interface SourceResync {
  readonly side: "source";
  readonly isFull: boolean;
  phase: "unready" | "merging" | "copying";
  /** The target's intent log. */
  intents: readonly ExtentList[] | null;
  /** Extents whose checksums the target has not sent yet. */
  readonly unseen: Set<BlockKey>;
  /** Extents at the beginning. */
  total: number;
  reportedTenth: number;
  /** Blocks known to differ, not yet read. */
  readonly queue: BlockKey[];
  /** Blocks being read, or sent and not answered. Touched: written meanwhile. */
  readonly copying: Map<BlockKey, { isTouched: boolean; readonly since: Instant }>;
  readonly pacer: Pacer;
  /** Corrupt dirty blocks. Only a new write repairs them. */
  readonly rotten: Set<BlockKey>;
  /**
   * The fewest blocks left so far near the end, and since when. Detects a guest that outruns the
   * copy.
   */
  near: { readonly left: number; readonly since: Instant } | null;
  /** The VM's last write when copying finished. The target must store up to it before pairing. */
  copiedTo: number | null;
}

/** `stopping`: writes of an older session are in flight. `merging`: the page `inconsistent` is. */
export interface TargetResync {
  readonly side: "target";
  phase: "stopping" | "stepping-down" | "unmerged" | "merging" | "receiving";
  /** Whose checksums the source asked for with `merged`. */
  extents: readonly ExtentList[];
  /** Extents in a row whose checksums are to be sent. */
  unsent: { readonly volume: VolumeId; readonly first: number; readonly count: number }[];
  /** When each unacknowledged `sums` frame was sent. */
  readonly sumsSentAt: Instant[];
  readonly pacer: Pacer;
  /** Durable here, and not yet acknowledged. */
  readonly copied: Map<VolumeId, CopiedBlockSum[]>;
}

/** The guest wrote to a dirty block, which must be read again. */
export function touch(resync: SourceResync, key: BlockKey): void {
  const copy = resync.copying.get(key);
  if (copy !== undefined) copy.isTouched = true;
  if (resync.rotten.delete(key)) resync.queue.push(key);
}

/** Resyncs interrupted within this time count as one flapping link. */
const FLAP_WINDOW: Milliseconds = 300_000;
/** This many link losses in a row, each within this time of the last, raise an alert. */
const FLAP_ALERT = { losses: 3, within: 10_000 } as const;
const SAVE_RETRY: Milliseconds = 5_000;

export class Rejoin {
  /** How long a session must have been open before copying begins. */
  wait: Milliseconds;
  /** After a split brain, the earliest time to save the blocks that this host discards. */
  saveAt: Instant = 0;
  readonly #firstWait: Milliseconds;
  readonly #longestWait: Milliseconds;
  #losses = { count: 0, at: 0, peerStart: null as RandomId | null };
  #lostAt: Instant = 0;
  #peerStart: RandomId | null = null;

  constructor(firstWait: Milliseconds, longestWait: Milliseconds) {
    this.#firstWait = Math.min(firstWait, longestWait);
    this.#longestWait = longestWait;
    this.wait = this.#firstWait;
  }

  /** A session's link failed. Returns true at the moment it counts as flapping. */
  linkLost(peerStart: RandomId | null, now: Instant): boolean {
    const last = this.#losses;
    const isAgain = last.peerStart === peerStart && now - last.at < FLAP_ALERT.within;
    this.#losses = { count: isAgain ? last.count + 1 : 1, at: now, peerStart };
    return this.#losses.count === FLAP_ALERT.losses;
  }

  /** Losing the same peer process again points to the link, and doubles the wait. */
  interrupted(peerStart: RandomId | null, now: Instant): void {
    const isFlap = this.#peerStart === peerStart && now - this.#lostAt < FLAP_WINDOW;
    this.wait = isFlap ? Math.min(2 * this.wait, this.#longestWait) : this.#firstWait;
    this.#lostAt = now;
    this.#peerStart = peerStart;
  }

  saveFailed(now: Instant): void {
    this.saveAt = now + SAVE_RETRY;
  }
}
