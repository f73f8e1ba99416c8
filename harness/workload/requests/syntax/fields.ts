/**
 * Reads one value out of a request or a reply: a header, the body, or a value in JSON or HTML. The
 * variables and `# @expect` rules of a `.http` request file use it.
 */
import { jsonOf, keysOf, textOfValue, valueAt } from "./json.ts";
import { type Line, mistake } from "./mistake.ts";
import type { ReplyField } from "./scripts.ts";

export interface Message {
  /** Names are in lower case. */
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly body: string;
}

/** Returns undefined if the message lacks the value. */
export type FieldReader = (message: Message) => string | undefined;

/** The XPath by which a form's CSRF token is found: `//input[@name='csrf']/@value`. */
const ATTRIBUTE_PATH = /^\/\/(\w+)\[@([\w-]+)\s*=\s*["']([^"']*)["']\]\/@([\w-]+)$/;

const ATTRIBUTE = /([\w:-]+)\s*=\s*(?:"([^"]*)"|'([^']*)'|([^\s"'>]+))/g;
/** How templates escape the characters of Base64 and of a URL. */
const ENTITY = /&(?:amp|#(x[\da-f]{1,4}|\d{1,5}));/gi;

/** @throws HarnessError BAD_SCENARIO for a path that does not name one value */
export function fieldReader(field: ReplyField, use: Line): FieldReader {
  const read = valueReader(field, use);
  return (message) => textOfValue(read(message));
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

function attributeIn(html: string, xpath: RegExpExecArray): string | undefined {
  const [, tag, key = "", value, wanted = ""] = xpath;
  for (const [element] of html.matchAll(new RegExp(`<${tag}\\s[^<>]*>`, "gi"))) {
    const attributes = new Map(
      [...element.matchAll(ATTRIBUTE)].map(([, name, ...texts]) => [name, texts.join("")]),
    );
    if (attributes.get(key) === value) return attributes.get(wanted)?.replace(ENTITY, characterOf);
  }
  return undefined;
}

function characterOf(_entity: string, code: string | undefined): string {
  return code === undefined ? "&" : String.fromCodePoint(Number(`0${code}`));
}
