/**
 * A lower bound on the checksum entries that a disk holds (docs/internals/protocol/disk-format.md,
 * "Written count"). An erased entry looks like a block that was never written, so only a count
 * exposes it.
 */
import { type Crc32, viewOf } from "./slots.ts";

/** The records that carry the count, and its offset in each. */
const OFFSETS = { page: 24, applied: 44 } as const;
type Carrier = keyof typeof OFFSETS;

/** Returns 0 if the record has no valid count. */
export function readCount(crc32: Crc32, carrier: Carrier, record: Uint8Array): number {
  const at = OFFSETS[carrier];
  const view = viewOf(record);
  const isValid = view.getUint32(at + 4, true) === crc32(record.subarray(0, at + 4));
  return isValid ? view.getUint32(at, true) : 0;
}

export class WrittenCount {
  readonly #crc32: Crc32;
  /** The count when each kind of record was last written. */
  readonly #submitted: Record<Carrier, number>;
  #durable: number;

  /** @param found entries on the disk, which the flush after opening makes durable */
  constructor(crc32: Crc32, found: number) {
    this.#crc32 = crc32;
    this.#submitted = { page: found, applied: found };
    this.#durable = found;
  }

  /**
   * Puts the durable count into a record. A host writes a record only after the previous one of its
   * kind is durable, and with it every entry written until then.
   *
   * @param written entries so far, including those in the cache
   */
  stamp(carrier: Carrier, record: Uint8Array, written: number): void {
    this.#durable = Math.max(this.#durable, this.#submitted[carrier]);
    this.#submitted[carrier] = written;
    if (this.#durable === 0) return;
    const at = OFFSETS[carrier];
    const view = viewOf(record);
    view.setUint32(at, this.#durable, true);
    view.setUint32(at + 4, this.#crc32(record.subarray(0, at + 4)), true);
  }
}
