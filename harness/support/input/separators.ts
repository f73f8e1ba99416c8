/** Finds numbers such as `2.500` and `2,500`, which are 2.5 in some countries and 2500 in others. */

/** Not part of a name, an address or a version. It may be an end of a range, as in `0..1.200km`. */
const AMBIGUOUS = /(?<!\w|(?<!\.)\.)([1-9]\d{0,2})[.,](\d{3})(?!\d|\.\w| ?%)/;

/** Names the first such number, and how to write each meaning. Null if the text has none. */
export function ambiguityIn(text: string): string | null {
  const [typed, whole, rest = ""] = AMBIGUOUS.exec(text) ?? [];
  if (typed === undefined) return null;
  const decimal = rest.endsWith("0") ? Number(`${whole}.${rest}`) : `${whole}.${rest}0`;
  return `${typed} is ambiguous: write ${whole}${rest} or ${decimal}`;
}
