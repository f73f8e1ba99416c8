/** Generates the `{{id}}` that each write of a `.http` request file sends, and finds those ids in text. */

import { randomInt } from "node:crypto";
import { ID_MASK } from "../../check/requests/answers.ts";

/**
 * Ten digits that fit a 32-bit column, and are no Unix time since 2017. The random start keeps runs
 * on the same data apart, so an id does not depend on the seed.
 */
const START = randomInt(1_000_000_000, 1_400_000_000);
let lastId = START;

export function nextId(): number {
  lastId += 1;
  return lastId;
}

/** Fits a 32-bit column. */
const UNUSED_NUMBER = "2000000000";

/** A key of the same form, such as a number, a UUID or a path, that differs in its last word. */
export function otherKeyThan(key: string): string {
  return key.replace(/[a-z\d]+(?=[^a-z\d]*$)/i, (word) =>
    /^\d{1,9}$/.test(word)
      ? UNUSED_NUMBER
      : word.replace(/.{1,6}$/, (end) => (/^0+$/.test(end) ? "1" : "0").repeat(end.length)),
  );
}

/** The digits of an escape, such as `%20`, are not part of a number that follows it. */
const NUMBER = /\\u[\da-f]{4}|%[\da-f]{2}|\d+/gi;

/** Every whole number in the text that this process has given out as an id, with repeats. */
export function idsIn(text: string): number[] {
  if (!/\d{10}/.test(text)) return [];
  return (text.match(NUMBER) ?? []).map(Number).filter((id) => id > START && id <= lastId);
}

export function withIdMasked(text: string, id: number): string {
  return text.replace(NUMBER, (number) => (Number(number) === id ? ID_MASK : number));
}

/** An error's times and request numbers are no part of its words. */
export function withNumbersMasked(text: string): string {
  return text.replace(/[\da-f-]{8,}|\d+/gi, "0");
}

/** The text with every id of this process masked. */
export function withIdsMasked(text: string): string {
  if (!/\d{10}/.test(text)) return text;
  return text.replace(NUMBER, (number) => (idsIn(number).length > 0 ? ID_MASK : number));
}

/** Ids that share their first four digits are this many. */
const BLOCK = 1_000_000;

let oldestId: number | undefined;

/** Lets a server keep the rows of older writes out of a `COUNT`. Undefined stands for all writes. */
export function countRowsSince(id: number | undefined): void {
  oldestId = id;
}

/** The first digits of the ids. Those of all ids stay the same for at least a million writes. */
export function idPrefixes(): readonly string[] {
  const block = oldestId ? Math.min(BLOCK, 10 ** `${lastId - oldestId}`.length) : BLOCK;
  const first = Math.floor((oldestId ?? START) / block);
  const last = Math.max(first + 1, Math.floor(lastId / block));
  return Array.from({ length: last - first + 1 }, (_, index) => `${first + index}`);
}
