/**
 * Reads the timestamps of reports. Only the time of day is parsed. A date stays as it was written,
 * so the order of its day and month does not matter.
 */

const CLOCK = /(?<![\d.:])(\d\d?)[:时時시] ?(\d\d)[:分분] ?(\d\d(?:[.,]\d+)?)[秒초]?/;
/** As in Finnish. A date can look the same, but comes first. */
const DOTTED_CLOCK = /(?<![\d.])(\d\d)\.(\d\d)\.(\d\d)\s*$/;
const HALF_DAY = /(?<![a-z])(?:(a\.? ?m\b\.?|上午|午前|오전)|p\.? ?m\b\.?|下午|午後|오후)/i;
/** As from `iostat -U`. */
const EPOCH = /^\s*\d{10}\s*$/;

export function isStamp(text: string): boolean {
  return CLOCK.test(text) || DOTTED_CLOCK.test(text) || EPOCH.test(text);
}

export class Stamps {
  /** For each report, the milliseconds since midnight. NaN if it has no time. */
  readonly clocksMs: number[] = [];
  /** By the first report that has it. */
  readonly dates: Map<number, string> = new Map();
  #date = "";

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
    const date = /\d/.test(before) ? before : fileDate;
    if (date !== this.#date)
      this.dates.set(
        this.clocksMs.length,
        date.replace(HALF_DAY, "").replace(/T$/, "").trim().slice(-40),
      );
    this.#date = date;
    this.clocksMs.push(Math.round(1_000 * seconds));
  }
}
