/** Finds numbers such as `2.500` and `2,500`, which are 2.5 in some countries and 2500 in others. */

/** Not part of a name, an address or a version. It may be an end of a range, as in `0..1.200km`. */
const AMBIGUOUS = /(?<!\w|(?<!\.)\.)([1-9]\d{0,2})[.,](\d{3})(?!\d|\.\w| ?%)/g;

export interface AmbiguousNumber {
  readonly typed: string;
  /** Each meaning, written so that it is not ambiguous. */
  readonly whole: string;
  readonly decimal: string;
}

export function ambiguousNumbersIn(text: string): readonly AmbiguousNumber[] {
  return [...text.matchAll(AMBIGUOUS)].map(([typed, before = "", after = ""]) => ({
    typed,
    whole: before + after,
    decimal: after.endsWith("0") ? String(Number(`${before}.${after}`)) : `${before}.${after}0`,
  }));
}

/** Names the first such number, and how to write each meaning. Null if the text has none. */
export function ambiguityIn(text: string): string | null {
  const [found] = ambiguousNumbersIn(text);
  if (found === undefined) return null;
  return `${found.typed} is ambiguous: write ${found.whole} or ${found.decimal}`;
}
