/** Byte buffers on SQLite's heap, and text. String literals are UTF-16 constants of ASCII. */
import { free, realloc } from "./api";

const CAPACITY_MIN: u32 = 256;
const DIGITS = memory.data(20);
const C_STRING = memory.data(256);

/** A growing buffer. All zeros is an empty one. */
@unmanaged
export class Bytes {
  at: usize;
  length: u32;
  capacity: u32;
  /** Bytes were dropped, because the heap is full. */
  isCut: bool;

  add(source: usize, length: u32): void {
    if (this.extend(length)) memory.copy(this.at + this.length - length, source, length);
  }

  addText(text: string): void {
    this.add(cString(text), text.length);
  }

  addInteger(value: i64): void {
    let at = DIGITS + 20;
    let rest: u64 = value < 0 ? 0 - <u64>value : <u64>value;
    do {
      store<u8>(--at, 0x30 + <u8>(rest % 10));
      rest /= 10;
    } while (rest != 0);
    if (value < 0) store<u8>(--at, 0x2d);
    this.add(at, <u32>(DIGITS + 20 - at));
  }

  /** Adds a C string as one line. */
  addLine(source: usize): void {
    for (let at = source; load<u8>(at) != 0; at++) {
      if (load<u8>(at) < 0x20) this.addText(" ");
      else this.add(at, 1);
    }
  }

  dropFirst(length: u32): void {
    this.length -= length;
    if (this.length == 0) this.clear();
    else memory.copy(this.at, this.at + length, this.length);
  }

  clear(): void {
    free(this.at);
    memory.fill(changetype<usize>(this), 0, offsetof<Bytes>());
  }

  private extend(length: u32): bool {
    const needed = this.length + length;
    if (needed > this.capacity && !this.isCut) {
      const capacity = max(needed + (needed >> 1), CAPACITY_MIN);
      const at = realloc(this.at, capacity);
      this.isCut = at == 0;
      if (at != 0) {
        this.at = at;
        this.capacity = capacity;
      }
    }
    if (!this.isCut) this.length = needed;
    return !this.isCut;
  }
}

/** A NUL-terminated copy of at most 255 characters, valid until the next call. */
export function cString(text: string): usize {
  for (let i = 0; i < text.length; i++) store<u8>(C_STRING + i, text.charCodeAt(i));
  store<u8>(C_STRING + text.length, 0);
  return C_STRING;
}

export function lengthOf(text: usize): u32 {
  let length: u32 = 0;
  while (load<u8>(text + length) != 0) length++;
  return length;
}

/** True if the bytes are this lower-case word, in any case. */
export function isWord(at: usize, length: u32, word: string): bool {
  if (length != <u32>word.length) return false;
  for (let i = 0; i < word.length; i++) {
    if ((load<u8>(at + i) | 0x20) != word.charCodeAt(i)) return false;
  }
  return true;
}
