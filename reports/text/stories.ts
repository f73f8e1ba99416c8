/** Tells the story of a failure on a terminal. The page has each request and reply at full length. */
import type { Story } from "../../harness/record/story.ts";
import { storyLines } from "../model/stories.ts";
import { plainText } from "../support/escape.ts";
import { painter, type Screen, wrap } from "../support/screen.ts";

const INDENT = "  ";
/** A request or a reply gets this many lines. */
const QUOTE_LINES_MAX = 2;

export function storyBlock(story: Story, screen: Screen): readonly string[] {
  const paint = painter(screen);
  const width = Math.max(20, screen.width - INDENT.length);
  return storyLines(story)
    .flatMap(({ kind, text }) => {
      const line = plainText(text);
      if (kind === "quote") return cut(line, width);
      if (kind === "line") return INDENT + line;
      if (kind === "prose") return wrap(line, width);
      return wrap(line, width).map((part) => paint(kind === "title" ? "bold" : "dim", part));
    })
    .map((line) => INDENT + line);
}

/** JSON has no spaces at which it could wrap. */
function cut(line: string, width: number): readonly string[] {
  const characters = Array.from(line);
  const lines = [INDENT + characters.splice(0, width - INDENT.length).join("")];
  while (characters.length > 0 && lines.length < QUOTE_LINES_MAX) {
    const part = characters.splice(0, width - 2 * INDENT.length);
    if (characters.length > 0 && lines.length + 1 === QUOTE_LINES_MAX) part.splice(-1, 1, "…");
    lines.push(INDENT.repeat(2) + part.join(""));
  }
  return lines;
}
