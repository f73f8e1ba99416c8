/** Reads one value out of a request or a reply: a header, the body, or a value in a JSON body. */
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

/** @throws HarnessError BAD_SCENARIO for a path that does not name one value */
export function fieldReader({ section, path }: ReplyField, use: Line): FieldReader {
  if (section === "headers")
    return ({ headers }) => new Map(entriesOf(headers)).get(path.toLowerCase())?.toString();
  if (path === "*") return ({ body }) => body;
  const keys = keysOf(path);
  if (keys !== null) return ({ body }) => textAt(parseJson(body), keys);
  throw mistake(use, `the path ${path} is not supported`, "Name one value, as in $.items[0].id.");
}
