/** Shortens the body of a failed HTTP reply to the text that the history keeps. */
import { hideSecrets } from "../../support/secrets.ts";

/** An error page may open with kilobytes of styles before its message. */
export const FAILED_BODY_READ_MAX = 32_768;
/** Enough for a message and the top of a stack trace. Every failed request stores one. */
const EXCERPT_LENGTH_MAX = 600;

const HTML_START = /^\s*<(?:!doctype html|html|head|body|div|h1|p|br|b)\b/i;
const INVISIBLE_ELEMENT = /<(style|script|title)\b[\s\S]*?(?:<\/\1>|$)/gi;
const TAG = /<[^<>]*>/g;

/** What a browser shows of the start of a page. Any other body is unchanged. */
export function textOf(body: string): string {
  const start = body.slice(0, FAILED_BODY_READ_MAX);
  return HTML_START.test(start) ? start.replace(INVISIBLE_ELEMENT, "").replace(TAG, " ") : body;
}

/** One line, without markup and without secrets. */
export function excerptOf(body: string): string {
  const text = textOf(hideSecrets(body)).slice(0, FAILED_BODY_READ_MAX);
  const line = text.replace(/\s+/g, " ").trim();
  if (line.length <= EXCERPT_LENGTH_MAX) return line;
  return `${line.slice(0, EXCERPT_LENGTH_MAX).replace(/[^\s"]*$/, "")}…`;
}
