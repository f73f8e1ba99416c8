/** Keeps users' text from moving the cursor, changing colours or forging lines in a terminal. */

const CONTROL = /[\p{Cc}\p{Cs}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
const SHORT_FORMS: Readonly<Record<string, string>> = { "\n": "\\n", "\r": "\\r", "\t": "\\t" };

/** Writes control characters, including line breaks, as `\n` or `\u001b`. */
export function escapeControls(text: string): string {
  return text.replace(
    CONTROL,
    (found) => SHORT_FORMS[found] ?? `\\u${found.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/** Like `escapeControls`, but keeps line feeds. */
export function escapeLines(text: string): string {
  return text.split("\n").map(escapeControls).join("\n");
}
