/** An HTML template tag that escapes every interpolated value unless it is already `Html`. */
import { plainLines } from "../support/escape.ts";

/** Markup that is safe to insert. Construct it directly only from text that no user controls. */
export class Html {
  readonly markup: string;

  constructor(markup: string) {
    this.markup = markup;
  }
}

/** Null, undefined and false render as nothing, which suits conditional content. */
export type Content = Html | string | number | null | undefined | false | readonly Content[];

/** Values are safe in element content and quoted attributes, but not in URLs, scripts or styles. */
export function html(parts: TemplateStringsArray, ...values: readonly Content[]): Html {
  return new Html(parts.map((part, index) => part + markupOf(values[index])).join(""));
}

function markupOf(content: Content): string {
  if (content === null || content === undefined || content === false) return "";
  if (content instanceof Html) return content.markup;
  if (typeof content === "object") return content.map(markupOf).join("");
  return plainLines(String(content)).replace(
    /[&<>"']/g,
    (character) => `&#${character.charCodeAt(0)};`,
  );
}
