/**
 * Memory as the running emulator sees it: the last checkpoint, under the pages written since.
 * `cut` collects those pages for the next checkpoint.
 */

import { invariant } from "../core/invariant.ts";
import { eachBlock } from "../core/units.ts";
import { BootPages } from "./boot-pages.ts";
import { type Memory, PAGE_BYTES, type Pages } from "./memory.ts";

/** Bounds each of the checkpoints that carry the memory of a finished boot. */
const BOOT_PAGES_PER_CUT = 1_024;

export class WorkingMemory {
  readonly #base: Memory;
  #written = new Map<number, Uint8Array>();
  /** The pages of the last cut, which the base may not have yet. */
  #cut: Pages = new Map();
  /** Takes the writes in place of `#written`, from `beginBoot` until `cutBoot` has emptied it. */
  #boot: BootPages | null = null;

  constructor(base: Memory) {
    this.#base = base;
  }

  get isBooting(): boolean {
    return this.#boot !== null;
  }

  beginBoot(): void {
    this.#boot = new BootPages(this.#base.pages);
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
      const written = this.#boot ?? this.#written;
      const contents = written.get(page) ?? Buffer.allocUnsafeSlow(PAGE_BYTES);
      if (count < PAGE_BYTES) contents.set(this.#page(page));
      contents.set(bytes.subarray(at, at + count), from);
      written.set(page, contents);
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
    invariant(this.#boot === null, "the pages of a boot precede its first whole checkpoint");
    this.#cut = this.#written;
    this.#written = new Map();
    return this.#cut;
  }

  /** Like `cut`, for the next part of a boot's pages. */
  cutBoot(): Pages {
    invariant(this.#boot !== null, "a boot has begun");
    this.#cut = this.#boot.take(BOOT_PAGES_PER_CUT);
    if (this.#boot.size === 0) this.#boot = null;
    return this.#cut;
  }

  #page(number: number): Uint8Array {
    return (
      (this.#boot ?? this.#written).get(number) ?? this.#cut.get(number) ?? this.#base.page(number)
    );
  }
}
