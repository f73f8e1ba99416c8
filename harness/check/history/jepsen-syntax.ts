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
const LOG_START = /(?:^[ \t]*|jepsen\.[\w.-]+(?::| +-)[ \t]+)(\d+)[ \t]+:(.*)/m;
const LOG_REST = /^(\w+)\s+:(\S+)\s+(\S.*)/;

export const isEdn = (text: string): boolean => EDN_START.test(text);
export const isLog = (text: string): boolean => LOG_START.test(text);

export function ednEntries(text: string, name: string): RecordFile<Entry> {
  const isEnclosed = EDN_START.exec(text)?.[2] !== "";
  const body = isEnclosed ? text.replace(EDN_START, "$1").replace(EDN_END, "$1") : text;
  const parser = openParser();
  const lines: Entry[] = [];
  let start = { line: 1, text: "" };
  for (const raw of linesOf(body)) {
    if (isIdle(parser)) start = raw;
    const values = feed(parser, raw.text);
    if (values === null) throw badHistory(name, raw.line, "invalid EDN");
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
    // Failed operations end with free-form error text, and their value is not needed.
    const value = type === "fail" || type === "info" ? null : feed(openParser(), rest)?.[0];
    if (value === undefined) {
      throw badHistory(name, raw.line, "expected a process, :type, :function and EDN value");
    }
    lines.push({ line: raw.line, process: Number(start[1]), type, f, key: undefined, value });
  }
  return { lines, truncated: null };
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

/** The values that this line completes. Null on a syntax error. */
function feed(parser: EDNListParser, line: string): readonly (EDNVal | undefined)[] | null {
  try {
    // The parser returns a value only when it sees the next character.
    const values = parser.next(`${line}\n`);
    if (isIdle(parser)) values.push(...parser.next(" "));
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
  const [type, f] = [keywordOf(fields.get("type")), keywordOf(fields.get("f"))];
  if (typeof process !== "number" || type === null || f === null) {
    throw badHistory(name, line, "expected a map with :process, :type and :f");
  }
  return { line, process, type, f, key: fields.get("key"), value: fields.get("value") ?? null };
}

function fieldsOf(value: EDNVal | undefined): ReadonlyMap<string | null, EDNVal> {
  if (typeof value !== "object" || value === null) return new Map();
  if ("tag" in value) return fieldsOf(value.val);
  if (Array.isArray(value) || !("map" in value)) return new Map();
  return new Map(value.map.map(([key, field]) => [keywordOf(key), field]));
}

function keywordOf(value: unknown): string | null {
  return isFields(value) && typeof value["key"] === "string" ? value["key"] : null;
}
