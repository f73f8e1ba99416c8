/**
 * Generates the `{{id}}` that each write of a `.http` request file sends, and counts those ids in
 * replies. A listing is a reply that returns all writes. A missing id suggests a lost write, and an
 * extra row a duplicated one.
 */

import { randomInt } from "node:crypto";
import { countsOf } from "../../../check/shared/stats.ts";
import { entriesOf, parseJson } from "../syntax/json.ts";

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
  return (text.match(NUMBER) ?? []).map(Number).filter((id) => id > START && id <= lastId);
}

export interface Listing {
  /** In JSON, the number of rows that hold each id. In other text, its occurrences. */
  readonly counts: ReadonlyMap<number, number>;
  /** The length of the longest collection of rows. 0 if there is none. */
  readonly rows: number;
}

/** False for JSON that has only strings, numbers and booleans. It cannot become a listing. */
export function canList(body: string): boolean {
  const fields = entriesOf(parseJson(body));
  return fields.length === 0 || fields.some(([, value]) => typeof value === "object");
}

/** How often the listing shows an id. Unlike `rows`, this can be counted in any text. */
export function entriesIn({ counts }: Listing): number {
  return [...counts.values()].reduce((sum, count) => sum + count, 0);
}

/** A row may repeat its id, and a field beside the rows may too. Neither is a second row. */
export function listingOf(body: string): Listing {
  const json = parseJson(body);
  const counts = new Map<number, number>();
  let rows = 0;
  const visit = (value: unknown): readonly number[] => {
    if (typeof value !== "object") return [...new Set(idsIn(JSON.stringify([value])))];
    const children = entriesOf(value).map(([key, child]) => [
      ...new Set([...idsIn(key), ...visit(child)]),
    ]);
    const own = countsOf(children.flat());
    const isCollection = Array.isArray(value)
      ? own.size > 1
      : own.size > 2 && children.every(({ length }) => length <= 1);
    if (isCollection) rows = Math.max(rows, children.length);
    for (const [id, count] of own)
      counts.set(id, Math.max(counts.get(id) ?? 1, isCollection ? count : 1));
    return [...own.keys()];
  };
  visit(json);
  return { counts: rows > 0 || counts.size === 1 ? counts : countsOf(idsIn(body)), rows };
}
