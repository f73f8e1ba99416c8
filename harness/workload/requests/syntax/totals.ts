/** Reads the `# @total` lines of a `.http` request file. Each names a number in a read's reply. */
import { jsonOf, keysOf, valueAt } from "./json.ts";
import { type Line, mistake } from "./mistake.ts";
import type { Block } from "./syntax.ts";

const DECIMAL = /^\s*[+-]?\d+(\.\d+)?\s*$/;

export function isTotalPath(text: string): boolean {
  return text.startsWith("$") && keysOf(text) !== null;
}

export function totalLinesOf({ directives }: Block): readonly Line[] {
  return directives.filter(({ name }) => name === "total");
}

/** @throws HarnessError BAD_SCENARIO */
export function totalPathsOf(block: Block): readonly string[] {
  const lines = totalLinesOf(block);
  const wrong = lines.find(({ text }) => !isTotalPath(text));
  if (wrong === undefined) return [...new Set(lines.map(({ text }) => text))];
  const hint = "Write one path on each line, as in # @total $.balance. The proof learns the step.";
  throw mistake(wrong, `cannot read the total "${wrong.text}"`, hint);
}

/** NaN unless the value is a number, or a string with one. */
export function numberOf(value: unknown): number {
  const isNumber = typeof value === "number" || (typeof value === "string" && DECIMAL.test(value));
  return isNumber ? Number(value) : Number.NaN;
}

export function numberIn(reply: { readonly body: string }, path: string): number {
  return numberOf(valueAt(jsonOf(reply), keysOf(path) ?? []));
}

/** The paths of all numbers in a reply, with their values. */
export function numbersIn(json: unknown, path = "$"): readonly (readonly [string, number])[] {
  if (typeof json !== "object" || json === null)
    return Number.isNaN(numberOf(json)) ? [] : [[path, numberOf(json)]];
  return Object.entries(json).flatMap(([key, value]) => {
    const step = /^[a-z_]\w*$/i.test(key) ? `.${key}` : `[${JSON.stringify(key)}]`;
    return numbersIn(value, `${path}${Array.isArray(json) ? `[${key}]` : step}`);
  });
}
