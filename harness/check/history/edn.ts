/**
 * Reads EDN, and the literals that Clojure prints beyond it (`#"regex"`, `##NaN`, `#'var`,
 * `#object[...]`). The libraries for it round large integers and decimals.
 */
import type { Json } from "../../record/types.ts";
import { idOf, isCollection, literal, parseNumber, setOf, textOf } from "../shared/values.ts";

export const DEPTH_MAX = 200;
export const TOO_DEEP = `brackets are nested deeper than the limit of ${DEPTH_MAX}`;
const VALUE_CHARS_MAX = 2 * 1_048_576;
const TOO_LONG = "the event is longer than the limit of 2 MiB, or lacks a closing bracket";

const BLANK = /[\s,]*(?:;.*[\s,]*)*/y;
const TOKEN =
  /"[^"\\]*(?:\\[\s\S][^"\\]*)*"|#[{_]|[[\](){}]|(?:\\.|[^\s,;"[\](){}])[^\s,;"[\](){}]*/y;
const CLOSERS = new Map(Object.entries({ "[": "]", "(": ")", "{": "}", "#{": "}" }));
const ESCAPES: Readonly<Record<string, string>> = { n: "\n", t: "\t", r: "\r", b: "\b", f: "\f" };

export class InvalidEdn extends Error {}
/** The text ends inside a value. */
export class UnfinishedEdn extends InvalidEdn {}

export class EdnReader {
  readonly #text: string;
  /** Every event repeats the same keywords, which then share their memory. */
  readonly #words = new Map<string, Json>();
  #start = 0;
  offset = 0;

  constructor(text: string) {
    this.#text = text;
  }

  /** Skips blanks and comments. Returns the next character, or "" at the end. */
  peek(): string {
    BLANK.lastIndex = this.offset;
    BLANK.test(this.#text);
    this.offset = BLANK.lastIndex;
    return this.#text.charAt(this.offset);
  }

  /** Undefined for a value that `#_` discards. @throws InvalidEdn */
  read(): Json | undefined {
    this.#start = this.offset;
    return this.#value(0);
  }

  #value(depth: number): Json | undefined {
    if (depth > DEPTH_MAX) throw new InvalidEdn(TOO_DEEP);
    if (this.offset - this.#start > VALUE_CHARS_MAX) throw new InvalidEdn(TOO_LONG);
    this.peek();
    TOKEN.lastIndex = this.offset;
    if (!TOKEN.test(this.#text)) throw new UnfinishedEdn("the EDN value is unfinished");
    const token = this.#text.slice(this.offset, TOKEN.lastIndex);
    this.offset = TOKEN.lastIndex;
    if (token.startsWith('"')) return unescaped(token.slice(1, -1));
    if (CLOSERS.has(token)) return this.#collection(token, depth + 1);
    if (!/^#(?![#'])/.test(token)) return parseNumber(token) ?? this.#word(token);
    const tagged = this.#value(depth + 1) ?? null;
    if (token === "#_") return undefined;
    return isCollection(tagged) ? tagged : literal(`${token} ${textOf(tagged)}`);
  }

  #collection(opener: string, depth: number): Json {
    const items: Json[] = [];
    for (const closer = CLOSERS.get(opener); this.peek() !== closer; ) {
      const item = this.#value(depth);
      if (item !== undefined) items.push(item);
    }
    this.offset += 1;
    // A copy has no spare capacity.
    if (opener !== "{") return opener === "#{" ? setOf(items) : items.slice();
    if (items.length % 2 === 1)
      throw new InvalidEdn("invalid EDN: a map has a key without a value");
    const entries: [string, Json][] = [];
    for (let at = 0; at < items.length; at += 2) {
      entries.push([idOf(items[at] ?? null), items[at + 1] ?? null]);
    }
    return Object.fromEntries(entries);
  }

  #word(token: string): Json {
    if (token === "nil") return null;
    if (token === "true" || token === "false") return token === "true";
    if ("])}".includes(token)) throw new InvalidEdn(`invalid EDN: unexpected ${token}`);
    const word = this.#words.get(token) ?? literal(token);
    this.#words.set(token, word);
    return word;
  }
}

function unescaped(text: string): string {
  return text.replaceAll(/\\(u[\da-fA-F]{4}|[\s\S])/g, (_, code: string) =>
    code.length > 1 ? String.fromCharCode(Number(`0x${code.slice(1)}`)) : (ESCAPES[code] ?? code),
  );
}

/** The first value in the text. Undefined if there is none. */
export function parseEdn(text: string): Json | undefined {
  try {
    return new EdnReader(text).read();
  } catch (error: unknown) {
    if (error instanceof InvalidEdn) return undefined;
    throw error;
  }
}
