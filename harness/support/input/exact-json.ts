/**
 * Parses JSON without rounding its numbers, for histories and for the replies of applications.
 *
 * `lossless-json` would do this, but is worse for users. On Node 24 it takes five times as long
 * as `JSON.parse` for a listing of 30 MB, and 2 s with over 500 MB for one string of that size.
 */

/** A double holds every number of up to 15 digits. */
const MAY_ROUND = /(?:^|[:,[])\s*-?(?:[\d.]{16}|[\d.]+[eE])/;
/** Also matches escapes and quotes, which tell whether a number is inside a string. */
const LONG_NUMBER = /\\.|"|-?\d(?:[\d.]{15,}(?:[eE][-+]?\d+)?|[\d.]*[eE][-+]?\d+)/g;

/**
 * @param exact gets the text of each number that a double may not hold, and returns its value
 * @throws SyntaxError
 */
export function parseExactJson(text: string, exact: (number: string) => unknown): unknown {
  const rounded: unknown = JSON.parse(text);
  if (!MAY_ROUND.test(text)) return rounded;
  const pieces: string[] = [];
  let copied = 0;
  let isInString = false;
  for (const { 0: token, index } of text.matchAll(LONG_NUMBER)) {
    if (token === '"') isInString = !isInString;
    if (token === '"' || isInString) continue;
    const value = exact(token);
    if (typeof value === "number") continue;
    pieces.push(text.slice(copied, index), JSON.stringify(value));
    copied = index + token.length;
  }
  return copied === 0 ? rounded : JSON.parse(pieces.join("") + text.slice(copied));
}
