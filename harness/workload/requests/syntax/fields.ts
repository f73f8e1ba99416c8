/**
 * Reads one value out of a request or a reply: a header, the body, or a value in JSON or HTML. The
 * variables and `# @expect` rules of a `.http` request file use it.
 */
import { entriesOf, keysOf, parseJson, textAt } from "./json.ts";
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
export function fieldReader({ section, path }: ReplyField, use: Line): FieldReader {
  if (section === "headers")
    return ({ headers }) => new Map(entriesOf(headers)).get(path.toLowerCase())?.toString();
  if (path === "*") return ({ body }) => body;
  const xpath = ATTRIBUTE_PATH.exec(path);
  if (xpath !== null) return ({ body }) => attributeIn(body, xpath);
  const keys = keysOf(path);
  if (keys !== null) return ({ body }) => textAt(parseJson(body), keys);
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
