/**
 * Detects erased or truncated checksum entries at start (docs/internals/protocol/disk-format.md,
 * "Written count"). An erased entry looks like a block that was never written. The store therefore
 * stamps the two headers that it keeps rewriting, the metadata page and the applied record, with
 * the number of entries known to be durable, and compares that with the entries that it finds.
 */
import { type Crc32, viewOf } from "./slots.ts";

/** The records that carry the count, and its offset in each. */
const OFFSETS = { page: 24, applied: 44 } as const;
type RecordKind = keyof typeof OFFSETS;

/** Returns 0 if the record has no valid count. */
export function readCount(crc32: Crc32, kind: RecordKind, record: Uint8Array): number {
  const offset = OFFSETS[kind];
  const view = viewOf(record);
  const isValid = view.getUint32(offset + 4, true) === crc32(record.subarray(0, offset + 4));
  return isValid ? view.getUint32(offset, true) : 0;
}

export class WrittenCount {
  readonly #crc32: Crc32;
  /** The count when each kind of record was last written. */
  readonly #submitted: Record<RecordKind, number>;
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
  stamp(kind: RecordKind, record: Uint8Array, written: number): void {
    this.#durable = Math.max(this.#durable, this.#submitted[kind]);
    this.#submitted[kind] = written;
    if (this.#durable === 0) return;
    const offset = OFFSETS[kind];
    const view = viewOf(record);
    view.setUint32(offset, this.#durable, true);
    view.setUint32(offset + 4, this.#crc32(record.subarray(0, offset + 4)), true);
  }
}
