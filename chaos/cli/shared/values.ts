/** Values of options, from text. */
import { InvalidArgumentError } from "@commander-js/extra-typings";
import * as v from "valibot";
import { duration, percentage, wholeNumber } from "../../../harness/support/input/quantities.ts";
import type { SeedRange } from "../../experiments/batch/types.ts";
import { SETTINGS } from "../../plan/settings.ts";

/** The default of `--out`. */
export const OUT_FOLDER = ".faultline";
export const JSON_ONLY = [
  "--json",
  "print one JSON document on stdout and nothing else",
  false,
] as const;

const SEED_MAX = 2_147_483_647;
const SEEDS_MAX = 1_000_000;
const JOBS_MAX = 256;
const LINES_MAX = 1_000_000;

export function parseSeed(text: string): number {
  return parseWhole(text, 0, SEED_MAX);
}

export function parseSeeds(text: string): SeedRange {
  const found = /^(\d+)\.\.(\d+)$/.exec(text);
  if (found === null) throw new InvalidArgumentError("Write a range of seeds as 1..200.");
  const first = parseWhole(found[1] ?? "", 0, SEED_MAX);
  const last = parseWhole(found[2] ?? "", 0, SEED_MAX);
  if (last < first) throw new InvalidArgumentError("The first seed must not be above the last.");
  if (last - first >= SEEDS_MAX) {
    throw new InvalidArgumentError(`At most ${SEEDS_MAX} seeds in one go.`);
  }
  return { first, last };
}

export function parseLevel(text: string): 1 | 2 | 3 {
  return parseFlag(SETTINGS.level.schema, text);
}

export function parseJobs(text: string): number {
  return parseWhole(text, 1, JOBS_MAX);
}

/** Runs of one plan. */
export function parseTimes(text: string): number {
  return parseWhole(text, 1, 10_000);
}

/** Milliseconds. A bare number is refused, because it could mean any unit. */
export function parseTimeLimit(text: string): number {
  if (/^[\d.\s]+$/.test(text)) throw new InvalidArgumentError("Add a unit, as in 90s or 2m.");
  return parseFlag(duration({ min: 1, max: 600_000_000 }), text);
}

/** Rows before and after one. */
export function parseLines(text: string): number {
  return parseWhole(text, 0, LINES_MAX);
}

/** `500ms`, `3s`, `2m`; a bare number is milliseconds. Unit of the result: milliseconds. */
export function parseDuration(text: string): number {
  return parseFlag(duration(), text);
}

/** Milliseconds, which may be fractional. */
export function parseDelay(text: string): number {
  return parseFlag(duration({ fractions: true }), text);
}

export function parsePercent(text: string): number {
  return parseFlag(percentage, text);
}

function parseWhole(text: string, min: number, max: number): number {
  return parseFlag(wholeNumber(min, max), text);
}

export function parseFlag<Value>(schema: v.GenericSchema<unknown, Value>, text: string): Value {
  const parsed = v.safeParse(schema, text);
  if (parsed.success) return parsed.output;
  // Commander has already quoted the value.
  throw new InvalidArgumentError(`It ${parsed.issues[0].message.replace(/, got .*/s, "")}.`);
}
