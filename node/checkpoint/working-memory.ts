/**
 * Memory as the running emulator sees it: the last checkpoint, under the pages written since.
 * `cut` collects those pages for the next checkpoint.
 */
import { eachBlock } from "../core/units.ts";
import { type Memory, PAGE_BYTES, type Pages } from "./memory.ts";

export class WorkingMemory {
  readonly #base: Memory;
  #written = new Map<number, Uint8Array>();
  /** The pages of the last cut, which the base may not have yet. */
  #cut: Pages = new Map();

  constructor(base: Memory) {
    this.#base = base;
  }

  read(offset: number, length: number): Buffer {
    const bytes = Buffer.allocUnsafe(length);
    eachBlock(offset, length, (page, from, at, count) =>
      bytes.set(this.#page(page).subarray(from, from + count), at),
    );
    return bytes;
  }

  write(offset: number, bytes: Uint8Array): void {
    eachBlock(offset, bytes.length, (page, from, at, count) => {
      const contents = this.#written.get(page) ?? Buffer.allocUnsafeSlow(PAGE_BYTES);
      if (count < PAGE_BYTES) contents.set(this.#page(page));
      contents.set(bytes.subarray(at, at + count), from);
      this.#written.set(page, contents);
    });
  }

  /** Reads what `writeRecord` wrote. Empty if it has not. */
  readRecord(offset: number): Buffer {
    return this.read(offset + 4, this.read(offset, 4).readUInt32LE());
  }

  /** Writes the bytes after their length. */
  writeRecord(offset: number, bytes: Uint8Array): void {
    const head = Buffer.alloc(4);
    head.writeUInt32LE(bytes.length);
    this.write(offset, Buffer.concat([head, bytes]));
  }

  /** The base must already have the previous cut. */
  cut(): Pages {
    this.#cut = this.#written;
    this.#written = new Map();
    return this.#cut;
  }

  #page(number: number): Uint8Array {
    return this.#written.get(number) ?? this.#cut.get(number) ?? this.#base.page(number);
  }
}
