/** Parses and validates the values of command-line options, for Commander. */
import { InvalidArgumentError } from "@commander-js/extra-typings";
import * as v from "valibot";
import { duration, percentage, wholeNumber } from "../../../harness/support/input/quantities.ts";
import { SETTINGS } from "../../plan/settings.ts";
import type { SeedRange } from "../../uses/ci/types.ts";

/** The default of `--out`. */
export const OUT_FOLDER = ".faultline";
export const JSON_ONLY = [
  "--json",
  "print one JSON document on stdout and nothing else",
  false,
] as const;

const SEEDS_MAX = 1_000_000;
const SEED_MAX = 2_147_483_647;

function parserOf<Value>(schema: v.GenericSchema<unknown, Value>): (text: string) => Value {
  return (text) => parseFlag(schema, text);
}

export const parseSeed = parserOf(wholeNumber(0, SEED_MAX));
export const parseLevel = parserOf<1 | 2 | 3>(SETTINGS.level.schema);
export const parseJobs = parserOf(wholeNumber(1, 256));
/** Parses `--runs`. */
export const parseTimes = parserOf(wholeNumber(1, 10_000));
/** Parses `--lines`: the rows of a trace to show around an event. */
export const parseLines = parserOf(wholeNumber(0, 1_000_000));
/** `500ms`, `3s`, `2m`; a bare number is milliseconds. Unit of the result: milliseconds. */
export const parseDuration = parserOf(duration());
/** Milliseconds, which may be fractional. */
export const parseDelay = parserOf(duration({ fractions: true }));
export const parsePercent = parserOf(percentage);

export function parseSeeds(text: string): SeedRange {
  const found = /^(\d+)\.\.(\d+)$/.exec(text);
  if (found === null) throw new InvalidArgumentError("Write a range of seeds as 1..200.");
  const first = parseSeed(found[1] ?? "");
  const last = parseSeed(found[2] ?? "");
  if (last < first) throw new InvalidArgumentError("The first seed must not be above the last.");
  if (last - first >= SEEDS_MAX) {
    throw new InvalidArgumentError(`At most ${SEEDS_MAX} seeds in one go.`);
  }
  return { first, last };
}

/** Milliseconds. A bare number is refused, because it could mean any unit. */
export function parseTimeLimit(text: string): number {
  if (/^[\d.\s]+$/.test(text)) throw new InvalidArgumentError("Add a unit, as in 90s or 2m.");
  return parseFlag(duration({ min: 1, max: 600_000_000 }), text);
}

export function parseFlag<Value>(schema: v.GenericSchema<unknown, Value>, text: string): Value {
  const parsed = v.safeParse(schema, text);
  if (parsed.success) return parsed.output;
  // Commander has already quoted the value.
  throw new InvalidArgumentError(`It ${parsed.issues[0].message.replace(/, got .*/s, "")}.`);
}
