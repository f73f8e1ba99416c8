/** Reads values out of the JSON bodies of replies. */

const TOKEN = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
/** A double holds this many digits exactly. */
const DIGITS_MAX = 15;

/** Long numbers, such as 64-bit keys, become strings. Undefined if the text is not JSON. */
export function parseJson(text: string): unknown {
  const exact = (token: string): string =>
    token.length > DIGITS_MAX && !token.startsWith('"') ? `"${token}"` : token;
  try {
    return JSON.parse(text.trim().replace(TOKEN, exact));
  } catch {
    return undefined;
  }
}

const STEP = /\.?\[(?:(\d+)|'([^']*)'|"([^"]*)")\]|\.([^\s.[\]*()]+)/gy;

/** The keys of a JSONPath that names one value, such as `$.items[0].id`. Null for any other. */
export function keysOf(path: string): readonly string[] | null {
  if (path.startsWith("/")) return null;
  const steps = path.startsWith("$") ? path.slice(1) : `.${path}`;
  const matches = [...steps.matchAll(STEP)];
  if (matches.map(([step]) => step).join("") !== steps) return null;
  return matches.map(([, ...groups]) => groups.join(""));
}

/** A string as it is, and any other value as JSON. Undefined for null or a missing value. */
export function textAt(json: unknown, keys: readonly string[]): string | undefined {
  const found = keys.reduce((value, key) => new Map(entriesOf(value)).get(key), json);
  if (found === undefined || found === null) return undefined;
  return typeof found === "string" ? found : JSON.stringify(found);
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
