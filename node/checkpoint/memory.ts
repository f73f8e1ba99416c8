/**
 * The memory of a checkpointed VM as of its last checkpoint, and the format of changes to it.
 *
 * A change is a series of runs: a page number (4 bytes), an offset and a length (2 bytes each), and
 * the new bytes. Runs are absolute, so they also apply to a copy that is still incomplete.
 */
import { crc32 } from "node:zlib";

export const PAGE_BYTES = 4_096;
const PAGE_WORDS = PAGE_BYTES / 4;
const RUN_HEAD_BYTES = 8;
/** A run continues across this many equal words, which cost about as much as a new run. */
const GAP_WORDS = 4;
/** A change ends with the page that takes it past this size, so a slow link is never silent long. */
const CHANGE_BYTES = 12 * 1_024;
const CHANGE_BYTES_MAX = CHANGE_BYTES + RUN_HEAD_BYTES + PAGE_BYTES;
const ZERO_PAGE = Buffer.alloc(PAGE_BYTES);

/** New contents by page number. Each has `PAGE_BYTES`, and starts at a multiple of 4 bytes. */
export type Pages = ReadonlyMap<number, Uint8Array>;

export class Memory {
  readonly pages: number;
  /** The operating system backs only the pages that are written. */
  #bytes: Buffer;
  readonly #isWritten: Uint8Array;

  constructor(pages: number) {
    this.pages = pages;
    this.#bytes = Buffer.alloc(pages * PAGE_BYTES);
    this.#isWritten = new Uint8Array(pages);
  }

  /** Makes every page blank, and returns them to the operating system. */
  clear(): void {
    this.#bytes = Buffer.alloc(this.pages * PAGE_BYTES);
    this.#isWritten.fill(0);
  }

  /** A view, which the next checkpoint may change. */
  page(number: number): Buffer {
    if (this.#isWritten[number] !== 1) return ZERO_PAGE;
    return this.#bytes.subarray(number * PAGE_BYTES, (number + 1) * PAGE_BYTES);
  }

  /**
   * Makes the operating system back the new pages of a change, and alters nothing. A boot's first
   * checkpoint would otherwise take all its page faults in one step, and stall the host.
   */
  reserve(change: Buffer): void {
    for (let at = 0; at < change.length; at += RUN_HEAD_BYTES + change.readUInt16LE(at + 6)) {
      const page = change.readUInt32LE(at);
      if (this.#isWritten[page] === 0) this.#bytes[page * PAGE_BYTES] = 0;
    }
  }

  /** @throws RangeError for a run outside the change or the memory */
  apply(change: Buffer): void {
    for (let at = 0; at < change.length; ) {
      const page = change.readUInt32LE(at);
      const offset = change.readUInt16LE(at + 4);
      const length = change.readUInt16LE(at + 6);
      const from = at + RUN_HEAD_BYTES;
      at = from + length;
      if (page >= this.pages || offset + length > PAGE_BYTES || at > change.length)
        throw new RangeError(`a run of page ${page} is out of bounds`);
      change.copy(this.#bytes, page * PAGE_BYTES + offset, from, at);
      this.#isWritten[page] = 1;
    }
  }

  /** The changes that give these pages their new contents. The memory must not change meanwhile. */
  *changesTo(pages: Pages): Generator<Buffer> {
    let change = new ChangeWriter();
    for (const [number, contents] of pages) {
      change.addDifference(number, this.page(number), contents);
      if (!change.isFull) continue;
      yield change.bytes;
      change = new ChangeWriter();
    }
    if (change.bytes.length > 0) yield change.bytes;
  }

  /** One change that copies the pages from `from` up to `to` into a blank memory. */
  copyFrom(from: number): { readonly change: Buffer; readonly to: number } {
    const change = new ChangeWriter();
    let to = from;
    for (; to < this.pages && !change.isFull; to += 1)
      change.addDifference(to, ZERO_PAGE, this.page(to));
    return { change: change.bytes, to };
  }

  /** The CRC-32 of the next `count` pages that are not blank, and where to continue. */
  checksumFrom(from: number, count: number): { readonly sum: number; readonly next: number } {
    let sum = 0;
    let next = from;
    for (let left = count; left > 0 && next < this.pages; next += 1) {
      const page = this.page(next);
      if (page === ZERO_PAGE || page.equals(ZERO_PAGE)) continue;
      sum = crc32(page, (sum ^ next) >>> 0);
      left -= 1;
    }
    return { sum, next: next % this.pages };
  }
}

class ChangeWriter {
  readonly #buffer = Buffer.allocUnsafe(CHANGE_BYTES_MAX);
  #length = 0;

  get isFull(): boolean {
    return this.#length >= CHANGE_BYTES;
  }

  get bytes(): Buffer {
    return this.#buffer.subarray(0, this.#length);
  }

  addDifference(page: number, before: Buffer, after: Uint8Array): void {
    if (before === after || before.equals(after)) return;
    const oldWords = wordsOf(before);
    const newWords = wordsOf(after);
    for (let word = 0; word < PAGE_WORDS; word += 1) {
      if (oldWords[word] === newWords[word]) continue;
      const first = word;
      for (let next = word + 1; next < PAGE_WORDS && next - word <= GAP_WORDS; next += 1)
        if (oldWords[next] !== newWords[next]) word = next;
      this.#addRun(page, 4 * first, after.subarray(4 * first, 4 * (word + 1)));
    }
  }

  #addRun(page: number, offset: number, bytes: Uint8Array): void {
    this.#buffer.writeUInt32LE(page, this.#length);
    this.#buffer.writeUInt16LE(offset, this.#length + 4);
    this.#buffer.writeUInt16LE(bytes.length, this.#length + 6);
    this.#buffer.set(bytes, this.#length + RUN_HEAD_BYTES);
    this.#length += RUN_HEAD_BYTES + bytes.length;
  }
}

function wordsOf({ buffer, byteOffset }: Uint8Array): Int32Array {
  return new Int32Array(buffer, byteOffset, PAGE_WORDS);
}
