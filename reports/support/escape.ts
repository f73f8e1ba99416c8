/** Keeps users' text from being read as markup, formulas or terminal commands. */
import { escapeControls } from "../../harness/support/input/escape.ts";

/** One line without control characters or the two noncharacters that XML forbids. */
export function plainText(text: string): string {
  return escapeControls(text).replaceAll(/[\ufffe\uffff]/g, "\ufffd");
}

/** Like `plainText`, but keeps line feeds. */
export function plainLines(text: string): string {
  return text.split("\n").map(plainText).join("\n");
}

export function xmlText(text: string): string {
  return plainText(text).replaceAll(/[&<>"]/g, (char) => `&#${char.charCodeAt(0)};`);
}

export function markdownText(text: string): string {
  return plainText(text).replaceAll(/[\\`*_[\]<>|&~#$!@]|:(?! )/g, "\\$&");
}

export function tapText(text: string): string {
  // A line that ends in an opening brace would start a buffered subtest.
  return plainText(text)
    .replaceAll(/[\\#]/g, "\\$&")
    .replace(/\{\s*$/, "\\u007b");
}

/** An RFC 4180 field. Text that a spreadsheet would evaluate gets a leading apostrophe. */
export function csvField(value: string | number | null | undefined): string {
  if (typeof value !== "string") return String(value ?? "");
  const text = plainText(value).replace(/^\s*[=+@-]/, "'$&");
  return /[",;]/.test(text) ? `"${text.replaceAll('"', '""')}"` : text;
}
