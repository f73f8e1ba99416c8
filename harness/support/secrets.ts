/**
 * Hides secrets that a workload learns at run time, such as a login token. Register each with
 * `addSecret`, and pass text through `hideSecrets` before it is recorded.
 */

export const HIDDEN = "[secret]";
/** Shorter values, such as a user's number, are everywhere in a log. */
const LENGTH_MIN = 4;
/** From this length on, a secret is also hidden inside a longer word. */
const UNMISTAKABLE = 8;
/** One character as JSON, a URL, a form or HTML may escape it. */
const ESCAPED = String.raw`\+|(?:\\u[\da-f]{4}){1,2}|\\.|(?:%[\da-f]{2}){1,4}|&#?\w{1,8};`;
/** A longer value is found by its start, since a regular expression has a limited size. */
const PATTERN_LENGTH_MAX = 200;

const patterns = new Map<string, RegExp>();

export function addSecret(secret: string): void {
  if (secret.length < LENGTH_MIN || patterns.has(secret)) return;
  const source = Array.from(secret)
    .slice(0, PATTERN_LENGTH_MAX)
    .map((character) =>
      /\w/.test(character)
        ? character
        : `(?:${ESCAPED}|\\u{${character.codePointAt(0)?.toString(16)}})`,
    )
    .join("");
  const rest = secret.length > PATTERN_LENGTH_MAX ? String.raw`[^\s"']*` : "";
  const alone = String.raw`(?<![a-z\d])${source}(?![a-z\d])`;
  patterns.set(secret, new RegExp(secret.length < UNMISTAKABLE ? alone : source + rest, "giu"));
}

export function hasSecrets(): boolean {
  return patterns.size > 0;
}

/** The longest goes first, because it may contain another. */
export function hideSecrets(text: string): string {
  const longestFirst = [...patterns].sort(([left], [right]) => right.length - left.length);
  return longestFirst.reduce((rest, [secret, pattern]) => {
    const isLong = secret.length > PATTERN_LENGTH_MAX;
    return (isLong ? rest.replaceAll(secret, HIDDEN) : rest).replace(pattern, HIDDEN);
  }, text);
}
