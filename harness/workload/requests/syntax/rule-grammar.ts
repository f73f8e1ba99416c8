/**
 * The grammar of one rule, as `# @expect` and `# @undone` state it. It accepts a line only if all
 * of it has a meaning. Stray text in a value would make `!=` and `lacks` hold for every reply.
 */
import { parseJson } from "./json.ts";
import type { ReplyField } from "./scripts.ts";

const OPERATORS = ["==", "!=", "<", "<=", ">", ">=", "contains", "lacks"] as const;
export type Operator = (typeof OPERATORS)[number];

export interface Operand {
  /** `quoted` and `bare` may have variables. A `bare` text that spells a number is that number. */
  readonly kind: "null" | "path" | "quoted" | "bare" | "json";
  readonly text: string;
}

export interface Comparison {
  readonly subject: ReplyField;
  readonly operator: Operator;
  readonly operand: Operand;
}

/** Says how to correct a rule that cannot be read. */
export interface Unreadable {
  readonly hint: string;
}

const PATH = String.raw`\$(?:\['[^']*'\]|\["[^"]*"\]|[^\s'"])*`;
const STATUSES = /^status(?:\s*==)?((?:[\s,]+[1-5](?:\d\d|xx))+)$/;
const COMPARISON = new RegExp(String.raw`^(?:header\s+([\w-]+)|body|(${PATH}))\s+(\S+)\s+(.+)$`);
const WHOLE_PATH = new RegExp(String.raw`^(?=\$[.[])${PATH}$`);
const VARIABLE = /\{\{[^{}]*\}\}/g;
const QUOTED = /^"((?:[^"\\]|\\["\\])*)"$|^'([^']*)'$/;
/** A word, a number or a URL. It has none of the punctuation that could end a statement. */
const BARE = /^(?!\+|-?\.\d|=|.*&&)#?[\p{L}\p{N}_/.:@%+=?&~-]*[\p{L}\p{N}_/=%]$/u;
/** How other languages spell the constants of JSON. */
const CONSTANT = /^(?:true|false|null|none|nil|undefined)$/i;
export const NUMBER = /^-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][-+]?\d+)?$/;

const EXAMPLES =
  'Examples: # @expect status 201 409, # @expect $.ok == true, # @expect body contains "Saved".';
const QUOTING = `A rule has one value. Put a text in straight quotes: "a b", or 'a "b" \\c'. Start a remark with " # ", and give each rule its own line.`;

/** Such as `201` or `2xx`. Undefined for any other rule. */
export function statusesIn(rule: string): readonly string[] | undefined {
  return STATUSES.exec(rule)?.[1]?.match(/\w+/g) ?? undefined;
}

export function comparisonIn(rule: string): Comparison | Unreadable {
  const [, header, path = "*", word, value = ""] = COMPARISON.exec(rule) ?? [];
  const operator = OPERATORS.find((known) => known === word);
  if (word === undefined) return { hint: EXAMPLES };
  if (operator === undefined) return { hint: `The operators are ${OPERATORS.join(", ")}.` };
  const operand = operandIn(value, operator);
  if ("hint" in operand) return operand;
  const section = header === undefined ? "body" : "headers";
  return { subject: { section, path: header ?? path }, operator, operand };
}

export function isRule(text: string): boolean {
  return statusesIn(text) !== undefined || !("hint" in comparisonIn(text));
}

export function operandIn(text: string, operator: Operator): Operand | Unreadable {
  if (WHOLE_PATH.test(text)) return { kind: "path", text };
  const filled = text.replace(VARIABLE, "1");
  if (/^[<>]/.test(operator) && !NUMBER.test(filled))
    return { hint: `${operator} compares with a number, a path or a variable.` };
  const [, double, single] = QUOTED.exec(text) ?? [];
  const quoted = double?.replace(/\\(.)/g, "$1") ?? single;
  if (quoted !== undefined) return { kind: "quoted", text: quoted };
  if (text === "null" && /^[=!]=$/.test(operator)) return { kind: "null", text };
  if (CONSTANT.test(text) && !["true", "false", "null"].includes(text))
    return { hint: `Write true, false or null, or "${text}" for that text.` };
  if (BARE.test(filled)) return { kind: "bare", text };
  const isJson = /^[[{]/.test(text) && parseJson(text) !== undefined;
  return isJson ? { kind: "json", text } : { hint: QUOTING };
}
