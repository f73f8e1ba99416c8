/** Finds a value in a recorded reply, and spells its place as a request file refers to it. */
import { Parser } from "htmlparser2";
import { jsonIn, leavesOf } from "./fields.ts";
import type { Entry } from "./har.ts";

/** The attributes by which an element is told from the others. */
const IDENTIFYING = ["name", "id"];
const PLAIN = /^[\w.:@$[\]-]+$/;

/** Such as `body.$.items[0].id`. Undefined if a key has a character that is syntax there. */
export function pathOf(keys: readonly string[]): string | undefined {
  if (!keys.every((key) => PLAIN.test(key))) return undefined;
  const stepOf = (key: string): string => {
    if (/^\d+$/.test(key)) return `[${key}]`;
    return /^[\w-]+$/.test(key) ? `.${key}` : `['${key}']`;
  };
  return `body.$${keys.map(stepOf).join("")}`;
}

/** Undefined unless a header, a value of JSON or an attribute of HTML is exactly that value. */
export function placeIn(entry: Entry, value: string): string | undefined {
  for (const [name, text] of entry.replyHeaders)
    if (text === value && /^[\w-]+$/.test(name)) return `headers.${name}`;
  // JSON and HTML escape some characters, but no letter or digit.
  const [longest = ""] = value.split(/[^A-Za-z\d]/).sort((one, other) => other.length - one.length);
  if (!entry.reply.includes(longest)) return undefined;
  const json = jsonIn(entry.reply);
  if (json === undefined) return placeInPage(entry.reply, value);
  for (const leaf of leavesOf(json)) if (leaf.value === value) return pathOf(leaf.keys);
  return undefined;
}

/** @param input only the input of that name counts */
export function placeInPage(html: string, value: string, input?: string): string | undefined {
  const seen = new Set<string>();
  let place: string | undefined;
  const onopentag = (tag: string, attributes: Readonly<Record<string, string>>): void => {
    const holder = Object.keys(attributes).find((name) => attributes[name] === value);
    for (const key of IDENTIFYING) {
      const label = attributes[key] ?? "";
      const element = `//${tag}[@${key}='${label}']`;
      const isPlain = /^\w+$/.test(tag) && PLAIN.test(label) && /^[\w-]+$/.test(holder ?? "");
      // A reference takes the first such element.
      const fits = isPlain && label !== value && !seen.has(element) && (input ?? label) === label;
      if (fits) place ??= `body.${element}/@${holder}`;
      seen.add(element);
    }
  };
  new Parser({ onopentag }).end(html);
  return place;
}

/** The names and values of the header `Set-Cookie`. */
export function cookiesSetBy({ replyHeaders }: Entry): readonly (readonly [string, string])[] {
  const lines = (replyHeaders.get("set-cookie") ?? "").matchAll(/^([\w.-]+)=([^;\n]+)/gm);
  return [...lines].map(([, name = "", value = ""]) => [name, value]);
}
