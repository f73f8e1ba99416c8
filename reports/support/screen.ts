/** Terminal output helpers: the properties of an output stream, colours and word wrapping. */

import { styleText } from "node:util";
import { plainText } from "./escape.ts";

/** The properties of an output stream. Tests pass their own. */
export interface Screen {
  /** Unit: columns. */
  readonly width: number;
  /** Error messages are wrapped at this many columns. Default: they are not wrapped. */
  readonly messageWidth?: number;
  readonly colour: boolean;
  readonly isTty: boolean;
  /** How the user starts Faultline, if that is shorter than through npx. */
  readonly program?: string;
}

export type Paint = (style: "green" | "red" | "yellow" | "bold" | "dim", text: string) => string;

/** Leaves the text as it is where there are no colours. */
export function painter({ colour }: Screen): Paint {
  return (style, text) => (colour ? styleText(style, text, { validateStream: false }) : text);
}

/** Wraps at spaces. A word longer than `width` stays whole, so that paths can be copied. */
export function wrap(text: string, width: number): readonly string[] {
  const lines: string[] = [];
  for (const paragraph of text.split("\n")) {
    let line = "";
    for (const word of paragraph.split(" ")) {
      const joined = line === "" ? word : `${line} ${word}`;
      if (joined.length > width && line !== "") {
        lines.push(line);
        line = word;
      } else {
        line = joined;
      }
    }
    lines.push(line);
  }
  return lines;
}

/** A word with the spaces before it. A command counts as one word, so that it can be pasted. */
const MESSAGE_WORD = / *(?:(?<=(?:Run|Example): )[^`]+?(?:\.(?= [A-Z`])|$)|(?:`[^`]*`|[^ ])+)/g;

/** Wraps the long lines of an error message, and indents what continues them. */
export function wrapMessage(
  text: string,
  { messageWidth = Number.POSITIVE_INFINITY }: Screen,
): string {
  const wrapLine = (line: string): string => {
    const indent = " ".repeat(line.length - line.trimStart().length + 2);
    const lines: string[] = [];
    let current = "";
    for (const word of line.match(MESSAGE_WORD) ?? []) {
      const isFull = current !== "" && current.length + word.length > messageWidth;
      if (isFull) lines.push(current);
      current = isFull ? indent + word.trimStart() : current + word;
    }
    return [...lines, current].join("\n");
  };
  return text.replace(/^.+$/gm, (line) => (line.length > messageWidth ? wrapLine(line) : line));
}

/** The width of each column of a table. */
export function widthsOf(rows: readonly (readonly string[])[]): readonly number[] {
  const count = Math.max(0, ...rows.map(({ length }) => length));
  return Array.from({ length: count }, (_, column) =>
    Math.max(...rows.map((row) => row[column]?.length ?? 0)),
  );
}

/** The lines of a table of users' text, with its columns aligned left. */
export function aligned(table: readonly (readonly string[])[]): readonly string[] {
  const rows = table.map((row) => row.map(plainText));
  const widths = widthsOf(rows);
  const padded = rows.map((row) => row.map((cell, column) => cell.padEnd(widths[column] ?? 0)));
  return padded.map((row) => row.join("  ").trimEnd());
}

/** The blocks that have lines, with an empty line between them. */
export function paragraphs(blocks: readonly (readonly string[])[]): string {
  return blocks.flatMap((lines) => (lines.length > 0 ? `${lines.join("\n")}\n` : [])).join("\n");
}

/** How many rows of a terminal these lines take. */
export function heightOf(lines: readonly string[], width: number): number {
  return lines.reduce((sum, line) => sum + Math.max(1, Math.ceil(line.length / width)), 0);
}
