/** Schemas for numbers that users may write as text: quoted in YAML, in a flag, or with a unit. */
import * as v from "valibot";
import { DURATION_PATTERN, formatDuration, readDuration, type TimeUnit } from "./duration.ts";

export type Quantity = v.GenericSchema<number | string, number>;

const HOUR_MS = 3_600_000;

interface Rule {
  /** Converts text to a number; null or NaN if it cannot. */
  readonly read: (text: string) => number | null;
  readonly min: number;
  readonly max: number;
  readonly whole?: boolean;
  /** Pass bare numbers to `read` too, so that it can refuse them. */
  readonly needsUnit?: boolean;
  /** Completes "must be ...". */
  readonly expected: string;
  /** Form of the text, for the JSON Schema. */
  readonly pattern?: string;
}

export function quantity(rule: Rule): Quantity {
  const { read, min, max, whole = false, needsUnit = false, expected, pattern } = rule;
  const message = (received: string): string => `must be ${expected}, got ${received}`;
  return v.pipe(
    v.union([v.number(), v.string()], ({ received }) => message(received)),
    v.metadata({
      description: expected,
      minimum: min,
      maximum: Number.isFinite(max) ? max : undefined,
      pattern,
    }),
    v.rawTransform(({ dataset: { value: given }, addIssue, NEVER }) => {
      const value =
        typeof given === "number" && !needsUnit ? given : (read(String(given)) ?? Number.NaN);
      if (value >= min && value <= max && (!whole || Number.isInteger(value))) return value;
      addIssue({ message: ({ received }) => message(received) });
      return NEVER;
    }),
  );
}

export function wholeNumber(min = 0, max: number = Number.MAX_SAFE_INTEGER): Quantity {
  const range = max === Number.MAX_SAFE_INTEGER ? `of at least ${min}` : `from ${min} to ${max}`;
  const pattern = String.raw`^-?\d+$`;
  const read = (text: string): number | null => (RegExp(pattern).test(text) ? Number(text) : null);
  return quantity({
    read,
    min,
    max,
    whole: true,
    expected: min === Number.MIN_SAFE_INTEGER ? "a whole number" : `a whole number ${range}`,
    pattern,
  });
}

/** Reads `100`, `2kB` or `2 KiB`. */
export function byteCount(min: number, max: number): Quantity {
  const read = (text: string): number | null => {
    const [, digits, kilo, binary] = /^(\d+(?:\.\d+)?) ?(?:([kK])(i)?)?B?$/.exec(text) ?? [];
    return Number(digits) * (kilo === undefined ? 1 : binary === undefined ? 1_000 : 1_024);
  };
  const expected = `a whole number of bytes from ${min} to ${max}, such as 100 or 2kB`;
  return quantity({ read, min, max, whole: true, expected });
}

export const percentage = quantity({
  read: (text) => (/^\d+(\.\d+)? ?%?$/.test(text) ? Number.parseFloat(text) : null),
  min: 0,
  max: 100,
  expected: "a percentage from 0 to 100, such as 0.5%",
});

export interface DurationOptions {
  /** Of `min`, `max`, the result and a bare number. Default `ms`. */
  readonly unit?: TimeUnit;
  readonly min?: number;
  readonly max?: number;
  /** Accept fractions of `unit`. Default false. */
  readonly fractions?: boolean;
}

/** By default, whole milliseconds from 0 to one hour. */
export function duration(options: DurationOptions = {}): Quantity {
  const { unit = "ms", min = 0, max = HOUR_MS, fractions = false } = options;
  const range = `from ${formatDuration(min, unit)} to ${formatDuration(max, unit)}`;
  const fits = (text: string): boolean => {
    const value = readDuration(text, unit) ?? Number.NaN;
    return value >= min && value <= max && (fractions || Number.isInteger(value));
  };
  const example = ["500ms", "30s", "20ms"].find(fits) ?? formatDuration(max, unit);
  return quantity({
    read: (text) => readDuration(text, unit),
    min,
    max,
    whole: !fractions,
    expected: `a duration ${range}${fractions ? "" : ` in steps of 1${unit}`}, such as ${example}`,
    pattern: DURATION_PATTERN,
  });
}

/** One value, or a mapping such as a range. Unlike a union, it reports only the form given. */
export function valueOrMapping<Value extends v.GenericSchema, Mapping extends v.GenericSchema>(
  value: Value,
  mapping: Mapping,
): v.LazySchema<Value | Mapping> {
  return v.lazy((input) => (typeof input === "object" && input !== null ? mapping : value));
}
