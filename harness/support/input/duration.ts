/** Durations as users write them: `250us`, `1.5ms`, `2 seconds`, `1m30s`, `1H`. */

const MICROSECONDS = { us: 1, ms: 1e3, s: 1e6, m: 6e7, h: 3.6e9 };
export type TimeUnit = keyof typeof MICROSECONDS;

/** Longer spellings come first. Case does not matter. */
const SPELLINGS: readonly (readonly [TimeUnit, string])[] = [
  ["us", "microseconds?|[uµμ]secs?|[uµμ]s"],
  ["ms", "milliseconds?|msecs?|ms"],
  ["s", "seconds?|secs?|s"],
  ["m", "minutes?|mins?|m"],
  ["h", "hours?|hrs?|h"],
];

/** A JSON Schema pattern has no flag for ignoring case. */
const inAnyCase = (source: string): string =>
  source.replace(/\[.*?\]|[a-z]/g, (letters) =>
    letters.length === 1 ? `[${letters}${letters.toUpperCase()}]` : letters.replace("u", "uU"),
  );

const NUMBER = String.raw`(\d+(?:\.\d+)?|\.\d+)`;
const TERM = `${NUMBER} ?(${inAnyCase(SPELLINGS.map(([, source]) => source).join("|"))}) ?`;
/** Source of a regular expression that matches a whole duration. */
export const DURATION_PATTERN = `^(?:${NUMBER}|(?:${TERM})+)$`;

function microsecondsOf(spelling = ""): number {
  const unit = SPELLINGS.find(([, source]) => RegExp(`^(?:${source})$`, "i").test(spelling));
  return unit === undefined ? Number.NaN : MICROSECONDS[unit[0]];
}

/**
 * @param unit of the result, and of a number without a unit
 * @returns null if the text is not a duration
 */
export function readDuration(text: string, unit: TimeUnit = "ms"): number | null {
  if (!new RegExp(DURATION_PATTERN).test(text.trim())) return null;
  const terms = [...text.matchAll(new RegExp(TERM, "g"))];
  if (terms.length === 0) return Number(text);
  let total = 0;
  for (const [, amount, own] of terms) total += Number(amount) * microsecondsOf(own);
  // Drops binary rounding error, so that 1.1s is exactly 1100ms.
  return Number((total / MICROSECONDS[unit]).toPrecision(14));
}

/** As `readDuration`, where a bare number means something else. */
export function readDurationWithUnit(text: string, unit: TimeUnit = "ms"): number | null {
  return /[a-z]/i.test(text) ? readDuration(text, unit) : null;
}

/** Writes a duration in the largest unit that divides it. */
export function formatDuration(amount: number, unit: TimeUnit = "ms"): string {
  if (amount === 0) return "0";
  const total = amount * MICROSECONDS[unit];
  const best =
    (["h", "m", "s", "ms"] as const).find((candidate) => total % MICROSECONDS[candidate] === 0) ??
    unit;
  return `${total / MICROSECONDS[best]}${best}`;
}
