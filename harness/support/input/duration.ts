/** Durations as users write them: `250us`, `1.5ms`, `2 s`, `1m30s`, `1h`. */

const MICROSECONDS = { us: 1, µs: 1, ms: 1e3, s: 1e6, sec: 1e6, m: 6e7, min: 6e7, h: 3.6e9 };
export type TimeUnit = keyof typeof MICROSECONDS;

const NUMBER = String.raw`(\d+(?:\.\d+)?|\.\d+)`;
const TERM = `${NUMBER} ?(us|µs|ms|sec|s|min|m|h) ?`;
/** Source of a regular expression that matches a whole duration. */
export const DURATION_PATTERN = `^(?:${NUMBER}|(?:${TERM})+)$`;

/**
 * @param unit of the result, and of a number without a unit
 * @returns null if the text is not a duration
 */
export function readDuration(text: string, unit: TimeUnit = "ms"): number | null {
  if (!new RegExp(DURATION_PATTERN).test(text.trim())) return null;
  const terms = [...text.matchAll(new RegExp(TERM, "g"))];
  if (terms.length === 0) return Number(text);
  let total = 0;
  for (const [, amount, own] of terms) total += Number(amount) * MICROSECONDS[own as TimeUnit];
  // Drops binary rounding error, so that 1.1s is exactly 1100ms.
  return Number((total / MICROSECONDS[unit]).toPrecision(14));
}

/** Writes a duration in the largest unit that divides it. */
export function formatDuration(amount: number, unit: TimeUnit = "ms"): string {
  if (amount === 0) return "0";
  const total = amount * MICROSECONDS[unit];
  const best =
    (["h", "m", "s", "ms"] as const).find((it) => total % MICROSECONDS[it] === 0) ?? unit;
  return `${total / MICROSECONDS[best]}${best}`;
}
