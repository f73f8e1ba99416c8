/** Recognises the format of a history by its content, and parses it. */

import { isFields } from "../../record/parse.ts";
import type { Truncation } from "../../record/reader.ts";
import type { HistoryLine, Json } from "../../record/types.ts";
import { HistoryDoor } from "../../record/upgrade/history.ts";
import { HarnessError } from "../../support/errors.ts";
import { type AnyOperation, allOperationsOf } from "../shared/operations.ts";
import { fieldOf, idOf, isList, isNumber } from "../shared/values.ts";
import { badHistory } from "./bad-history.ts";
import { ednEntries, entryOf, isEdn, isLog, logEntries } from "./entries.ts";
import { jepsenOperations } from "./jepsen.ts";
import { isJsonArray, jsonEvents } from "./json.ts";
import { MODELS, type ModelName, modelHint, modelOperations, takesNoKeys } from "./models.ts";
import { checkOperationCount } from "./size-limit.ts";

export interface History {
  readonly format: "ndjson" | "json" | "jepsen-edn" | "jepsen-log" | "jepsen-json";
  readonly operations: readonly AnyOperation[];
  readonly truncated: Truncation | null;
  /** Set if the history may follow an unsupported model. It is thrown in place of a failure. */
  readonly doubt?: HarnessError;
  readonly hasDroppedReadBack?: boolean;
}

/**
 * @param model what the operations mean. Default: registers, lists and strings.
 * @throws HarnessError BAD_RECORD naming the file and, if possible, the line
 */
export function parseHistory(text: string, name: string, model?: ModelName): History {
  const format = formatOf(text, name);
  if (format === "json" || format === "ndjson") return { format, ...parseOwn(text, name, model) };
  checkOperationCount(text, name);
  const { lines, truncated } =
    format === "jepsen-json"
      ? jsonEvents(text, name, (event, line) => entryOf(event, name, line))
      : (format === "jepsen-edn" ? ednEntries : logEntries)(text, name);
  // A named process that invokes nothing is a nemesis.
  const clients = new Set<unknown>();
  for (const { type, process } of lines) if (type === "invoke") clients.add(process);
  const entries = lines.filter(
    ({ process, type }) => isNumber(process) || type !== "info" || clients.has(process),
  );
  if (model !== undefined)
    return { format, operations: modelOperations(entries, name, model), truncated };
  const { operations, doubt } = jepsenOperations(entries, name);
  if (doubt === null) return { format, operations, truncated };
  const why = `unsupported shape: ${doubt.why}, so this is not a plain register or list`;
  return { format, operations, truncated, doubt: badHistory(name, doubt.line, why) };
}

function formatOf(text: string, name: string): History["format"] {
  if (!/\S/.test(text)) throw badHistory(name, null, "the history is empty");
  if (isEdn(text)) return "jepsen-edn";
  if (isJsonArray(text) || /^\s*\{/.test(text)) {
    // Faultline's own histories start with a header, and number their operations with `op`.
    const start = text.slice(0, 4_096);
    const isOwn =
      /"op"\s*:|"header"/.test(start) || !/":?type"\s*:\s*":?(invoke|info)"/.test(start);
    if (!isOwn) return "jepsen-json";
    return isJsonArray(text) ? "json" : "ndjson";
  }
  if (isLog(text)) return "jepsen-log";
  throw badHistory(name, 1, "expected NDJSON, a JSON array, Jepsen EDN or a Jepsen log");
}

/**
 * Parses Faultline's own format. In a run's history, an operation that a workload defines names
 * that workload. If no operation names one, all belong to `model`.
 */
function parseOwn(text: string, name: string, model?: ModelName): Omit<History, "format"> {
  const isArray = isJsonArray(text);
  const firstCall = text.lastIndexOf("{", text.indexOf('"invoke"'));
  const implied = /"workload"\s*:/.test(text.slice(firstCall)) ? undefined : model;
  const open = new Map<Json | undefined, Json>();
  let count = 0;
  const refusal = (line: number, why: string): Error =>
    isArray ? badHistory(name, null, `element ${line}: ${why}`) : badHistory(name, line, why);
  const door = new HistoryDoor(name);
  const { lines, truncated } = jsonEvents(text, name, (event, line) => {
    const [type, op, f] = ["type", "op", "f"].map((field) => fieldOf(event, field));
    if (type === "invoke") open.set(op, event);
    const parsed = door.admit(asRecorded(event, open.get(op), implied));
    if (type !== "invoke") open.delete(op);
    if (!parsed.ok) throw refusal(line, parsed.why + (typeof f === "string" ? modelHint(f) : ""));
    count += 1;
    if (isArray || (type === "header") === (count === 1)) return parsed.value;
    throw refusal(line, count === 1 ? "the first line must be the header" : "a second header");
  });
  if (count === 0 && !isArray) throw badHistory(name, 1, "expected a complete header line");
  const mixed = model === undefined ? null : mixedStores(lines, model);
  if (mixed !== null) throw badHistory(name, null, mixed);
  try {
    const dropped = door.hasDroppedReadBack && { hasDroppedReadBack: true };
    return { operations: allOperationsOf(lines), truncated, ...dropped };
  } catch (error: unknown) {
    throw error instanceof HarnessError ? badHistory(name, null, error.message) : error;
  }
}

/** Rewrites the event as a run records it, with strings for keys and for registers' values. */
function asRecorded(event: Json, invocation: Json | undefined, model?: ModelName): unknown {
  if (!isFields(event)) return event;
  const { type, seed = null, key, expected, value = null } = event;
  const workload = fieldOf(invocation, "workload") ?? event["workload"] ?? model;
  if (type === "header") return isNumber(seed) ? { ...event, seed: 0 } : event;
  if (workload !== undefined) return Object.assign(event, { workload, key: idOf(key ?? "") });
  const isListed = type === "ok" && fieldOf(invocation, "f") === "list" && isList(value);
  const result = isListed ? value.map(idOf) : idOrNil(value);
  return Object.assign(event, { key: idOrNil(key), expected: idOrNil(expected), value: result });
}

function idOrNil(value: Json | undefined): string | null | undefined {
  return value === null || value === undefined ? value : idOf(value);
}

/** Why the operations of a model do not all concern one store, or null. */
function mixedStores(lines: readonly HistoryLine[], model: ModelName): string | null {
  const calls = lines.flatMap((line) => (line.type === "invoke" && line.workload ? line : []));
  if (calls.some(({ vm }) => vm !== calls[0]?.vm))
    return '--model checks one VM; split the history by its field "vm"';
  const reads = calls.filter(({ f }) => f === "read" && MODELS[model].functions.includes(f));
  return reads.some(({ key }) => key !== reads[0]?.key) ? takesNoKeys(model) : null;
}
