/**
 * Gives a costly test two sizes. Plain `npm test` asks for the small one. Every other way to run a
 * test gets the full one, so CI and the mutants cannot lose a case.
 */
import t, { type Test } from "tap";

const IS_SMALL = process.env["FAULTLINE_TEST_SIZE"] === "small";

export function sized<const Value>(sizes: { readonly small: Value; readonly full: Value }): Value {
  return IS_SMALL ? sizes.small : sizes.full;
}

/** All cases, or at the small size `count` of them, evenly spread from the first to the last. */
export function sampled<const Case>(cases: readonly Case[], count: number): readonly Case[] {
  const step = (cases.length - 1) / Math.max(1, count - 1);
  const kept = new Set(Array.from({ length: count }, (_, index) => Math.round(index * step)));
  return sized({ small: cases.filter((_, index) => kept.has(index)), full: cases });
}

/** As `t.test`, for a costly case that cannot be made smaller. The small size only names it. */
export async function fullSizeTest(title: string, body: (t: Test) => unknown): Promise<void> {
  if (IS_SMALL) t.comment(`only at full size: ${title}`);
  else await t.test(title, body);
}
