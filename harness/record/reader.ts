/**
 * Reads the history, events and JSON documents of a run folder. It tolerates a last line that was
 * cut off because the writer was killed.
 */

import { closeSync, openSync, readFileSync, readSync } from "node:fs";
import { StringDecoder } from "node:string_decoder";
import { HarnessError, messageOf } from "../support/errors.ts";
import { type Fields, isFields, type Parsed } from "./parse.ts";
import { knownSchema } from "./schemas.ts";
import { type HistoryLine, RECORD_SCHEMA, type RunEvent } from "./types.ts";
import { EventsDoor } from "./upgrade/events.ts";
import { HistoryDoor } from "./upgrade/history.ts";
import { currentVerdict } from "./upgrade/verdict.ts";

/** Maximum line length in bytes. A list of 64 elements of 100 bytes takes 7 KiB. */
const LINE_MAX = 16 * 1024 * 1024;
const CHUNK_BYTES = 64 * 1024;

/**
 * An unterminated last line that does not parse, because the writer was killed mid-line. Null if
 * the file is complete.
 */
export interface Truncation {
  readonly line: number;
  readonly text: string;
}

export interface RecordFile<Line> {
  readonly lines: readonly Line[];
  readonly truncated: Truncation | null;
}

export interface HistoryFile extends RecordFile<HistoryLine> {
  /** The door has dropped the details of a request file's read-back. */
  readonly hasDroppedReadBack?: true;
}

/**
 * Lines of a history one by one, the header first. Memory holds one line and one chunk.
 *
 * @throws HarnessError BAD_RECORD naming file and line
 */
export function* historyLines(
  path: string,
  door = new HistoryDoor(path),
): Generator<HistoryLine, Truncation | null> {
  let count = 0;
  const parse = (value: unknown): Parsed<HistoryLine> => {
    count += 1;
    if (!isFields(value) || (value["type"] === "header") === (count === 1))
      return door.admit(value);
    const why = count === 1 ? "the first line must be the header" : "a second header";
    return { ok: false, why };
  };
  const truncated = yield* parsedLines(path, parse);
  if (count === 0) throw badRecord(path, 1, "expected a header line, found no complete line");
  return truncated;
}

/** @throws HarnessError BAD_RECORD naming file and line */
export function* eventLines(path: string): Generator<RunEvent, Truncation | null> {
  const door = new EventsDoor(path);
  try {
    return yield* parsedLines(path, (value) => door.admit(value));
  } finally {
    yield* door.release();
  }
}

/** @throws HarnessError BAD_RECORD naming file and line */
export function readHistory(path: string): HistoryFile {
  const door = new HistoryDoor(path);
  const file = collect(historyLines(path, door));
  return door.hasDroppedReadBack ? { ...file, hasDroppedReadBack: true } : file;
}

/** @throws HarnessError BAD_RECORD naming file and line */
export function readEvents(path: string): RecordFile<RunEvent> {
  return collect(eventLines(path));
}

/**
 * A JSON document whose format has only one version, such as a plan.
 *
 * @throws HarnessError BAD_RECORD when it is missing, not an object, or of another schema
 */
export function readDocument(path: string): Fields {
  const document = readObject(path);
  knownSchema(document["schema"], RECORD_SCHEMA, path);
  return document;
}

/**
 * A `verdict.json` in today's format, for a reader that tolerates damaged fields.
 *
 * @throws HarnessError BAD_RECORD
 */
export function readVerdictFields(path: string): Fields {
  return currentVerdict(readObject(path), path);
}

/** @throws HarnessError BAD_RECORD when it is missing or not an object */
export function readObject(path: string): Fields {
  const text = reading(path, () => readFileSync(path, "utf8"));
  const parsed = parseJson(text);
  if (!parsed.ok) throw badRecord(path, null, parsed.why);
  if (!isFields(parsed.value)) throw badRecord(path, null, "expected an object");
  return parsed.value;
}

function collect<Line>(source: Generator<Line, Truncation | null>): RecordFile<Line> {
  const lines: Line[] = [];
  for (;;) {
    const step = source.next();
    if (step.done === true) return { lines, truncated: step.value };
    lines.push(step.value);
  }
}

function* parsedLines<Line>(
  path: string,
  parse: (value: unknown) => Parsed<Line | null>,
): Generator<Line, Truncation | null> {
  for (const { text, line, isWhole } of rawLines(path)) {
    if (text.trim() === "") continue;
    const json = parseJson(text);
    if (!json.ok && !isWhole) return { line, text };
    const parsed = json.ok ? parse(json.value) : json;
    if (!parsed.ok) throw badRecord(path, line, parsed.why);
    if (parsed.value !== null) yield parsed.value;
  }
  return null;
}

interface RawLine {
  readonly text: string;
  /** Counted from 1. */
  readonly line: number;
  /** The line ended with a newline. */
  readonly isWhole: boolean;
}

export function* linesOf(text: string): Generator<RawLine> {
  for (let start = 0, line = 1; start < text.length; line += 1) {
    const lineBreak = text.indexOf("\n", start);
    const end = lineBreak < 0 ? text.length : lineBreak;
    yield { text: text.slice(start, end), line, isWhole: lineBreak >= 0 };
    start = end + 1;
  }
}

function* rawLines(path: string): Generator<RawLine> {
  const file = reading(path, () => openSync(path, "r"));
  try {
    const chunk = Buffer.alloc(CHUNK_BYTES);
    const decoder = new StringDecoder();
    let rest = "";
    let line = 0;
    for (;;) {
      const count = reading(path, () => readSync(file, chunk, 0, CHUNK_BYTES, null));
      if (count === 0) break;
      const [first, ...others] = decoder.write(chunk.subarray(0, count)).split("\n");
      rest += first;
      for (const next of others) {
        line += 1;
        yield { text: rest, line, isWhole: true };
        rest = next;
      }
      if (rest.length > LINE_MAX)
        throw badRecord(path, line + 1, `the line is longer than ${LINE_MAX} bytes`);
    }
    rest += decoder.end();
    if (rest !== "") yield { text: rest, line: line + 1, isWhole: false };
  } finally {
    closeSync(file);
  }
}

export function parseJson(
  text: string,
  parse: (text: string) => unknown = JSON.parse,
): Parsed<unknown> {
  try {
    return { ok: true, value: parse(text) };
  } catch (error: unknown) {
    return { ok: false, why: messageOf(error) };
  }
}

function reading<T>(path: string, act: () => T): T {
  try {
    return act();
  } catch (cause: unknown) {
    const why = messageOf(cause);
    throw new HarnessError("BAD_RECORD", `cannot read ${path}: ${why}`, {
      hint: "Name a run folder or a file in it; docs/reference/record.md lists them.",
      cause,
    });
  }
}

function badRecord(path: string, line: number | null, why: string): HarnessError {
  const place = line === null ? path : `${path}:${line}`;
  return new HarnessError("BAD_RECORD", `${place}: ${why}`, {
    hint: "Compare the line with docs/reference/record.md.",
  });
}
