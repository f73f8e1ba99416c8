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
import { type AnyOperation, allOperationsOf } from "../operations.ts";
import { badHistory } from "./bad-history.ts";
import { jepsenOperations } from "./jepsen.ts";
import { isJepsenJson, jsonEntries, ndjsonEntries } from "./jepsen-json.ts";
import { modelOperations } from "./jepsen-model.ts";
import { type Entry, ednEntries, isEdn, isLog, logEntries } from "./jepsen-syntax.ts";
import type { ModelName } from "./models.ts";
import { checkOperationCount } from "./size-limit.ts";

export interface History {
  readonly format: "ndjson" | "json" | "jepsen-edn" | "jepsen-log" | "jepsen-json";
  readonly operations: readonly AnyOperation[];
  readonly truncated: Truncation | null;
  /** Set if the history may follow an unsupported model. It is thrown in place of a failure. */
  readonly doubt?: HarnessError;
}

/**
 * @param model what a Jepsen history's operations mean. Default: registers, lists and strings.
 * @throws HarnessError BAD_RECORD naming the file and, if possible, the line
 */
export function parseHistory(text: string, name: string, model?: ModelName): History {
  const format = formatOf(text, name);
  if (format === "json" || format === "ndjson") {
    const { lines, truncated } = (format === "json" ? parseLines : parseHistoryText)(text, name);
    try {
      return { format, operations: allOperationsOf(lines), truncated };
    } catch (error: unknown) {
      throw error instanceof HarnessError ? badHistory(name, null, error.message) : error;
    }
  }
  checkOperationCount(text, name);
  const { lines, truncated } = JEPSEN_READERS[format](text, name);
  if (model !== undefined)
    return { format, operations: modelOperations(lines, name, model), truncated };
  const { operations, doubt } = jepsenOperations(lines, name);
  if (doubt === null) return { format, operations, truncated };
  const why = `unsupported shape: ${doubt.why}, so this is not a plain register or list`;
  return { format, operations, truncated, doubt: badHistory(name, doubt.line, why) };
}

const JEPSEN_READERS = {
  "jepsen-edn": ednEntries,
  "jepsen-log": logEntries,
  "jepsen-json"(text: string, name: string): RecordFile<Entry> {
    if (!ARRAY_START.test(text)) return ndjsonEntries(text, name);
    const { lines, truncated } = parseArray(text, name);
    return { lines: jsonEntries(lines, name), truncated };
  },
};

const ARRAY_START = /^\s*\[\s*[{\]]/;

function formatOf(text: string, name: string): History["format"] {
  if (isEdn(text)) return "jepsen-edn";
  if (ARRAY_START.test(text)) return isJepsenJson(text) ? "jepsen-json" : "json";
  if (/^\s*(?:\{|$)/.test(text)) return isJepsenJson(text) ? "jepsen-json" : "ndjson";
  if (isLog(text)) return "jepsen-log";
  throw badHistory(name, 1, "expected NDJSON, a JSON array, Jepsen EDN or a Jepsen log");
}

function parseArray(text: string, name: string): RecordFile<unknown> {
  let json = parseJson(text);
  let truncated: Truncation | null = null;
  if (!json.ok && !/\}[\s,]*\]\s*$/.test(text)) {
    const complete = text.slice(0, text.lastIndexOf("}") + 1);
    const repaired = parseJson(`${complete}]`);
    if (repaired.ok) json = repaired;
    truncated = { line: complete.split("\n").length, text: text.slice(complete.length) };
  }
  if (!json.ok) throw badHistory(name, null, json.why);
  return { lines: [json.value].flat(), truncated };
}

function parseLines(text: string, name: string): RecordFile<HistoryLine> {
  const { lines: elements, truncated } = parseArray(text, name);
  const lines = elements.map((element, index) => {
    const parsed = parseHistoryLine(element);
    if (!parsed.ok) throw badHistory(name, null, `element ${index + 1}: ${parsed.why}`);
    return parsed.value;
  });
  return { lines, truncated };
}
