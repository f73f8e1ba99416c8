/**
 * Reads the dates of a file's reports. By default `iostat`, `sar` and perfmon write them in the
 * machine's locale, which the file does not name. A library needs that name, and a reader of ISO
 * times alone would refuse those tools' usual output. The same holds for the clocks of stamps.ts.
 */
import { DAY_MS } from "../../../../../reports/limits/load.ts";

const MONTHS = "jan feb mar apr may jun jul aug sep oct nov dec".split(" ");
const PARTS = new RegExp(String.raw`\d+|\b(?:${MONTHS.join("|")})`, "gi");
/** The positions of the year, the month and the day. */
const ORDERS = [
  [2, 0, 1],
  [2, 1, 0],
  [0, 1, 2],
] as const;

/**
 * The midnight that starts each date. Of the orders that fit every date, it takes the one that puts
 * them closest together. Null if none fits.
 */
export function midnightsOf(dates: readonly string[]): readonly number[] | null {
  const parts = dates.map((date) => date.toLowerCase().match(PARTS) ?? []);
  const [closest = null] = ORDERS.map((order) =>
    parts.map((date) => midnightOf(order.map((position) => date[position] ?? ""))),
  )
    .filter((midnights) => !midnights.some(Number.isNaN))
    .sort((left, right) => travelOf(left) - travelOf(right));
  return closest;
}

function midnightOf([year = "", month = "", day = ""]: readonly string[]): number {
  const monthIndex = MONTHS.includes(month) ? MONTHS.indexOf(month) : Number(month) - 1;
  const ms = Date.UTC(Number(year.padStart(4, "20")), monthIndex, Number(day));
  const isDate = /^(?:\d\d){1,2}$/.test(year) && day.length <= 2;
  return isDate && new Date(ms).getUTCMonth() === monthIndex ? ms : Number.NaN;
}

function travelOf(midnights: readonly number[]): number {
  return midnights.reduce((sum, ms, at) => sum + Math.abs(ms - (midnights[at - 1] ?? ms)), 0);
}

/** Summer time starts early on a Sunday: in March, or in the south in September or October. */
export function maySummerTimeStart(localMs: number): boolean {
  const date = new Date(localMs);
  return (
    date.getUTCDay() === 0 &&
    [2, 8, 9].includes(date.getUTCMonth()) &&
    localMs % DAY_MS <= DAY_MS / 8
  );
}
