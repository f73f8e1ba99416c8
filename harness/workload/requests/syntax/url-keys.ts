/**
 * Reads a key out of a URL. An application with HTML forms gives the key of a new object only in
 * a redirect or in a link. A pattern is the end of that URL, with a star in place of the key.
 */
import { createRequire } from "node:module";
import { unescape as decoded } from "node:querystring";
import type * as Html from "htmlparser2";
import { literalPattern } from "../../../support/secrets.ts";

/** What an open element encloses so far. */
interface Enclosed {
  hasText: boolean;
  /** Null if its links have different keys. */
  key: string | null | undefined;
}

const load = createRequire(import.meta.url);

/** The URL may go on with a query or a fragment. */
export function keyReader(pattern: string): (url: string) => string | undefined {
  const [before = "", after = ""] = pattern.split("*").map(literalPattern);
  const form = new RegExp(`${before}([^/?&#]+)${after}(?:$|[?&#])`);
  return (url) => {
    const key = form.exec(url)?.[1];
    return key && decoded(key);
  };
}

/**
 * The key in the first element that has the text and links to exactly one key, as a row of a list
 * does. A page without the text gives none.
 */
export function keyBeside(html: string, text: string, pattern: string): string | undefined {
  const keyIn = keyReader(pattern);
  // Loaded here, since most files have no such path.
  const { Parser } = load("htmlparser2") as typeof Html;
  const open: Enclosed[] = [];
  let found: string | undefined;
  const add = ({ hasText, key }: Enclosed): void => {
    const element = open.at(-1);
    if (element === undefined) return;
    element.hasText ||= hasText;
    if (key !== undefined) element.key = [undefined, key].includes(element.key) ? key : null;
  };
  const parser = new Parser({
    onopentag(_, attributes) {
      open.push({ hasText: false, key: undefined });
      for (const value of Object.values(attributes)) add({ hasText: false, key: keyIn(value) });
    },
    ontext: (data) => add({ hasText: data.includes(text), key: undefined }),
    onclosetag() {
      const element = open.pop();
      if (element === undefined) return;
      if (element.hasText) found ??= element.key ?? undefined;
      add(element);
    },
  });
  if (html.includes(text)) parser.end(html);
  return found;
}
