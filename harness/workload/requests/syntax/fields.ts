/**
 * Reads one value out of a request or a reply: a header, the body, or a value in JSON or HTML. The
 * variables and `# @expect` rules of a `.http` request file use it.
 */
import { createRequire } from "node:module";
import type * as Html from "htmlparser2";
import { jsonOf, keysOf, textAt, textOfValue, valueAt } from "./json.ts";
import { type Line, mistake } from "./mistake.ts";
import type { ReplyField } from "./scripts.ts";
import { keyBeside, keyReader } from "./url-keys.ts";

export interface Message {
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly body: string;
}

/** Returns undefined if the message lacks the value. */
export type FieldReader = (message: Message) => string | undefined;

/** The XPath by which a form's CSRF token is found: `//input[@name='csrf']/@value`. */
const ATTRIBUTE_PATH = /^\/\/(\w+)\[@([\w-]+)\s*=\s*["']([^"']*)["']\]\/@([\w-]+)$/;
/** The end of a URL with one star, after the name of the header that holds it. */
export const KEY_PATH = /^(?:([\w-]+)\.)?(\/(?!\/)[^*]*\*[^*]*)$/;

const load = createRequire(import.meta.url);

/** @throws HarnessError BAD_SCENARIO for a path that does not name one value */
export function fieldReader(field: ReplyField, use: Line): FieldReader {
  const read = valueReader(field, use);
  return (message) => textOfValue(read(message));
}

/** As `fieldReader`, for a variable, which may also name a key in a URL. */
export function referenceReader(
  field: ReplyField,
  use: Line,
): (message: Message, id: number) => string | undefined {
  const [, header, pattern] = KEY_PATH.exec(field.path) ?? [];
  if (pattern === undefined || (header === undefined) !== (field.section === "body"))
    return fieldReader(field, use);
  if (header === undefined) return ({ body }, id) => keyBeside(body, String(id), pattern);
  const urlIn = fieldReader({ section: "headers", path: header }, use);
  const keyIn = keyReader(pattern);
  return (message) => keyIn(urlIn(message) ?? "");
}

/** As `fieldReader`, but a value of JSON keeps its type, and null differs from a missing value. */
export function valueReader({ section, path }: ReplyField, use: Line): (it: Message) => unknown {
  if (section === "headers")
    return ({ headers }) => valueAt(headers, [path.toLowerCase()])?.toString();
  if (path === "*") return ({ body }) => body;
  const xpath = ATTRIBUTE_PATH.exec(path);
  if (xpath !== null) return ({ body }) => attributeIn(body, xpath);
  const keys = keysOf(path);
  if (keys !== null) return (message) => valueAt(jsonOf(message), keys);
  throw mistake(use, `the path ${path} is not supported`, "Name one value, as in $.items[0].id.");
}

/**
 * Each write may need a form's token. `linkedom` builds a tree on the same parser, which takes
 * 32 ms instead of 2 ms for a page of 100 kB, and would hold up the clients.
 */
function attributeIn(html: string, xpath: RegExpExecArray): string | undefined {
  const [, tag = "", key = "", value, wanted = ""] = xpath;
  // Loaded here, since most files have no such path.
  const { Parser } = load("htmlparser2") as typeof Html;
  const matches: Readonly<Record<string, string>>[] = [];
  const onopentag = (name: string, attributes: Readonly<Record<string, string>>): void => {
    if (name === tag.toLowerCase() && attributes[key.toLowerCase()] === value)
      matches.push(attributes);
  };
  new Parser({ onopentag }).end(html);
  return textAt(matches[0], [wanted.toLowerCase()]);
}
