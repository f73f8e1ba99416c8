/** Splits a Jepsen history into entries, and matches each invocation with its completion. */
import { linesOf, type RecordFile } from "../../record/reader.ts";
import type { Json } from "../../record/types.ts";
import type { Operation, OperationEnd } from "../shared/operations.ts";
import { isList, keywordOf, namedField } from "../shared/values.ts";
import { badHistory } from "./bad-history.ts";
import { EdnReader, InvalidEdn, parseEdn, UnfinishedEdn } from "./edn.ts";

/** An invocation or a completion. */
export interface Entry {
  readonly line: number;
  readonly process: number | string;
  readonly type: string;
  readonly f: string;
  readonly key: Json | undefined;
  readonly value: Json;
}

/** Comments, the bracket of an optional enclosing collection, and the start of a map. */
const EDN_START = /^(?:\s*;.*\r?\n)*\s*[[(]?(?:\s*;.*\r?\n)*\s*(?:#[\w./-]+\s*)?\{\s*:/;
/** The process number starts the line (history.txt) or follows the logger's name (jepsen.log). */
const LOG_START = /(?:^[ \t]*|jepsen\.[\w.-]+(?::| +-)?[ \t]+)(\d+)[ \t]+:(.*)/m;
const LOG_REST = /^(\w+)\s+:(\S+)\s+(\S.*)/;

export const isEdn = (text: string): boolean => EDN_START.test(text);
export const isLog = (text: string): boolean => LOG_START.test(text);

export function ednEntries(text: string, name: string): RecordFile<Entry> {
  const reader = new EdnReader(text);
  const closer = { "[": "]", "(": ")" }[reader.peek()] ?? "";
  reader.offset += closer.length;
  const lines: Entry[] = [];
  let line = 1;
  let lineEnd = text.indexOf("\n");
  const nextCharacter = (): string => {
    const next = reader.peek();
    for (; next !== "" && lineEnd >= 0 && lineEnd < reader.offset; line += 1) {
      lineEnd = text.indexOf("\n", lineEnd + 1);
    }
    return next;
  };
  try {
    while (nextCharacter() !== closer) {
      const event = reader.read();
      const entry = event === undefined ? null : entryOf(event, name, line);
      if (entry !== null) lines.push(entry);
    }
  } catch (error: unknown) {
    if (error instanceof UnfinishedEdn) return { lines, truncated: { line, text: "" } };
    throw error instanceof InvalidEdn ? badHistory(name, line, error.message) : error;
  }
  reader.offset += closer.length;
  if (nextCharacter() !== "") throw badHistory(name, line, "invalid EDN: text follows the history");
  return { lines, truncated: null };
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
    const value = type === "fail" || type === "info" ? null : parseEdn(rest);
    if (value === undefined) {
      throw badHistory(name, raw.line, "expected a process, :type, :function and EDN value");
    }
    lines.push({ line: raw.line, process: Number(start[1]), type, f, key: undefined, value });
  }
  return { lines, truncated: null };
}

const FIELDS = ["process", "type", "f", "key", "value"];

/** Reads a map of EDN or an object of JSON. Null for an event of the nemesis. */
export function entryOf(event: Json, file: string, line: number): Entry | null {
  const [who, kind, called, key, value = null] = FIELDS.map((name) => namedField(event, name));
  const process = typeof who === "number" ? who : keywordOf(who);
  if (process === "nemesis") return null;
  const type = keywordOf(kind);
  // Transactions are often recorded without a function.
  const f = called === undefined && isList(value) ? "txn" : keywordOf(called);
  if (process !== null && type !== null && f !== null)
    return { line, process, type, f, key, value };
  if (typeof process === "string" && type === "info") return null;
  throw badHistory(file, line, "expected an event with a :process, a :type and an :f");
}

/** An entry and its place in the file, which serves as its time. */
export interface Placed {
  readonly entry: Entry;
  readonly at: number;
}

interface Pair extends Placed {
  completion: Placed | null;
}

const COMPLETIONS = ["ok", "fail", "info"];

/** In invocation order. @throws HarnessError BAD_RECORD naming the line */
export function pairsOf(entries: readonly Entry[], name: string): readonly Readonly<Pair>[] {
  const pairs: Pair[] = [];
  const open = new Map<Entry["process"], Pair>();
  for (const [at, entry] of entries.entries()) {
    const { process, type, f, line } = entry;
    const pending = open.get(process);
    if (type === "invoke") {
      if (pending !== undefined) {
        const why = `process ${process} has not completed its operation on line ${pending.entry.line}`;
        throw badHistory(name, line, why);
      }
      const pair = { entry, at, completion: null };
      pairs.push(pair);
      open.set(process, pair);
      continue;
    }
    if (pending?.entry.f !== f) {
      throw badHistory(name, line, `process ${process} completes a :${f} that it did not invoke`);
    }
    if (!COMPLETIONS.includes(type)) {
      throw badHistory(name, line, `expected :invoke, :ok, :fail or :info, got :${type}`);
    }
    pending.completion = { entry, at };
    open.delete(process);
  }
  return pairs;
}

/** The fields of an operation that no model interprets. A named process has the number -1. */
export function originOf({ entry: { line, process }, at }: Placed): Origin {
  const number = typeof process === "number" ? process : -1;
  return { op: at, line, process: number, role: "load", site: null, invokedAt: at };
}

type Origin = Pick<Operation, "op" | "line" | "process" | "role" | "site" | "invokedAt">;

/** @param resultOf reads the result of a successful operation */
export function endOf<Result>(
  completion: Placed | null,
  resultOf: (entry: Entry) => Result,
): OperationEnd<Result> {
  if (completion === null || completion.entry.type === "info") return { kind: "info" };
  const { entry, at } = completion;
  if (entry.type === "fail") return { kind: "fail", at, error: "failed" };
  return { kind: "ok", at, value: resultOf(entry) };
}
