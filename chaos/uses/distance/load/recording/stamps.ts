/** Reads the timestamps of reports. A date is kept as it was written, for the answer. */
import { DAY_MS } from "../../../../../reports/limits/load.ts";
import { midnightsOf } from "./dates.ts";

const CLOCK = /(?<![\d.:])(\d\d?)[:时時시] ?(\d\d)[:分분] ?(\d\d(?:[.,]\d+)?)[秒초]?/;
/** As in Finnish. A date can look the same, but comes first. */
const DOTTED_CLOCK = /(?<![\d.])(\d\d)\.(\d\d)\.(\d\d)\s*$/;
const HALF_DAY = /(?<![a-z])(?:(a\.? ?m\b\.?|上午|午前|오전)|p\.? ?m\b\.?|下午|午後|오후)/i;
/** As from `iostat -U`. */
const EPOCH = /^\s*\d{10}\s*$/;
const ZONE = /([+-])(\d\d):?(\d\d)\s*$/;

export function isStamp(text: string): boolean {
  return CLOCK.test(text) || DOTTED_CLOCK.test(text) || EPOCH.test(text);
}

export class Stamps {
  /** For each report, the milliseconds since midnight. NaN if it has no time. */
  readonly clocksMs: number[] = [];
  /** By the first report that has it. */
  readonly dates: Map<number, string> = new Map();
  /** How far the clock is ahead of UTC, by the first report that says so. */
  readonly #zonesMs = new Map<number, number>();
  #zoneMs = 0;
  #date = "";
  #hasOwnDates = false;

  /** @param fileDate applies if the text has no date */
  add(text: string, fileDate = ""): void {
    const stamp = EPOCH.test(text)
      ? new Date(1_000 * Number(text)).toISOString().replace("T", " UTC ")
      : text;
    const clock = CLOCK.exec(stamp) ?? DOTTED_CLOCK.exec(stamp);
    if (clock === null) {
      this.clocksMs.push(Number.NaN);
      return;
    }
    const half = HALF_DAY.exec(stamp);
    const hours =
      half === null ? Number(clock[1]) : (Number(clock[1]) % 12) + (half[1] === undefined ? 12 : 0);
    const seconds = 3_600 * hours + 60 * Number(clock[2]) + Number(clock[3]?.replace(",", "."));
    const before = stamp.slice(0, clock.index);
    this.#hasOwnDates = /\d/.test(before);
    const date = this.#hasOwnDates ? before : fileDate;
    if (date !== this.#date)
      this.dates.set(
        this.clocksMs.length,
        date.replace(HALF_DAY, "").replace(/T$/, "").trim().slice(-40),
      );
    this.#date = date;
    const zoneMs = zoneOf(stamp);
    if (zoneMs !== this.#zoneMs) this.#zonesMs.set(this.clocksMs.length, zoneMs);
    this.#zoneMs = zoneMs;
    this.clocksMs.push(Math.round(1_000 * seconds));
  }

  /** The time of each report. Without a date, a clock that goes back by half a day passed midnight. */
  timesMs(): readonly number[] {
    const midnights = midnightsOf([...this.dates.values()]);
    const isDated = midnights !== null && this.#hasOwnDates;
    let dates = 0;
    let midnightMs = 0;
    let zoneMs = 0;
    return this.clocksMs.map((clockMs, report) => {
      const backMs = (this.clocksMs[report - 1] ?? 0) - clockMs;
      if (this.dates.has(report)) {
        midnightMs = midnights?.[dates] ?? midnightMs + (backMs > 0 ? DAY_MS : 0);
        dates += 1;
      } else if (!isDated && backMs > DAY_MS / 2) midnightMs += DAY_MS;
      zoneMs = this.#zonesMs.get(report) ?? zoneMs;
      return midnightMs + clockMs - zoneMs;
    });
  }
}

function zoneOf(stamp: string): number {
  const [, sign, hours, minutes] = ZONE.exec(stamp) ?? [];
  if (sign === undefined) return 0;
  return (sign === "-" ? -60_000 : 60_000) * (60 * Number(hours) + Number(minutes));
}
