/** Quoting in inline commands (`SET greeting "hello\n"`), by the rules of Redis. */
import { argumentAt, argumentBytes, header, setArgument } from "./layout";
import { small } from "./text";

const DOUBLE_QUOTE: u32 = 0x22;
const SINGLE_QUOTE: u32 = 0x27;
const BACKSLASH: u32 = 0x5c;
const LETTER_X: u32 = 0x78;

@inline
export function isBlank(at: usize): bool {
  const byte: u32 = load<u8>(at);
  return byte == 0x20 || byte == 0x0d || byte == 0x09;
}

/** The address after the word at `at`. 0 if a quote is left open, or is closed inside the word. */
export function wordEnd(at: usize, end: usize): usize {
  while (at < end && !isBlank(at) && !isQuote(at)) at++;
  if (at == end || isBlank(at)) return at;
  const quote: u32 = load<u8>(at++);
  while (at < end && load<u8>(at) != quote) at += isEscape(at, quote) ? 2 : 1;
  if (at >= end) return 0;
  at++;
  return at == end || isBlank(at) ? at : 0;
}

/** Decodes the arguments in place, so the command cannot be parsed again afterwards. */
export function unquoteArguments(): void {
  for (let i: u32 = 0; i < header().argumentCount; i++) {
    const at = argumentAt(i);
    setArgument(i, at, unquote(at, argumentBytes(i), at));
  }
}

/** Decodes a word that `wordEnd` accepted into `target`. Returns its length, at most `bytes`. */
export function unquote(at: usize, bytes: u32, target: usize): u32 {
  const end = at + bytes;
  let to = target;
  while (at < end && !isQuote(at)) store<u8>(to++, load<u8>(at++));
  const quote: u32 = load<u8>(at++);
  while (at < end - 1) {
    if (!isEscape(at, quote)) {
      store<u8>(to++, load<u8>(at++));
    } else if (load<u8>(at + 1) == LETTER_X && hexDigit(at + 2) >= 0 && hexDigit(at + 3) >= 0) {
      store<u8>(to++, (hexDigit(at + 2) << 4) | hexDigit(at + 3));
      at += 4;
    } else {
      store<u8>(to++, escapedByte(load<u8>(at + 1)));
      at += 2;
    }
  }
  return <u32>(to - target);
}

function isQuote(at: usize): bool {
  return load<u8>(at) == DOUBLE_QUOTE || load<u8>(at) == SINGLE_QUOTE;
}

/** Between single quotes the only escape is `\'`. */
function isEscape(at: usize, quote: u32): bool {
  return load<u8>(at) == BACKSLASH && (quote == DOUBLE_QUOTE || load<u8>(at + 1) == SINGLE_QUOTE);
}

function escapedByte(letter: u32): u32 {
  if (letter == 0x6e) return 0x0a; // \n
  if (letter == 0x72) return 0x0d; // \r
  if (letter == 0x74) return 0x09; // \t
  if (letter == 0x62) return 0x08; // \b
  if (letter == 0x61) return 0x07; // \a
  return letter;
}

/** -1 if the byte is not a hexadecimal digit. */
function hexDigit(at: usize): i32 {
  const byte = <i32>small(load<u8>(at));
  if (byte >= 0x30 && byte <= 0x39) return byte - 0x30;
  return byte >= 0x61 && byte <= 0x66 ? byte - 0x61 + 10 : -1;
}
