/**
 * Represents and compares the keys and values of a history, for every model and file format. Two
 * values are equal if they have the same type and content: `1`, `1N` and `1.0` are one number, and
 * `"1"` and `:1` differ from it.
 *
 * A value is JSON, in which a number stands for the decimal that it prints as. What JSON cannot
 * hold (other numbers, keywords, sets) is an object with one reserved field.
 */
import type { Json } from "../../record/types.ts";

const MARK = "\0";
const SET = `${MARK}set`;

/** A keyword, a symbol, a tagged value or a number that a double would round. */
export const literal = (text: string): Json => ({ [MARK]: text });
export const setOf = (members: readonly Json[]): Json => ({ [SET]: members });

export const isList = (value: Json | undefined): value is readonly Json[] => Array.isArray(value);

export function fieldOf(value: Json | undefined, name: string): Json | undefined {
  return typeof value !== "object" || value === null || isList(value) ? undefined : value[name];
}

/** The field of a map under `:name`, `"name"` or `":name"`. */
export function namedField(map: Json, name: string): Json | undefined {
  return fieldOf(map, name) ?? fieldOf(map, `${MARK}:${name}`) ?? fieldOf(map, `:${name}`);
}

function literalText(value: Json | undefined): string | null {
  const text = fieldOf(value, MARK);
  return typeof text === "string" ? text : null;
}

/** The name in `:ok`, `"ok"` or `":ok"`, the ways in which a history spells a keyword. */
export function keywordOf(value: Json | undefined): string | null {
  if (typeof value === "string") return value.startsWith(":") ? value.slice(1) : value;
  const text = literalText(value);
  return text?.startsWith(":") === true ? text.slice(1) : null;
}

/** The elements of a list or a set. Null for any other value. */
export function membersOf(value: Json): readonly Json[] | null {
  const members = fieldOf(value, SET) ?? value;
  return isList(members) ? members : null;
}

export function isCollection(value: Json): value is Extract<Json, object> {
  return typeof value === "object" && value !== null && literalText(value) === null;
}

/** The value in EDN. Two values have the same text exactly if they are equal. */
export function textOf(value: Json): string {
  if (value === null) return "nil";
  if (typeof value !== "object") return JSON.stringify(value);
  if (isList(value)) return `[${value.map(textOf).join(" ")}]`;
  const members = membersOf(value);
  if (members !== null) return `#{${members.map(textOf).sort().join(" ")}}`;
  const entry = ([id, field]: [string, Json]): string => `${textOfId(id)} ${textOf(field)}`;
  return literalText(value) ?? `{${Object.entries(value).map(entry).sort().join(", ")}}`;
}

/** Identifies a value where only strings fit: in a register, or as a map's key. */
export function idOf(value: Json): string {
  return typeof value === "string" && isStringId(value) ? value : MARK + textOf(value);
}

/** A string is its own id, so that appends can concatenate it. */
export const isStringId = (id: string): boolean => !id.startsWith(MARK);
export const textOfId = (id: string): string => (isStringId(id) ? textOf(id) : id.slice(1));

/** A numerator and a positive denominator, in lowest terms. */
type Fraction = readonly [bigint, bigint];

const SHORT_INTEGER = /^-?\d{1,15}$/;
/** The bounds keep a damaged file from costing unbounded time and memory. */
const DECIMAL = /^([-+]?\d{1,2000})(?:\.(\d{0,2000}))?(?:[eE]([-+]?0*\d{1,3}))?[NM]?$/;
/** Not EDN, but Clojure reads it. */
const HEXADECIMAL = /^0x[\da-f]{1,2000}$/i;
const RATIO = /^([-+]?\d{1,2000})\/([1-9]\d{0,1999})$/;

/** Reads a number of JSON or EDN without rounding it. Null if the text is not a number. */
export function parseNumber(text: string): Json {
  if (SHORT_INTEGER.test(text)) return Number(text);
  const fraction = parseFraction(text);
  return fraction === null ? null : numberOf(fraction);
}

export const isNumber = (value: Json): boolean =>
  typeof value === "number" || parseFraction(literalText(value) ?? "") !== null;

/** The exact sum of values that `isNumber` accepts. */
export function sumOf(numbers: readonly Json[]): Json {
  let top = 0n;
  let bottom = 1n;
  for (const number of numbers) {
    const [over = 0n, under = 1n] = parseFraction(textOf(number)) ?? [];
    [top, bottom] = reduced(top * under + over * bottom, bottom * under);
  }
  return numberOf([top, bottom]);
}

/** The sign of `a - b`, without rounding. Undefined unless both texts are numbers. */
export function compareNumbers(a: string, b: string): number | undefined {
  const left = parseFraction(a);
  const right = parseFraction(b);
  if (left === null || right === null) return undefined;
  return Math.sign(Number(left[0] * right[1] - right[0] * left[1]));
}

function parseFraction(text: string): Fraction | null {
  if (HEXADECIMAL.test(text)) return [BigInt(text), 1n];
  const [, digits, decimals = "", exponent = "0"] = DECIMAL.exec(text) ?? [];
  if (digits === undefined) {
    const [, top, bottom = "1"] = RATIO.exec(text) ?? [];
    return top === undefined ? null : reduced(BigInt(top), BigInt(bottom));
  }
  const shift = Number(exponent) - decimals.length;
  const top = BigInt(digits + decimals);
  const scale = 10n ** BigInt(Math.abs(shift));
  return shift < 0 ? reduced(top, scale) : [top * scale, 1n];
}

function reduced(top: bigint, bottom: bigint): Fraction {
  let divisor = bottom;
  let rest = top < 0n ? -top : top;
  while (rest !== 0n) [divisor, rest] = [rest, divisor % rest];
  return [top / divisor, bottom / divisor];
}

function numberOf([top, bottom]: Fraction): Json {
  // A denominator of n bits divides 10^n, or no power of ten at all.
  const places = bottom.toString(2).length;
  const scaled = (top < 0n ? -top : top) * 10n ** BigInt(places);
  if (scaled % bottom !== 0n) return literal(`${top}/${bottom}`);
  const digits = `${scaled / bottom}`.padStart(places + 1, "0");
  const decimals = `.${digits.slice(-places)}`.replace(/\.?0*$/, "");
  const text = `${top < 0n ? "-" : ""}${digits.slice(0, -places)}${decimals}`;
  const [over, under] = parseFraction(`${Number(text)}`) ?? [];
  return over === top && under === bottom ? Number(text) : literal(text);
}

const SCALAR = /"[^"\\]*(?:\\.[^"\\]*)*"|[^\s,"[\]{}]+/g;

function typeOf(text: string): string {
  if (text.startsWith('"')) return "string";
  if (text.startsWith(":")) return "keyword";
  return /^-?\d/.test(text) ? "number" : "value";
}

/** `the string "1"`, for the text of a value. */
export const withType = (text: string): string => `the ${typeOf(text)} ${text}`;

/**
 * Finds a value that was read but never written, and differs from a written one only in its type.
 *
 * @param written texts of values, or of a key and a value; `read` likewise
 * @returns a clause to append to a finding, or ""
 */
export function changedType(written: readonly string[], read: Iterable<string>): string {
  const untyped = (text: string): string =>
    text.replaceAll(SCALAR, (scalar) => {
      const bare = scalar.replace(/^"?:?|"$/g, "");
      return textOf(parseNumber(bare) ?? bare);
    });
  const known = new Set(written);
  const twins = new Map([...known].map((text) => [untyped(text), text]));
  for (const text of read) {
    const before = known.has(text) ? null : twins.get(untyped(text))?.match(SCALAR);
    const after = before ? (text.match(SCALAR) ?? []) : [];
    const at = after.findIndex((scalar, index) => typeOf(scalar) !== typeOf(before?.[index] ?? ""));
    if (at < 0) continue;
    const [old, changed] = [before?.[at] ?? "", after[at] ?? ""].map(withType);
    return `; a type changed: ${old} was written, and ${changed} was read`;
  }
  return "";
}
