/** Reads commands in the Redis protocol: arrays of bulk strings. */

export const INCOMPLETE = -1;
export const MALFORMED = -2;
/** Limit of a session's unanswered input. */
export const INPUT_BYTES_MAX: u32 = 256 * 1024;

/** A cursor over a command's words. */
@unmanaged
export class Words {
  next: usize;
  end: usize;
  left: i32;
  /** The word that `take` passed last. */
  at: usize;
  length: u32;

  /** Returns the number of words, INCOMPLETE or MALFORMED. */
  begin(at: usize, length: u32): i32 {
    this.next = at;
    this.end = at + length;
    this.left = this.header(0x2a);
    return this.left;
  }

  /** Returns the next word's length, INCOMPLETE or MALFORMED. */
  take(): i32 {
    const length = this.header(0x24);
    if (length < 0) return length;
    if (this.next + length + 2 > this.end) return INCOMPLETE;
    if (load<u16>(this.next + length) != CRLF) return MALFORMED;
    this.at = this.next;
    this.length = length;
    this.next += length + 2;
    this.left--;
    return length;
  }

  /** Reads a line such as `*3` or `$12`. */
  private header(mark: u8): i32 {
    if (this.next == this.end) return INCOMPLETE;
    if (load<u8>(this.next) != mark) return MALFORMED;
    let value: u32 = 0;
    for (let at = this.next + 1; at + 2 <= this.end; at++) {
      if (load<u16>(at) == CRLF && at > this.next + 1) {
        this.next = at + 2;
        return value;
      }
      const digit = <u32>load<u8>(at) - 0x30;
      value = value * 10 + digit;
      if (digit > 9 || value > INPUT_BYTES_MAX) return MALFORMED;
    }
    return INCOMPLETE;
  }
}

const CRLF: u16 = 0x0a0d;
const WORDS = memory.data(offsetof<Words>(), 4);

/** Returns the length of the first command, INCOMPLETE or MALFORMED. */
export function measureCommand(at: usize, length: u32): i32 {
  const words = changetype<Words>(WORDS);
  let found = words.begin(at, length);
  if (found == 0) return MALFORMED;
  while (found >= 0 && words.left > 0) found = words.take();
  return found < 0 ? found : <i32>(words.next - at);
}

/** A cursor at the first word of a complete command. */
export function wordsOf(at: usize, length: u32): Words {
  const words = changetype<Words>(WORDS);
  words.begin(at, length);
  return words;
}
