/**
 * The client side of RESP2, the Redis protocol: `encodeCommand` and a streaming reply decoder. Text
 * is latin1, one character per byte, so arbitrary bytes pass through unchanged.
 */

import type { Parsed } from "../../record/parse.ts";

export type Reply =
  | { readonly kind: "simple"; readonly text: string }
  | { readonly kind: "error"; readonly text: string }
  | { readonly kind: "integer"; readonly value: number }
  /** Null: no such key. */
  | { readonly kind: "bulk"; readonly text: string | null }
  | { readonly kind: "array"; readonly items: readonly Reply[] | null };

export interface ReplyDecoder {
  /**
   * Returns the replies that this chunk completes, in order. After an error the stream is unusable.
   */
  push(chunk: Uint8Array): Parsed<readonly Reply[]>;
}

/** Maximum bulk string length in bytes. */
const BULK_MAX = 1 << 20;
/** Maximum length in bytes of a line: a simple string, an error or a number. */
const LINE_MAX = 1 << 16;
const ITEMS_MAX = 1 << 16;
const DEPTH_MAX = 4;

const CARRIAGE_RETURN = 13;
const LINE_FEED = 10;

/** A command as latin1 text. */
export function encodeCommand(words: readonly string[]): string {
  let text = `*${words.length}\r\n`;
  for (const word of words) text += `$${word.length}\r\n${word}\r\n`;
  return text;
}

export function createReplyDecoder(): ReplyDecoder {
  let rest: Buffer = Buffer.alloc(0);
  return {
    push(chunk) {
      rest = rest.length === 0 ? Buffer.from(chunk) : Buffer.concat([rest, chunk]);
      const replies: Reply[] = [];
      let from = 0;
      for (;;) {
        const found = readReply(rest, from, DEPTH_MAX);
        if (found.kind === "bad") return { ok: false, why: found.why };
        if (found.kind === "more") break;
        replies.push(found.reply);
        from = found.end;
      }
      rest = rest.subarray(from);
      return { ok: true, value: replies };
    },
  };
}

type Found =
  | { readonly kind: "reply"; readonly reply: Reply; readonly end: number }
  | { readonly kind: "more" }
  | { readonly kind: "bad"; readonly why: string };

const MORE: Found = { kind: "more" };

function readReply(bytes: Buffer, from: number, depth: number): Found {
  const lineEnd = bytes.indexOf(CARRIAGE_RETURN, from);
  if (lineEnd < 0 || lineEnd + 1 >= bytes.length) {
    return bytes.length - from > LINE_MAX ? bad(`a line longer than ${LINE_MAX} bytes`) : MORE;
  }
  if (bytes[lineEnd + 1] !== LINE_FEED) return bad("a line that does not end with CR LF");
  const text = bytes.toString("latin1", from + 1, lineEnd);
  const end = lineEnd + 2;
  const type = String.fromCharCode(bytes[from] ?? 0);
  if (type === "+") return { kind: "reply", reply: { kind: "simple", text }, end };
  if (type === "-") return { kind: "reply", reply: { kind: "error", text }, end };
  if (!":$*".includes(type)) return bad(`a reply of type ${JSON.stringify(type)}`);
  const value = numberIn(text);
  if (value === null) return bad(`${JSON.stringify(text.slice(0, 40))} instead of a number`);
  if (type === ":") return { kind: "reply", reply: { kind: "integer", value }, end };
  if (type === "$") return readBulk(bytes, end, value);
  return readArray(bytes, end, value, depth);
}

function readBulk(bytes: Buffer, from: number, size: number): Found {
  if (size === -1) return { kind: "reply", reply: { kind: "bulk", text: null }, end: from };
  if (size < 0 || size > BULK_MAX) return bad(`a text of ${size} bytes`);
  const end = from + size;
  if (bytes.length < end + 2) return MORE;
  if (bytes[end] !== CARRIAGE_RETURN || bytes[end + 1] !== LINE_FEED) {
    return bad("a text that does not end with CR LF");
  }
  const text = bytes.toString("latin1", from, end);
  return { kind: "reply", reply: { kind: "bulk", text }, end: end + 2 };
}

function readArray(bytes: Buffer, from: number, count: number, depth: number): Found {
  if (count === -1) return { kind: "reply", reply: { kind: "array", items: null }, end: from };
  if (count < 0 || count > ITEMS_MAX) return bad(`an array of ${count} items`);
  if (depth === 0) return bad(`arrays more than ${DEPTH_MAX} deep`);
  const items: Reply[] = [];
  let end = from;
  while (items.length < count) {
    const found = readReply(bytes, end, depth - 1);
    if (found.kind !== "reply") return found;
    items.push(found.reply);
    end = found.end;
  }
  return { kind: "reply", reply: { kind: "array", items }, end };
}

function numberIn(text: string): number | null {
  const value = Number(text);
  return /^-?\d+$/.test(text) && Number.isSafeInteger(value) ? value : null;
}

function bad(why: string): Found {
  return { kind: "bad", why };
}
