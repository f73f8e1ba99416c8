/**
 * The patterns of a user's secrets, as the harness passes them to its processes. Each process hides
 * them as text enters, because no pattern matches a secret that has been cut.
 */
import { existsSync, readFileSync, statSync } from "node:fs";

export const HIDDEN = "[secret]";

/** A global regular expression as plain data. It reveals the secret. */
export type SecretPattern = Pick<RegExp, "source" | "flags">;

/** A run without secrets has no such file. */
export function readSecrets(file: string | undefined): readonly RegExp[] {
  if (file === undefined || !existsSync(file)) return [];
  const patterns = JSON.parse(readFileSync(file, "utf8")) as readonly SecretPattern[];
  return patterns.map(({ source, flags }) => new RegExp(source, flags));
}

/** Adds the file's new patterns whenever it has changed, as it does when a login returns a token. */
export function followSecrets(file: string | undefined): () => readonly RegExp[] {
  if (file === undefined) return () => [];
  const patterns = new Map<string, RegExp>();
  let seen = "";
  return () => {
    const stat = statSync(file, { throwIfNoEntry: false });
    const version = `${stat?.mtimeMs} ${stat?.size}`;
    if (version !== seen)
      for (const pattern of readSecrets(file)) patterns.set(pattern.source, pattern);
    seen = version;
    return [...patterns.values()];
  };
}

/** Every pattern sees the original text, since one secret may overlap another, or `HIDDEN`. */
export function hideMatches(
  text: string,
  patterns: readonly RegExp[],
  isKept: (match: string) => boolean = () => false,
): string {
  if (patterns.length === 0) return text;
  const matches = [/\[secret\]/g, ...patterns]
    .flatMap((pattern) => [...text.matchAll(pattern)])
    .filter(([match]) => !isKept(match))
    .sort((left, right) => left.index - right.index);
  let shown = "";
  let end = 0;
  for (const match of matches) {
    if (match.index >= end) shown += text.slice(end, match.index) + HIDDEN;
    end = Math.max(end, match.index + match[0].length);
  }
  return shown + text.slice(end);
}
