/** Masks dates and times. A short proof would take today's date for a value that never changes. */
import { TIME_MASK } from "../../check/requests/answers.ts";

const MONTH = String.raw`(?:jan|feb|mar|apr|may|jun|jul|aug|sep|oct|nov|dec)[a-z]*\.?`;
const DAY = String.raw`\d\d?(?:st|nd|rd|th|\.)?`;
const YEAR = String.raw`(?:19|20)\d\d`;
const CLOCK = String.raw`\d\d?:\d\d(?::\d\d(?:[.,]\d+)?)?(?: ?[ap]m)?(?: ?(?:z|gmt|utc|[+-]\d\d(?::?\d\d)?))?`;
const DATES = [
  String.raw`${YEAR}[-/.]\d\d?[-/.]\d\d?(?:t\d\d(?![\d:]))?`,
  String.raw`${YEAR}[-/](?:0[1-9]|1[0-2])`,
  String.raw`\d\d?[-/.]\d\d?[-/.]${YEAR}`,
  `(?:(?:mon|tue|wed|thu|fri|sat|sun)[a-z]*,? )?(?:${DAY} ${MONTH}|${MONTH} ${DAY}),? ${YEAR}`,
];
const AGE = String.raw`just now|(?:\d+|an?|a few|less than a) (?:second|minute|hour|day)s? ago`;
const TIME = new RegExp(
  String.raw`(?<!\d)(?:(?:${DATES.join("|")})(?:(?:t|,? |,? at )${CLOCK})?|${CLOCK}|${AGE})(?!\d)`,
  "gi",
);
const MAY_HAVE_TIME = /\d[-/.:]\d|\d\d\d\d| ago|just now/i;

export function withTimesMasked(text: string): string {
  return MAY_HAVE_TIME.test(text) ? text.replace(TIME, TIME_MASK) : text;
}
