/**
 * The patterns of a user's secrets, as the harness passes them to its processes. Each process hides
 * them as text enters, because no pattern matches a secret that has been cut.
 */
import { existsSync, readFileSync } from "node:fs";

export const HIDDEN = "[secret]";

/** A global regular expression as plain data. It reveals the secret. */
export type SecretPattern = Pick<RegExp, "source" | "flags">;

/** A run without secrets has no such file. */
export function readSecrets(file: string | undefined): readonly RegExp[] {
  if (file === undefined || !existsSync(file)) return [];
  const patterns = JSON.parse(readFileSync(file, "utf8")) as readonly SecretPattern[];
  return patterns.map(({ source, flags }) => new RegExp(source, flags));
}

/** Every pattern sees the original text, since one secret may overlap another, or `HIDDEN`. */
export function hideMatches(text: string, patterns: readonly RegExp[]): string {
  if (patterns.length === 0) return text;
  const matches = [/\[secret\]/g, ...patterns]
    .flatMap((pattern) => [...text.matchAll(pattern)])
    .sort((left, right) => left.index - right.index);
  let shown = "";
  let end = 0;
  for (const match of matches) {
    if (match.index >= end) shown += text.slice(end, match.index) + HIDDEN;
    end = Math.max(end, match.index + match[0].length);
  }
  return shown + text.slice(end);
}
