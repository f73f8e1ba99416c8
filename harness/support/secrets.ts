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
/** A word, a number, or a word with a number, such as `host2`. */
const WORD = /^([A-Z]?[a-z]{1,14}|[A-Z]{1,14})?\d{0,15}$/;
const JSON_STRING = /"[^"\\\n]*(?:\\.[^"\\\n]*)*"/g;
/** Text after which a word is a password. */
export const BEFORE_PASSWORD = String.raw`(?<=://[^\s/:@]*:|(?:[Pp]ass|PASS|[Pp]wd|PWD|[Ss]ecret|SECRET)\w*\\?["']?[=:] ?\\?["']?)`;

const listeners = new Set<(pattern: SecretPattern) => void>();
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

/** For a password that is also a name, such as its user's. Hiding the name would reveal it. */
export function addNamesakeSecret(secret: string): void {
  const literal = literalPattern(secret);
  const source = String.raw`(?=${literal})${BEFORE_PASSWORD}${literal}(?![A-Za-z\d])`;
  addSecretPattern({ source, flags: "g" });
}

/** @param isShared false for a secret that must not leave this process */
export function addSecretPattern({ source, flags }: SecretPattern, isShared = true): void {
  patterns.set(source, new RegExp(source, flags));
  if (!isShared || sharedPatterns.has(source)) return;
  sharedPatterns.set(source, { source, flags });
  for (const listener of listeners) listener({ source, flags });
}

/**
 * Passes each further secret on at once, since this process may be stopped at any time.
 * @returns a function that ends the calls
 */
export function onSecret(listener: (pattern: SecretPattern) => void): () => void {
  listeners.add(listener);
  return () => void listeners.delete(listener);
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

/**
 * Hides secrets in the strings of JSON text. It keeps those that are wording: the user typed them,
 * so they were hidden as text entered, and here they may be a record's own value, such as `local`.
 */
export function hideSecretsInJson(json: string): string {
  const all = [...patterns.values()];
  if (hideMatches(json, all, isWording) === json) return json;
  return json.replace(JSON_STRING, (token) => {
    const hidden = hideMatches(token, all, isWording);
    if (hidden === token) return token;
    try {
      // A match in the escaped text may start or end inside an escape.
      return JSON.stringify(hideMatches(JSON.parse(token) as string, all, isWording));
    } catch {
      return hidden;
    }
  });
}

/** Whether a text consists of words and numbers, unlike a generated token. */
export function isWording(text: string): boolean {
  return text.split(/[^A-Za-z\d]+/).every((word) => WORD.test(word));
}

export function literalPattern(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&");
}
