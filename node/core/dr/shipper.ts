/**
 * The sending side of one session. It finds the blocks that differ from the replica's, then sends
 * the guest's writes in batches. The guest never waits for it.
 */
import { type Instant, type Lba, ZERO_BLOCK_SUM } from "../units.ts";
import {
  type BatchEnd,
  type Block,
  RANGE_BLOCKS,
  type Sums,
  type WanMessage,
} from "./contract/messages.ts";
import type { Cut, LagMeter } from "./lag.ts";
import type { SitePort } from "./port.ts";

/** Writes to one block within this period are sent once. */
const BATCH_EVERY_MS = 20;
/** DR4: 2 MiB are buffered. Beyond that only addresses are kept, and the data is read again. */
export const BUFFER_BLOCKS = 512;
/**
 * Batches in flight beyond those that fill the round trip. On a thin link, batches grow instead.
 */
const SPARE_BATCHES = 4;
const READ_BLOCKS = 64;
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
  readonly #dirty = new Set<Lba>();
  readonly #replicaSums = new Map<Lba, Sums>();
  readonly #inFlight: { readonly blocks: number; readonly cut: Cut | null }[] = [];
  readonly #delta = { differing: 0, written: 0 };
  #comparedTo: Lba = 0;
  #isReading = false;
  #lastEnd: BatchEnd = "partial";
  #sentAt: Instant = Number.NEGATIVE_INFINITY;

  constructor(port: SitePort, lag: LagMeter, send: (message: WanMessage) => void) {
    this.#port = port;
    this.#lag = lag;
    this.#send = send;
  }

  onSums(first: Lba, sums: Sums): void {
    this.#replicaSums.set(first, sums);
  }

  onWrite({ lba, data }: Block): void {
    if (this.#buffered.size < BUFFER_BLOCKS || this.#buffered.has(lba)) {
      this.#buffered.set(lba, data);
      this.#dirty.delete(lba);
    } else this.#dirty.add(lba);
  }

  onAck(): void {
    const cut = this.#inFlight.shift()?.cut ?? null;
    if (cut === null) return;
    this.#lag.confirm(cut, this.#port.now());
    if (!this.isSynced) this.#port.note({ what: "dr-synced", ...this.#delta });
    this.isSynced = true;
  }

  /** @param isReleased the guest is stopped, and that is durable */
  advance(isReleased: boolean): void {
    if (!this.#isReading) this.#compareNext();
    if (!this.#isReading) this.#readNext();
    if (this.#port.now() - this.#sentAt < BATCH_EVERY_MS || this.#isWindowFull()) return;
    // DR1: with nothing left to compare or read, the staged blocks are the volume as it is now.
    const isComplete = this.#comparedTo >= this.#port.guestBlocks && this.#dirty.size === 0;
    const commit = isReleased ? "final" : "commit";
    const end = isComplete ? commit : "partial";
    if (this.#buffered.size > 0 || end !== this.#lastEnd) this.#sendBatch(end);
  }

  #isWindowFull(): boolean {
    const batches = SPARE_BATCHES + this.#port.config.rttMs / BATCH_EVERY_MS;
    const blocks = this.#inFlight.reduce((sum, batch) => sum + batch.blocks, 0);
    return this.#inFlight.length >= batches || blocks >= BUFFER_BLOCKS;
  }

  #compareNext(): void {
    const first = this.#comparedTo;
    const replica = this.#replicaSums.get(first);
    if (replica === undefined) return;
    this.#replicaSums.delete(first);
    this.#isReading = true;
    this.#port.request({ kind: "sums", first, count: RANGE_BLOCKS }, ({ sums = [] }) => {
      const differing = differingBlocks(new Map(sums), new Map(replica));
      for (const lba of differing) this.#dirty.add(lba);
      this.#delta.differing += differing.length;
      this.#delta.written += sums.length;
      this.#comparedTo += RANGE_BLOCKS;
      this.#isReading = false;
    });
  }

  #readNext(): void {
    if (this.#dirty.size === 0 || this.#buffered.size >= BUFFER_BLOCKS) return;
    const lbas: Lba[] = [];
    for (const lba of this.#dirty) if (lbas.push(lba) === READ_BLOCKS) break;
    this.#isReading = true;
    this.#port.request({ kind: "read", lbas }, ({ blocks = [] }) => {
      for (const block of blocks) this.onWrite(block);
      this.#isReading = false;
    });
  }

  #sendBatch(end: BatchEnd): void {
    const blocks = Array.from(this.#buffered, ([lba, data]) => ({ lba, data }));
    this.#buffered.clear();
    this.#inFlight.push({ blocks: blocks.length, cut: end === "partial" ? null : this.#lag.cut() });
    this.#lastEnd = end;
    this.#sentAt = this.#port.now();
    // DR3: the replica must not hold a write that a failover inside the pair could undo.
    this.#port.whenDurable(() => {
      while (blocks.length > FRAME_BLOCKS) {
        this.#send({ kind: "blocks", blocks: blocks.splice(0, FRAME_BLOCKS), end: "more" });
      }
      this.#send({ kind: "blocks", blocks, end });
    });
  }
}

function differingBlocks(own: Map<Lba, number>, other: Map<Lba, number>): readonly Lba[] {
  return [...new Set([...own.keys(), ...other.keys()])].filter(
    (lba) => (own.get(lba) ?? ZERO_BLOCK_SUM) !== (other.get(lba) ?? ZERO_BLOCK_SUM),
  );
}
