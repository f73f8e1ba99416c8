/** Reads the events of a JSON history, in one array or one to a line, without rounding numbers. */
import { linesOf, parseJson, type RecordFile } from "../../record/reader.ts";
import type { Json } from "../../record/types.ts";
import { parseExactJson } from "../../support/input/exact-json.ts";
import { isList, literal, parseNumber } from "../shared/values.ts";
import { badHistory } from "./bad-history.ts";
import { DEPTH_MAX, TOO_DEEP } from "./edn.ts";

export const isJsonArray = (text: string): boolean => /^\s*\[\s*[{\]]/.test(text);

/** Also matches whole strings, to skip the brackets inside them. */
const BRACKET = /"[^"\\]*(?:\\.[^"\\]*)*"?|[[\]{}]/g;

/**
 * @param convert gets each event with its line, or its place in the array. Null drops the event.
 * @throws HarnessError BAD_RECORD
 */
export function jsonEvents<Event>(
  text: string,
  name: string,
  convert: (event: Json, line: number) => Event | null,
): RecordFile<Event> {
  const lines: Event[] = [];
  const add = (event: Json, line: number, length = text.length): void => {
    // Each level takes two brackets, so most lines are too short to need the search.
    if (length > 2 * DEPTH_MAX && isTooDeep(event, 0)) throw badHistory(name, line, TOO_DEEP);
    const converted = convert(event, line);
    if (converted !== null) lines.push(converted);
  };
  if (isJsonArray(text)) {
    const { lines: events, truncated } = parseArray(text, name);
    for (const [index, event] of events.entries()) add(event, index + 1);
    return { lines, truncated };
  }
  for (const raw of linesOf(text)) {
    if (raw.text.trim() === "") continue;
    const json = parseExactly(raw.text);
    if (!json.ok && !raw.isWhole) return { lines, truncated: raw };
    if (!json.ok) throw badHistory(name, raw.line, json.why);
    add(json.value as Json, raw.line, raw.text.length);
  }
  return { lines, truncated: null };
}

function parseExactly(text: string): ReturnType<typeof parseJson> {
  return parseJson(text, () => parseExactJson(text, (it) => parseNumber(it) ?? literal(it)));
}

function parseArray(text: string, name: string): RecordFile<Json> {
  const json = parseExactly(text);
  if (json.ok) return { lines: json.value as Json[], truncated: null };
  let depth = 0;
  let end = 0;
  for (const { 0: token, index } of text.matchAll(BRACKET)) {
    if (token === "[" || token === "{") depth += 1;
    if (token === "]" || token === "}") depth -= 1;
    if (token === "}" && depth === 1) end = index + 1;
  }
  const complete = text.slice(0, end);
  const repaired = depth > 0 ? parseExactly(`${complete}]`) : json;
  if (!repaired.ok) throw badHistory(name, null, json.why);
  const truncated = { line: complete.split("\n").length, text: text.slice(end) };
  return { lines: repaired.value as Json[], truncated };
}

function isTooDeep(value: Json, depth: number): boolean {
  if (typeof value !== "object" || value === null) return false;
  const items: readonly Json[] = isList(value) ? value : Object.values(value);
  return depth > DEPTH_MAX || items.some((item) => isTooDeep(item, depth + 1));
}
