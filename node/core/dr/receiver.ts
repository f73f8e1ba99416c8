/** The receiving side of one session: it stages blocks in the journal and commits whole batches. */
import type { Lba } from "../units.ts";
import {
  type BatchEnd,
  type Block,
  RANGE_BLOCKS,
  type SiteRecord,
  type WanMessage,
} from "./contract/messages.ts";
import type { SitePort } from "./port.ts";

export class Receiver {
  /** The site record after the latest durable commit of this session. Null before the first. */
  committed: SiteRecord | null = null;
  /** The source has stopped its guest, and all its writes are durable here. */
  isFinal = false;
  readonly #port: SitePort;
  readonly #source: SiteRecord;
  readonly #send: (message: WanMessage) => void;
  /** A block that is sent again before the commit reuses its slot, so the journal cannot fill. */
  readonly #slots = new Map<Lba, number>();
  #hasAskedRelease = false;

  constructor(port: SitePort, source: SiteRecord, send: (message: WanMessage) => void) {
    this.#port = port;
    this.#source = source;
    this.#send = send;
    this.#sendSums(0);
  }

  onBlocks(blocks: readonly Block[], end: BatchEnd): void {
    const slots = blocks.map(({ lba }) => this.#slotOf(lba));
    const { dataEpoch, lineage } = this.#source;
    const isCommit = end === "commit" || end === "final";
    const commit = isCommit ? { dataEpoch, lineage, count: this.#slots.size } : null;
    if (isCommit) this.#slots.clear();
    this.#port.request({ kind: "stage", blocks, slots, commit }, ({ record }) => {
      if (end === "more") return;
      this.#port.whenDurable(() => {
        if (isCommit) this.committed = record;
        this.isFinal ||= end === "final";
        this.#send({ kind: "ack" });
      });
    });
  }

  /** Asks only after catching up, so that the guest is stopped for about one round trip. */
  askRelease(): void {
    if (this.committed === null || this.#hasAskedRelease) return;
    this.#hasAskedRelease = true;
    this.#send({ kind: "release" });
  }

  #slotOf(lba: Lba): number {
    const slot = this.#slots.get(lba) ?? this.#slots.size;
    this.#slots.set(lba, slot);
    return slot;
  }

  #sendSums(first: Lba): void {
    if (first >= this.#port.guestBlocks) return;
    this.#port.request({ kind: "sums", first, count: RANGE_BLOCKS }, ({ sums = [] }) => {
      this.#send({ kind: "sums", epoch: this.#source.epoch, first, sums });
      this.#sendSums(first + RANGE_BLOCKS);
    });
  }
}
