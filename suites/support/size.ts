/**
 * Gives a costly test two sizes. All tiers but the long one ask for the small one. The nightly run,
 * the mutants and a file that is run by name get the full one.
 */
import t, { type Test } from "tap";

export const IS_FULL_SIZE = process.env["FAULTLINE_TEST_SIZE"] !== "small";

export function sized<const Value>(sizes: { readonly small: Value; readonly full: Value }): Value {
  return IS_FULL_SIZE ? sizes.full : sizes.small;
}

/** The runner derives it from the commit, so every case gets its turn. */
const ROTATION = Number(process.env["FAULTLINE_TEST_SAMPLE"] ?? 0);

/**
 * All cases, or at the small size `count` of them. Each case must pass without the others.
 * @throws Error if that selects nothing
 */
export function sampled<const Case>(cases: readonly Case[], count: number): readonly Case[] {
  return sized({ small: sampleOf(cases, count, ROTATION), full: cases });
}

/** For a feature's main case and its repeats. Every push runs the first. */
export function firstOrAll<const Case>(cases: readonly Case[]): readonly Case[] {
  return sized({ small: sampleOf(cases, 1, 0), full: cases });
}

/** Spreads `count` places from the first case to the last, and moves each on by `rotation`. */
export function sampleOf<Case>(
  cases: readonly Case[],
  count: number,
  rotation: number,
): readonly Case[] {
  const step = (cases.length - 1) / Math.max(1, count - 1);
  const places = Array.from({ length: count }, (_, index) => Math.round(index * step) + rotation);
  const sample = cases.filter((_, index) => places.some((place) => place % cases.length === index));
  if (sample.length === 0)
    throw new Error(`a sample of ${count} in ${cases.length} cases is empty`);
  return sample;
}

type Body = (t: Test) => unknown;
interface Options {
  readonly skip?: string | boolean;
  readonly timeout?: number;
}

/** As `t.test`, for a costly case of a feature that has another. The small size only names it. */
export async function fullSizeTest(
  title: string,
  ...rest: [Body] | [Options, Body]
): Promise<void> {
  if (!IS_FULL_SIZE) t.comment(`only at full size: ${title}`);
  else if (rest.length === 1) await t.test(title, rest[0]);
  else await t.test(title, rest[0], rest[1]);
}
