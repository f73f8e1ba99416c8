/**
 * Finds the key of a new object in an application with HTML forms. Its reply has no JSON, so the key
 * shows only in its redirect, or in a link of a later page.
 */
import { Parser } from "htmlparser2";
import { keyBeside, keyReader } from "../../harness/workload/requests/syntax/url-keys.ts";
import { isKeyLike } from "./words.ts";

export interface UrlKey {
  readonly value: string;
  /** The end of the URL, with a star in place of the key. */
  readonly pattern: string;
  /** The segment before the key, which names what it is the key of. */
  readonly owner: string;
}

const PLAIN_PATTERN = /^[\w./?=&*-]+$/;
/** Such as `issue12`. Inside a path, that is more often a name such as `v1`. */
const NUMBERED = /^[A-Za-z]+-?\d+$/;
/** A page is parsed once for each. */
const PATTERNS_MAX = 10;

/** The last key of a URL. Its pattern starts after any other, which may differ next time. */
export function keyInUrl(url: string): UrlKey | undefined {
  const [, path = "", query] =
    /^(?:https?:\/\/[^/]+)?(\/[^?#\s]*)(\?[^#\s]*)?(#|$)/.exec(url) ?? [];
  const inQuery = /(?<=[?&](?:\w+_)?id=)[\w-]+/.exec(query ?? "");
  const parts = (inQuery ? path + query?.slice(0, inQuery.index + inQuery[0].length) : path).split(
    /([/=])/,
  );
  const isLast = (index: number): boolean => index === parts.length - 1;
  const at = parts.findLastIndex(
    (it, index) => isKeyLike(it) || (isLast(index) && NUMBERED.test(it)),
  );
  const value = parts[at];
  const start = parts.slice(0, Math.max(at, 0)).findLastIndex(isKeyLike) + 1;
  const pattern = parts
    .map((part, index) => (index === at ? "*" : part))
    .slice(start)
    .join("");
  const isUsable = /^\/[^*]+\*/.test(pattern) && PLAIN_PATTERN.test(pattern);
  if (value === undefined || !isUsable || keyReader(pattern)(url) !== value) return undefined;
  return { value, pattern, owner: parts[at - 2] ?? "" };
}

/** The links by which a reference finds that key beside that text. */
export function linksBeside(html: string, text: string, value: string): readonly UrlKey[] {
  const keys = new Map<string, UrlKey>();
  const onopentag = (_: string, attributes: Readonly<Record<string, string>>): void => {
    for (const url of Object.values(attributes)) {
      const key = url.includes(value) ? keyInUrl(url) : undefined;
      if (key?.value === value && keys.size < PATTERNS_MAX) keys.set(key.pattern, key);
    }
  };
  new Parser({ onopentag }).end(html);
  return [...keys.values()].filter(({ pattern }) => keyBeside(html, text, pattern) === value);
}
