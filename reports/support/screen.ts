/** Terminal output helpers: the properties of an output stream, colours and word wrapping. */
import { styleText } from "node:util";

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
