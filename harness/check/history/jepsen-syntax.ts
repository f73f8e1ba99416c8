/** Splits a Jepsen history, in EDN or log form, into entries. */
import type { EDNVal } from "edn-data";
import { EDNListParser } from "edn-data/dist/parse.js";
import { isFields } from "../../record/parse.ts";
import { linesOf, type RecordFile } from "../../record/reader.ts";
import { badHistory } from "./bad-history.ts";

/** A client's invocation or completion. */
export interface Entry {
  readonly line: number;
  readonly process: number;
  readonly type: string;
  readonly f: string;
  readonly key: EDNVal | undefined;
  readonly value: EDNVal;
}

/** Comments, the bracket of an optional enclosing collection, and the start of a map. */
const EDN_START = /^((?:\s*;.*\r?\n)*\s*)([[(]?)(?=(?:\s*;.*\r?\n)*\s*(?:#[\w./-]+\s*)?\{\s*:)/;
const EDN_END = /(\}(?:[\s,]|;.*\r?\n)*)[\])](?:\s*;.*\r?\n)*\s*(?:;.*)?$/;
/** The process number starts the line (history.txt) or follows the logger's name (jepsen.log). */
const LOG_START = /(?:^[ \t]*|jepsen\.[\w.-]+(?::| +-)?[ \t]+)(\d+)[ \t]+:(.*)/m;
const LOG_REST = /^(\w+)\s+:(\S+)\s+(\S.*)/;

/** The parser needs about 32 bytes per character, so its input is bounded. */
const ENTRY_CHARS_MAX = 2 * 1_048_576;
const PIECE_CHARS = 65_536;
const TOO_LONG = "the event is longer than the limit of 2 MiB, or lacks a closing bracket";

export const isEdn = (text: string): boolean => EDN_START.test(text);
export const isLog = (text: string): boolean => LOG_START.test(text);

export function ednEntries(text: string, name: string): RecordFile<Entry> {
  const isEnclosed = EDN_START.exec(text)?.[2] !== "";
  const body = isEnclosed ? text.replace(EDN_START, "$1").replace(EDN_END, "$1") : text;
  const parser = openParser();
  const lines: Entry[] = [];
  let start = { line: 1, text: "" };
  let pendingChars = 0;
  for (const raw of piecesOf(withoutClojureLiterals(body))) {
    if (isIdle(parser)) start = raw;
    const values = feed(parser, raw.text);
    if (values === null) throw badHistory(name, raw.line, "invalid EDN");
    pendingChars = values.length > 0 || isIdle(parser) ? 0 : pendingChars + raw.text.length;
    if (pendingChars > ENTRY_CHARS_MAX) throw badHistory(name, start.line, TOO_LONG);
    for (const value of values) {
      const entry = entryOf(value, name, start.line);
      if (entry !== null) lines.push(entry);
      start = raw;
    }
  }
  const isWhole = isIdle(parser) && (!isEnclosed || EDN_END.test(text));
  return { lines, truncated: isWhole ? null : start };
}

/** Skips the log's other messages. */
export function logEntries(text: string, name: string): RecordFile<Entry> {
  const lines: Entry[] = [];
  for (const raw of linesOf(text)) {
    // Only the line break tells a read of 1 from a read of 12 that was cut short.
    if (!raw.isWhole && raw.text.trim() !== "") return { lines, truncated: raw };
    const start = LOG_START.exec(raw.text);
    if (start === null) continue;
    const [, type = "", f = "", rest = ""] = LOG_REST.exec(start[2] ?? "") ?? [];
    if (rest.length > ENTRY_CHARS_MAX) throw badHistory(name, raw.line, TOO_LONG);
    // Failed operations end with free-form error text, and their value is not needed.
    const value =
      type === "fail" || type === "info"
        ? null
        : feed(openParser(), `${withoutClojureLiterals(rest)}\n`)?.[0];
    if (value === undefined) {
      throw badHistory(name, raw.line, "expected a process, :type, :function and EDN value");
    }
    lines.push({
      line: raw.line,
      process: Number(start[1]),
      type,
      f,
      key: undefined,
      value: compact(value),
    });
  }
  return { lines, truncated: null };
}

/** Matches strings, characters and comments too, so that nothing inside them is rewritten. */
const TOKEN = /#?"[^"\\]*(?:\\[\s\S][^"\\]*)*"|\\.|;.*|##(?=NaN|-?Inf)|#'|#[\w./-]+(?=\[)/g;

/** Clojure prints `#"regex"`, `##NaN`, `#'var` and `#object[...]`, which the EDN parser rejects. */
function withoutClojureLiterals(text: string): string {
  if (!/#["#']|#[\w./-]+\[/.test(text)) return text;
  return text.replaceAll(TOKEN, (token) => {
    if (token.startsWith('#"'))
      return `#regex "${token.slice(2, -1).replaceAll(/[\\"]/g, "\\$&")}"`;
    if (token === "##" || token === "#'") return "";
    return token.startsWith("#") ? `${token} ` : token;
  });
}

/** Lines with their line breaks. Long ones are split, as a whole history may be on one line. */
function* piecesOf(body: string): Generator<{ line: number; text: string }> {
  for (const { line, text } of linesOf(body)) {
    const whole = `${text}\n`;
    for (let at = 0; at < whole.length; at += PIECE_CHARS) {
      yield { line, text: whole.slice(at, at + PIECE_CHARS) };
    }
  }
}

/** V8 keeps a string built character by character as a chain of nodes. A copy of it is flat. */
function compact<Value>(value: Value): Value {
  return isSmall(value) ? value : structuredClone(value);
}

function isSmall(value: unknown): boolean {
  if (Array.isArray(value)) return value.length <= 2 && value.every(isSmall);
  return typeof value === "string" ? value.length < 16 : !isFields(value);
}

function openParser(): EDNListParser {
  const parser = new EDNListParser({ listAs: "array" });
  parser.next("(");
  return parser;
}

/** No collection or string is open. */
function isIdle({ stack, state }: EDNListParser): boolean {
  return stack.length === 0 && state === "";
}

/** The values that this text completes. Null on a syntax error. */
function feed(parser: EDNListParser, text: string): readonly (EDNVal | undefined)[] | null {
  try {
    // The parser returns a value only when it sees the next character.
    const values = parser.next(text);
    if (text.endsWith("\n") && isIdle(parser)) values.push(...parser.next(" "));
    return parser.isDone() ? null : values;
  } catch {
    return null;
  }
}

/** Null for an entry of the nemesis, whose process is a keyword. */
function entryOf(value: EDNVal | undefined, name: string, line: number): Entry | null {
  const fields = fieldsOf(value);
  const process = fields.get("process");
  if (keywordOf(process) !== null) return null;
  const type = keywordOf(fields.get("type"));
  // Transactions are often recorded without a function.
  const f =
    !fields.has("f") && Array.isArray(fields.get("value")) ? "txn" : keywordOf(fields.get("f"));
  if (typeof process !== "number" || type === null || f === null) {
    throw badHistory(name, line, "expected a map with a numeric :process, :type and :f");
  }
  return {
    line,
    process,
    type,
    f,
    key: compact(fields.get("key")),
    value: compact(fields.get("value") ?? null),
  };
}

function fieldsOf(value: EDNVal | undefined): ReadonlyMap<string | null, EDNVal> {
  if (typeof value !== "object" || value === null) return new Map();
  if ("tag" in value) return fieldsOf(value.val);
  if (Array.isArray(value) || !("map" in value)) return new Map();
  return new Map(value.map.map(([key, field]) => [keywordOf(key), field]));
}

export function keywordOf(value: unknown): string | null {
  return isFields(value) && typeof value["key"] === "string" ? value["key"] : null;
}
