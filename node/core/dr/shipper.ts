/**
 * The active site's side of one replication session. It compares its volume with the replica's
 * checksums, ships the blocks that differ, and then ships the guest's writes in batches. The guest
 * never waits for it.
 *
 * `Site` passes it each guest write and each message of the replica, and calls `advance` at every
 * step. Rule numbers refer to docs/internals/protocol.
 */
import { BlockSet } from "../pair/state/block-set.ts";
import { type Instant, type Lba, ZERO_BLOCK_SUM } from "../units.ts";
import {
  type BatchEnd,
  type Block,
  RANGE_BLOCKS,
  type Sums,
  type WanMessage,
} from "./contract/messages.ts";
import { Cutover } from "./cutover.ts";
import type { Checkpoint, LagMeter } from "./lag.ts";
import type { SitePort } from "./port.ts";

/** Writes to one block within this period are sent once. */
export const BATCH_EVERY_MS = 20;
/** At most 2 MiB are buffered. Beyond that only addresses are kept, and the data is read again. */
export const BUFFER_BLOCKS = 512;
/** At most 4 MiB are in flight. */
export const WINDOW_BLOCKS = 1_024;
/** Twice that until the session's first commit, when the guest's writes wait for it anyway. */
const CATCH_UP_WINDOW_BLOCKS = 2 * WINDOW_BLOCKS;
/** A catch-up reads this much for a batch, so that several batches share the window. */
const CATCH_UP_BLOCKS = 256;
/**
 * Batches in flight beyond those that fill the round trip. On a thin link, batches grow instead.
 */
export const SPARE_BATCHES = 4;
/** Blocks per read from the volume. The guest pauses for each read. */
const READ_BLOCKS = 256;
/** Small frames keep arriving on a thin link, so it is not mistaken for a dead one. */
const FRAME_BLOCKS = 8;

export class Shipper {
  /** The replica has confirmed a commit of this session. */
  isSynced = false;
  readonly #port: SitePort;
  readonly #lag: LagMeter;
  readonly #send: (message: WanMessage) => void;
  /** The latest data of blocks to send. */
  readonly #buffered = new Map<Lba, Uint8Array>();
  /** Blocks to send whose data must be read first. */
  readonly #dirty = new BlockSet();
  /** Ranges that await comparison, by their first block. */
  readonly #replicaChecksums = new Map<Lba, Uint32Array>();
  /** Unacknowledged batches, oldest first. Only a commit has a checkpoint. */
  readonly #inFlight: { readonly blocks: number; readonly checkpoint: Checkpoint | null }[] = [];
  readonly #comparison = { differing: 0, written: 0 };
  #comparedTo: Lba = 0;
  /** Blocks in the replica's journal that await their commit. */
  #staged = 0;
  /** Null until the replica asks for a planned move. */
  #cutover: Cutover | null = null;
  #isReading = false;
  #lastEnd: BatchEnd = "partial";
  #sentAt: Instant = Number.NEGATIVE_INFINITY;

  constructor(port: SitePort, lag: LagMeter, send: (message: WanMessage) => void) {
    this.#port = port;
    this.#lag = lag;
    this.#send = send;
  }

  onSums(first: Lba, sums: Sums): void {
    this.#replicaChecksums.set(first, tableOf(first, sums));
  }

  onWrite({ lba, data }: Block): void {
    if (this.#buffered.size < BUFFER_BLOCKS || this.#buffered.has(lba)) {
      this.#buffered.set(lba, data);
      this.#dirty.put(lba, false);
    } else this.#dirty.put(lba, true);
  }

  onResend(lbas: readonly Lba[]): void {
    for (const lba of lbas) this.#dirty.put(lba, true);
  }

  onRelease(): void {
    this.#cutover ??= new Cutover(this.#port.config.rttMs);
  }

  /** The replica has asked for a planned move, and its copy has caught up. */
  isReleaseDue(): boolean {
    if (this.#cutover === null || !this.isSynced) return false;
    const blocks = this.#dirty.size + this.#buffered.size + this.#blocksInFlight() + this.#staged;
    return this.#cutover.isDue({ blocks, since: this.#lag.oldestUnconfirmed }, this.#port.now());
  }

  onAck(): void {
    const { blocks = 0, checkpoint = null } = this.#inFlight.shift() ?? {};
    this.#staged = checkpoint === null ? this.#staged + blocks : 0;
    if (checkpoint === null) return;
    this.#lag.confirm(checkpoint, this.#port.now());
    if (!this.isSynced) this.#port.note({ what: "dr-synced", ...this.#comparison });
    this.isSynced = true;
  }

  /** @param isReleased the guest is stopped, and that is durable */
  advance(isReleased: boolean): void {
    if (!this.#isReading) this.#compareNext();
    if (!this.#isReading) this.#readNext();
    if (this.#port.now() - this.#sentAt < BATCH_EVERY_MS || this.#isWindowFull()) return;
    // With nothing left to compare or read, the replica can reach the current state (rule DR1).
    const isComplete = this.#comparedTo >= this.#port.guestBlocks && this.#dirty.size === 0;
    const commit = isReleased ? "final" : "commit";
    const end = isComplete ? commit : "partial";
    if (this.#buffered.size > 0 || end !== this.#lastEnd) this.#sendBatch(end);
  }

  #blocksInFlight(): number {
    return this.#inFlight.reduce((sum, batch) => sum + batch.blocks, 0);
  }

  #isWindowFull(): boolean {
    const batches = SPARE_BATCHES + this.#port.config.rttMs / BATCH_EVERY_MS;
    const blocks = this.#blocksInFlight();
    const window = this.isSynced ? WINDOW_BLOCKS : CATCH_UP_WINDOW_BLOCKS;
    return this.#inFlight.length >= batches || blocks + this.#buffered.size > window;
  }

  #compareNext(): void {
    const first = this.#comparedTo;
    const replica = this.#replicaChecksums.get(first);
    if (replica === undefined) return;
    this.#replicaChecksums.delete(first);
    this.#isReading = true;
    this.#port.request({ kind: "sums", first, count: RANGE_BLOCKS }, ({ sums = [] }) => {
      const differing = differingOffsets(tableOf(first, sums), replica);
      for (const offset of differing) this.#dirty.put(first + offset, true);
      this.#comparison.differing += differing.length;
      this.#comparison.written += sums.length;
      this.#comparedTo += RANGE_BLOCKS;
      this.#isReading = false;
    });
  }

  #readNext(): void {
    if (this.#dirty.size === 0 || this.#buffered.size >= CATCH_UP_BLOCKS) return;
    const lbas: Lba[] = [];
    for (const lba of this.#dirty) {
      lbas.push(lba);
      if (lbas.length === READ_BLOCKS) break;
    }
    this.#isReading = true;
    this.#port.request({ kind: "read", lbas }, ({ blocks = [] }) => {
      for (const block of blocks) this.onWrite(block);
      this.#isReading = false;
    });
  }

  #sendBatch(end: BatchEnd): void {
    const blocks = Array.from(this.#buffered, ([lba, data]) => ({ lba, data }));
    this.#buffered.clear();
    this.#inFlight.push({
      blocks: blocks.length,
      checkpoint: end === "partial" ? null : this.#lag.checkpoint(),
    });
    this.#lastEnd = end;
    this.#sentAt = this.#port.now();
    // The replica must not hold a write that a failover inside the pair could undo (rule DR3).
    this.#port.whenDurable(() => {
      while (blocks.length > FRAME_BLOCKS) {
        this.#send({ kind: "blocks", blocks: blocks.splice(0, FRAME_BLOCKS), end: "more" });
      }
      this.#send({ kind: "blocks", blocks, end });
    });
  }
}

/** The checksums of a range by offset. A range that was never written takes no memory. */
function tableOf(first: Lba, sums: Sums): Uint32Array {
  const table = new Uint32Array(sums.length === 0 ? 0 : RANGE_BLOCKS).fill(ZERO_BLOCK_SUM);
  for (const [lba, sum] of sums) table[lba - first] = sum;
  return table;
}

function differingOffsets(own: Uint32Array, other: Uint32Array): readonly number[] {
  return [...(own.length > 0 ? own : other).keys()].filter(
    (offset) => (own[offset] ?? ZERO_BLOCK_SUM) !== (other[offset] ?? ZERO_BLOCK_SUM),
  );
}
