/** Reads values out of the JSON bodies of replies. */
import { parseNumber } from "../../../check/shared/values.ts";
import { parseExactJson } from "../../../support/input/exact-json.ts";

/** A number that a double cannot hold, such as a 64-bit key, stays a string of its digits. */
function exactValueOf(number: string): number | string {
  const value = parseNumber(number);
  const isHeld = typeof value === "number" && Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  return isHeld ? value : number;
}

/** Undefined if the text is not JSON. For a request or a reply, call `jsonOf`. */
export function parseJson(text: string): unknown {
  try {
    return parseExactJson(text.trim(), exactValueOf);
  } catch {
    return undefined;
  }
}

const parsed = new WeakMap<object, unknown>();

/**
 * The body as plain values, or undefined if it is not JSON. Each message object is parsed once, so
 * callers share the result and must not change it.
 */
export function jsonOf(message: { readonly body: string }): unknown {
  if (!parsed.has(message)) parsed.set(message, parseJson(message.body));
  return parsed.get(message);
}

/**
 * `jsonpath-rfc9535` would refuse paths that the editors accept, such as `$.x-token`, `$.@id` and
 * `$.items.[0]`.
 */
const STEP = /\.?\[(?:(\d+)|'([^']*)'|"([^"]*)")\]|\.([^\s.[\]*()]+)/gy;

/** The keys of a JSONPath that names one value, such as `$.items[0].id`. Null for any other. */
export function keysOf(path: string): readonly string[] | null {
  if (path.startsWith("/")) return null;
  const steps = path.startsWith("$") ? path.slice(1) : `.${path}`;
  const matches = [...steps.matchAll(STEP)];
  if (matches.map(([step]) => step).join("") !== steps) return null;
  return matches.map(([, ...groups]) => groups.join(""));
}

/** Undefined if the keys lead to nothing. An array or a string has a `length`. */
export function valueAt(json: unknown, keys: readonly string[]): unknown {
  return keys.reduce(childOf, json);
}

function childOf(parent: unknown, key: string): unknown {
  if (typeof parent === "string" && key === "length") return Array.from(parent).length;
  if (typeof parent !== "object" || parent === null) return undefined;
  return Object.getOwnPropertyDescriptor(parent, key)?.value;
}

/** A string as it is, and any other value as JSON. Undefined for null or a missing value. */
export function textOfValue(value: unknown): string | undefined {
  if (value === undefined || value === null) return undefined;
  return typeof value === "string" ? value : JSON.stringify(value);
}

export function textAt(json: unknown, keys: readonly string[]): string | undefined {
  return textOfValue(valueAt(json, keys));
}

export function entriesOf(value: unknown): readonly [string, unknown][] {
  return typeof value === "object" && value !== null ? Object.entries(value) : [];
}

/** The JSON with every string and number replaced. */
export function mapLeaves(json: unknown, replace: (leaf: string) => unknown): string {
  return JSON.stringify(json, (_key, value: unknown) =>
    typeof value === "string" || typeof value === "number" ? replace(String(value)) : value,
  );
}
