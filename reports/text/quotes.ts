/** Quotes the tested application's failed replies and log lines on a terminal, behind a bar. */
import type { QuoteView } from "../model/quotes.ts";
import { plainText } from "../support/escape.ts";
import { painter, type Screen, wrap } from "../support/screen.ts";

const INDENT = "  ";
const BAR = "  | ";

/** Consecutive quotes with one label share it. */
export function quoteLines(quotes: readonly QuoteView[], screen: Screen): readonly string[] {
  const paint = painter(screen);
  const width = Math.max(1, screen.width - BAR.length - INDENT.length);
  // JSON has no spaces at which it could wrap.
  const piece = new RegExp(`.{1,${width}}`, "gu");
  return quotes.flatMap(({ label, text }, index) => {
    const isNew = label !== quotes[index - 1]?.label;
    const head = isNew ? wrap(`${plainText(label)}:`, width) : [];
    const lines = wrap(plainText(text), width).flatMap((line) => line.match(piece) ?? []);
    return [
      ...head.map((line) => INDENT + paint("dim", line)),
      ...lines.map((line, number) => BAR + (number === 0 ? "" : INDENT) + line),
    ];
  });
}
