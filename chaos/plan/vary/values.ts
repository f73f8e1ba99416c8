/** Reads the values of a varied setting, from a flag's text or from a scenario file's list. */
import * as v from "valibot";
import { parseDocument, stringify } from "yaml";
import { parseMiles } from "../../../harness/record/fibre.ts";
import type { VariedSetting } from "../../../harness/record/variation.ts";
import { readBandwidth } from "../../../harness/support/input/bandwidth.ts";
import { readDuration } from "../../../harness/support/input/duration.ts";
import { readPerSecond } from "../../../harness/support/input/per-second.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import { SETTINGS } from "../settings.ts";

/** A value as the user spelt it. Its scalars stay text, so that the version 1.10 is not 1.1. */
export type Spelt = string | readonly Spelt[] | { readonly [field: string]: Spelt };

export const EXAMPLE = "Example: --vary failureTimeout=200ms,500ms,1s";

const NUMBER = /^-?\d*\.?\d+$/;
const WITH_UNIT = /^-?\d*\.?\d+ ?([^\d\s.:-][^\d]*)$/;
const RANGE = /^(\d+(?:\.\d+)?)([a-z%/]*)\.\.(\d+(?:\.\d+)?)([a-z%/]*)$/i;
const RANGE_STEPS = 4;
const TIME_FIELD = /[a-z](Ms|Us)$|^(rtt|quorumRtt|assumedRtt|failureTimeout|lease|dr|wait)$/;

/**
 * @param given a text with commas between the values, a list, or one value
 * @throws UsageError
 */
export function readValues(name: string, given: unknown): readonly Spelt[] {
  const list = typeof given === "string" ? splitValues(name, given) : [given].flat();
  const values = list.map((value) => asSpelt(name, value));
  if (values.length === 0) throw new UsageError(`vary: ${name} has no value`, EXAMPLE);
  const padded = values.slice(1).find((value) => typeof value === "string" && /^0\d/.test(value));
  if (typeof given === "string" && padded !== undefined) {
    const hint = "A comma separates the values. Write 1000, not 1,000.";
    throw new UsageError(`vary: ${name} has the value ${spell(padded)}`, hint);
  }
  const all = withTrailingUnit(
    name,
    values.flatMap((value) => expanded(name, value)),
  );
  return name.endsWith("KBps") ? all.map(inKilobytes) : all;
}

/** `0..600mi` is five evenly spaced values. */
function expanded(name: string, value: Spelt): readonly Spelt[] {
  const range = typeof value === "string" ? RANGE.exec(value) : null;
  if (range === null) return [value];
  const [text, first, firstUnit, last, unit = ""] = range;
  const from = Number(first);
  const step = (Number(last) - from) / RANGE_STEPS;
  if (step <= 0 || (firstUnit !== "" && firstUnit !== unit)) {
    const hint = "Write the lower end first, and both in one unit: 200..1000ms.";
    throw new UsageError(`vary: ${name} has the range ${text}`, hint);
  }
  const isWhole = step >= 1 && Number.isInteger(from) && Number.isInteger(Number(last));
  return Array.from({ length: RANGE_STEPS + 1 }, (_, index) => {
    const amount = Number((from + index * step).toFixed(isWhole ? 0 : 6));
    return `${amount}${unit}`;
  });
}

/** A rate below 1 kB/s keeps its fraction and is refused, because 0 would mean no limit. */
function inKilobytes(value: Spelt): Spelt {
  const rate = typeof value === "string" ? readBandwidth(value) : null;
  return rate === null ? value : String(Math.round(rate) || rate);
}

/** The text is the inside of a YAML list, so a value may be a list or a range. */
function splitValues(name: string, text: string): readonly unknown[] {
  const document = parseDocument(`[${text}]`, { schema: "failsafe", logLevel: "silent" });
  try {
    const values: unknown = document.errors.length === 0 ? document.toJS() : null;
    if (Array.isArray(values)) return values;
  } catch {
    // The text has an alias without an anchor.
  }
  throw new UsageError(`vary: the values of ${name} are not a list`, EXAMPLE);
}

function asSpelt(name: string, value: unknown): Spelt {
  if (Array.isArray(value)) return value.map((item) => asSpelt(name, item));
  if (typeof value === "number" || typeof value === "boolean") return String(value);
  if (typeof value === "string" && /^\P{Cc}+$/u.test(value)) return value;
  if (typeof value !== "object" || value === null)
    throw new UsageError(`vary: a value of ${name} is empty or has a control character`, EXAMPLE);
  const fields = Object.entries(value).map(([field, own]) => [field, asSpelt(name, own)] as const);
  return Object.fromEntries(fields);
}

/** `1,2,5s` is three times in seconds. */
function withTrailingUnit(name: string, values: readonly Spelt[]): readonly Spelt[] {
  const isBare = (value: Spelt): value is string => typeof value === "string" && NUMBER.test(value);
  const units = values.map((value) => (typeof value === "string" ? WITH_UNIT.exec(value) : null));
  const unit = units.at(-1)?.[1];
  if (unit === undefined) return values;
  const unclear = values.find((value) => isBare(value) && Number(value) !== 0);
  if (unclear !== undefined && units.some((other) => other !== null && other[1] !== unit)) {
    const hint = "Give each value its unit, or only the last.";
    throw new UsageError(`vary: the unit of ${name}=${spell(unclear)} is unclear`, hint);
  }
  return values.map((value) => (isBare(value) ? value + unit : value));
}

/** The text that `readValues` reads as this one value. */
export function spell(value: Spelt): string {
  const style = { schema: "failsafe", flowCollectionPadding: false, lineWidth: 0 } as const;
  return stringify([value], { ...style, collectionStyle: "flow" })
    .trim()
    .slice(1, -1);
}

/** What a scenario file with this spelling would hold. */
export function asWritten(value: Spelt): unknown {
  if (value === "true" || value === "false") return value === "true";
  if (typeof value === "string") return NUMBER.test(value) ? Number(value) : value;
  if (Array.isArray(value)) return value.map(asWritten);
  return Object.fromEntries(Object.entries(value).map(([field, own]) => [field, asWritten(own)]));
}

export function isTimeField(field: string): boolean {
  return TIME_FIELD.test(field);
}

type Measure = Omit<VariedSetting, "name">;

/** The value for reports. One that is invalid stays text, and the scenario's schema refuses it. */
export function measureOf(field: string, spelt: Spelt): Measure {
  const measure = typeof spelt === "string" ? quantityOf(field, spelt) : null;
  return measure !== null && Number.isFinite(measure.value) ? measure : { text: spell(spelt) };
}

function quantityOf(field: string, text: string): Measure | null {
  if (isTimeField(field)) return timeOf(field, text);
  const amount = Number.parseFloat(text);
  if (/^(quorumD|d)istance$/.test(field)) {
    const unit = /k/i.test(text) ? "km" : "mi";
    return parseMiles(text) === null ? null : { text: `${amount}${unit}`, value: amount, unit };
  }
  if (/percent$/i.test(field) && /^-?[\d.]+ ?%?$/.test(text))
    return { text: `${amount}%`, value: amount, unit: "%" };
  const rate = field === "rate" ? readPerSecond(text) : null;
  if (rate !== null) return { text: String(rate), value: rate, unit: "/s" };
  const bytes = field === "valueBytes" ? v.safeParse(SETTINGS.valueBytes.schema, text) : null;
  if (bytes?.success) return { text: String(bytes.output), value: bytes.output, unit: "B" };
  return NUMBER.test(text) ? { text, value: amount } : null;
}

function timeOf(field: string, text: string): Measure | null {
  const isMicros = field.endsWith("Us");
  const length = readDuration(text.replace(/^-/, ""), isMicros ? "us" : "ms");
  if (length === null) return null;
  const value = ((text.startsWith("-") ? -1 : 1) * length) / (isMicros ? 1_000 : 1);
  const isSeconds = value !== 0 && value % 1_000 === 0;
  return { text: isSeconds ? `${value / 1_000}s` : `${value}ms`, value, unit: "ms" };
}
