/** Keeps users' text from being read as markup, formulas or terminal commands. */

/** Writes control characters, and code points that XML forbids, as `\uXXXX`. One line results. */
export function plainText(text: string): string {
  return text
    .replaceAll(/\r?\n|[\t\u2028\u2029]/g, " ")
    .replaceAll(
      /[\p{Cc}\p{Cs}\ufffe\uffff]/gu,
      (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
    );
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
