/** Converts between Jepsen's two notations. Its JSON writes keywords as strings. */
import { type EDNVal, toEDNString } from "edn-data";
import { isFields } from "../../record/parse.ts";
import { linesOf, parseJson, type RecordFile } from "../../record/reader.ts";
import type { Json } from "../../record/types.ts";
import { badHistory } from "./bad-history.ts";
import type { Entry } from "./jepsen-syntax.ts";

/** Faultline's own histories start with a header, and number their operations with `op`. */
export function isJepsenJson(text: string): boolean {
  const start = text.slice(0, 4_096);
  return /"type"\s*:\s*"(invoke|info)"/.test(start) && !/"op"\s*:|"header"/.test(start);
}

/** @param events the elements of a JSON array, which count as lines */
export function jsonEntries(events: readonly unknown[], name: string): readonly Entry[] {
  return events.flatMap((event, index) => entryOf(event, name, index + 1) ?? []);
}

export function ndjsonEntries(text: string, name: string): RecordFile<Entry> {
  const lines: Entry[] = [];
  for (const raw of linesOf(text)) {
    if (raw.text.trim() === "") continue;
    const json = parseJson(raw.text);
    if (!json.ok && !raw.isWhole) return { lines, truncated: raw };
    if (!json.ok) throw badHistory(name, raw.line, json.why);
    const entry = entryOf(json.value, name, raw.line);
    if (entry !== null) lines.push(entry);
  }
  return { lines, truncated: null };
}

/** Null for an event of the nemesis. */
function entryOf(event: unknown, name: string, line: number): Entry | null {
  const {
    process,
    type,
    key,
    value = null,
    f = Array.isArray(value) ? "txn" : null,
  } = isFields(event) ? event : {};
  if (process === "nemesis" || process === ":nemesis") return null;
  if (typeof process !== "number" || typeof type !== "string" || typeof f !== "string") {
    throw badHistory(name, line, 'expected an object with a numeric "process", "type" and "f"');
  }
  return { line, process, type, f, key: key === undefined ? key : ednOf(key), value: ednOf(value) };
}

function ednOf(value: unknown): EDNVal {
  if (Array.isArray(value)) return value.some(isNested) ? value.map(ednOf) : (value as EDNVal);
  if (!isFields(value)) return value as EDNVal;
  return { map: Object.entries(value).map(([key, field]) => [key, ednOf(field)]) };
}

const isNested = (value: unknown): boolean => typeof value === "object" && value !== null;

/** Sets become arrays, and keywords strings. */
export function jsonOf(value: EDNVal): Json {
  if (typeof value === "bigint")
    return Number.isSafeInteger(Number(value)) ? Number(value) : `${value}`;
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.some(isWrapped) ? value.map(jsonOf) : (value as Json);
  if ("key" in value) return value.key;
  if ("set" in value && Array.isArray(value.set)) return value.set.map(jsonOf);
  if (!("map" in value)) return toEDNString(value);
  return Object.fromEntries(value.map.map(([key, field]) => [keyOf(jsonOf(key)), jsonOf(field)]));
}

const keyOf = (key: Json): string => (typeof key === "string" ? key : JSON.stringify(key));

const isWrapped = (value: unknown): boolean => isNested(value) || typeof value === "bigint";
