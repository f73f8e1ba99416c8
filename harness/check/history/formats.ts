/** Recognises the format of a history by its content, and parses it. */

import { parseHistoryLine } from "../../record/parse.ts";
import {
  parseHistoryText,
  parseJson,
  type RecordFile,
  type Truncation,
} from "../../record/reader.ts";
import type { HistoryLine } from "../../record/types.ts";
import { HarnessError } from "../../support/errors.ts";
import { type Operation, operationsOf } from "../operations.ts";
import { badHistory } from "./bad-history.ts";
import { jepsenOperations } from "./jepsen.ts";
import { ednEntries, isEdn, isLog, logEntries } from "./jepsen-syntax.ts";
import { checkOperationCount } from "./size-limit.ts";

export interface History {
  readonly format: "ndjson" | "json" | "jepsen-edn" | "jepsen-log";
  readonly operations: readonly Operation[];
  readonly truncated: Truncation | null;
  /** Set if the history may follow an unsupported model. It is thrown in place of a failure. */
  readonly doubt?: HarnessError;
}

/** @throws HarnessError BAD_RECORD naming the file and, if possible, the line */
export function parseHistory(text: string, name: string): History {
  const format = formatOf(text, name);
  if (format === "jepsen-edn" || format === "jepsen-log") {
    checkOperationCount(text, name);
    const { lines, truncated } = (format === "jepsen-edn" ? ednEntries : logEntries)(text, name);
    const { operations, doubt } = jepsenOperations(lines, name);
    if (doubt === null) return { format, operations, truncated };
    const why = `unsupported shape: ${doubt.why}, so this is not a plain register or list`;
    return { format, operations, truncated, doubt: badHistory(name, doubt.line, why) };
  }
  const { lines, truncated } = (format === "json" ? parseArray : parseHistoryText)(text, name);
  try {
    return { format, operations: operationsOf(lines), truncated };
  } catch (error: unknown) {
    throw error instanceof HarnessError ? badHistory(name, null, error.message) : error;
  }
}

function formatOf(text: string, name: string): History["format"] {
  if (isEdn(text)) return "jepsen-edn";
  if (/^\s*\[\s*[{\]]/.test(text)) return "json";
  if (/^\s*(?:\{|$)/.test(text)) return "ndjson";
  if (isLog(text)) return "jepsen-log";
  throw badHistory(name, 1, "expected NDJSON, a JSON array, Jepsen EDN or a Jepsen log");
}

function parseArray(text: string, name: string): RecordFile<HistoryLine> {
  let json = parseJson(text);
  let truncated: Truncation | null = null;
  if (!json.ok && !/\}[\s,]*\]\s*$/.test(text)) {
    const complete = text.slice(0, text.lastIndexOf("}") + 1);
    const repaired = parseJson(`${complete}]`);
    if (repaired.ok) json = repaired;
    truncated = { line: complete.split("\n").length, text: text.slice(complete.length) };
  }
  if (!json.ok) throw badHistory(name, null, json.why);
  const lines = [json.value].flat().map((element, index) => {
    const parsed = parseHistoryLine(element);
    if (!parsed.ok) throw badHistory(name, null, `element ${index + 1}: ${parsed.why}`);
    return parsed.value;
  });
  return { lines, truncated };
}
