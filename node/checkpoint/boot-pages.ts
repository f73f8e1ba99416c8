/// <reference lib="es2024.arraybuffer" />
/**
 * The memory of a VM that has not begun to serve. No checkpoint holds it, since a takeover boots
 * such a VM again. The pages form a stack in one buffer, which shrinks as they move to the replica.
 * Single pages would stay in the allocator, and the host would hold the memory once more.
 */
import { PAGE_BYTES } from "./memory.ts";

const GROWTH_BYTES = 1_024 * PAGE_BYTES;

export class BootPages {
  readonly #buffer: ArrayBuffer;
  /** The page number in each slot of the buffer, and the reverse. */
  readonly #numbers: number[] = [];
  readonly #slots = new Map<number, number>();

  constructor(pages: number) {
    this.#buffer = new ArrayBuffer(0, { maxByteLength: pages * PAGE_BYTES + GROWTH_BYTES });
  }

  get size(): number {
    return this.#numbers.length;
  }

  /** A view, which is valid until `take`. */
  get(number: number): Uint8Array | undefined {
    const slot = this.#slots.get(number);
    return slot === undefined ? undefined : this.#viewOf(slot);
  }

  set(number: number, contents: Uint8Array): void {
    const slot = this.#slots.get(number) ?? this.#numbers.push(number) - 1;
    const { byteLength } = this.#buffer;
    if (slot * PAGE_BYTES === byteLength) this.#buffer.resize(byteLength + GROWTH_BYTES);
    this.#slots.set(number, slot);
    this.#viewOf(slot).set(contents);
  }

  /** Removes up to `count` pages. */
  take(count: number): Map<number, Uint8Array> {
    const first = Math.max(0, this.size - count);
    const pages = new Map<number, Uint8Array>();
    for (const [index, number] of this.#numbers.splice(first).entries()) {
      pages.set(number, this.#viewOf(first + index).slice());
      this.#slots.delete(number);
    }
    this.#buffer.resize(first * PAGE_BYTES);
    return pages;
  }

  #viewOf(slot: number): Uint8Array {
    return new Uint8Array(this.#buffer, slot * PAGE_BYTES, PAGE_BYTES);
  }
}
