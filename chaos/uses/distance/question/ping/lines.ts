/** Splits a `--ping` file into lines, without the timestamps that ping or a logger put first. */
import { stripVTControlCharacters } from "node:util";
import { escapeControls } from "../../../../../harness/support/input/escape.ts";
import { numberOf } from "./run.ts";

export interface Line {
  /** Its place in the file, from 1. */
  readonly number: number;
  readonly text: string;
  /** Its timestamp: since 1970, or, if that is under a day, since midnight in an unknown zone. */
  readonly atMs: number | undefined;
}

export const DAY_MS = 86_400_000;

/** A weekday or a month, in any language. */
const NAME = String.raw`(?:\p{L}{1,10}|\p{L}{1,5}\.),? `;
const DATE = String.raw`(?:${NAME}){0,2}(?:\d[\d./年月日-]{0,10},?[ T_-]{1,3}(?:${NAME})?){1,3}`;
const CLOCK = String.raw`(\d\d?):(\d\d):(\d\d(?:[.,]\d+)?)(?!\d|:[\da-f]*:)(?: ?([APap])[Mm]\b)?`;
const ZONE = String.raw`(?: ?(?:Z|UTC|MSK|(?!HOST)[A-Z]{2,4}T|[+-]\d\d(?::?\d\d)?)\b)?`;
/** Not the count in "2000 packets transmitted,". */
const YEAR = String.raw`(?: 20\d\d\b(?! \p{L}[^\d,:]*,))?`;
/** Ends with the host and program that syslog adds. */
const END = String.raw`[\])]?(?: ?(?:[:|,;]|[-=]?>|-(?!-)))? ?(?:\S+ [\w.-]+\[\d+\]: ?)?`;
const DATED = new RegExp(`^[[(]?(?:${DATE})?${CLOCK}${ZONE}${YEAR}${END}`, "u");
/** Of `ping -D`, `fping -D` and `date +%s`. */
const EPOCH = new RegExp(String.raw`^\[?(\d{9,10}(?:[.,]\d+)?)\b${END}`);

/** Without empty lines. */
export function linesOf(file: string): readonly Line[] {
  return stripVTControlCharacters(file)
    .split(/\r*\n|\r/)
    .map((raw, index) => {
      const text = raw
        .normalize("NFKC")
        .replace(/\p{Cf}/gu, "")
        .replace(/\s+/g, " ")
        .replace(/^[> ]+/, "")
        .trim();
      const { length, atMs } = stampOf(text);
      return { number: index + 1, text: text.slice(length), atMs };
    })
    .filter(({ text }) => text !== "");
}

function stampOf(text: string): { readonly length: number; readonly atMs?: number } {
  const epoch = EPOCH.exec(text);
  if (epoch !== null) return { length: epoch[0].length, atMs: 1_000 * numberOf(epoch[1]) };
  const [stamp, hour, minute, second, half] = DATED.exec(text) ?? [];
  if (stamp === undefined) return { length: 0 };
  const hours =
    half === undefined ? Number(hour) : (Number(hour) % 12) + (/p/i.test(half) ? 12 : 0);
  return {
    length: stamp.length,
    atMs: 1_000 * (3_600 * hours + 60 * Number(minute) + numberOf(second)),
  };
}

const QUOTED_MAX = 40;

export function describeLine({ number, text }: Line): string {
  const start = text.length > QUOTED_MAX ? `${text.slice(0, QUOTED_MAX)}...` : text;
  return `line ${number}, "${escapeControls(start)}"`;
}
