/**
 * The secrets that this process knows: those of a compose file, and those that a workload learns,
 * such as a login token. Pass text through `hideSecrets` as it enters, before anything cuts it.
 */
import { HIDDEN, hideMatches, type SecretPattern } from "../../node/native/secrets.ts";

export { HIDDEN, type SecretPattern };

/** Shorter values, such as a user's number, are everywhere in a log. */
const LENGTH_MIN = 4;
/** From this length on, a secret is also hidden inside a longer word. */
const UNMISTAKABLE = 8;
/** One character as JSON, a URL, a form or HTML may escape it. */
const ESCAPED = String.raw`\+|(?:\\u[\da-f]{4}){1,2}|\\.|(?:%[\da-f]{2}){1,4}|&#?\w{1,8};`;
/** A longer value is found by its start, since a regular expression has a limited size. */
const PATTERN_LENGTH_MAX = 200;

const values = new Set<string>();
/** By their source. */
const patterns = new Map<string, RegExp>();
const sharedPatterns = new Map<string, SecretPattern>();

export function addSecret(secret: string): void {
  if (secret.length < LENGTH_MIN || values.has(secret)) return;
  values.add(secret);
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
  addSecretPattern({ source: secret.length < UNMISTAKABLE ? alone : source + rest, flags: "giu" });
  // What follows the start of a long value may hold spaces and quotes.
  if (rest !== "") {
    const start = literalPattern(secret.slice(0, PATTERN_LENGTH_MAX));
    addSecretPattern({ source: `${start}.{${secret.length - PATTERN_LENGTH_MAX}}`, flags: "gs" });
  }
}

/** @param isShared false for a secret that must not leave this process */
export function addSecretPattern({ source, flags }: SecretPattern, isShared = true): void {
  patterns.set(source, new RegExp(source, flags));
  if (isShared) sharedPatterns.set(source, { source, flags });
}

/** For the processes that read the system's text: the controller, the clients and the hosts. */
export function sharedSecrets(): readonly SecretPattern[] {
  return [...sharedPatterns.values()];
}

export function hasSecrets(): boolean {
  return patterns.size > 0;
}

export function hideSecrets(text: string): string {
  return hideMatches(text, [...patterns.values()]);
}

export function literalPattern(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
}
