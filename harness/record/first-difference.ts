/** Finds the line and column at which the contents of two text files first differ. */

export interface Difference {
  /** One-based. */
  readonly line: number;
  /** Zero-based offset of the first differing character, in UTF-16 code units. */
  readonly column: number;
  /** The line without its newline; null if the file ends before it. */
  readonly left: string | null;
  readonly right: string | null;
}

const LINE_END = 10;

/** Null if they are equal. */
export function differenceOf(left: Buffer, right: Buffer): Difference | null {
  if (left.equals(right)) return null;
  const shorter = Math.min(left.length, right.length);
  let at = 0;
  while (at < shorter && left[at] === right[at]) at += 1;
  // The bytes before the difference are the same in both.
  const start = at === 0 ? 0 : left.lastIndexOf(LINE_END, at - 1) + 1;
  let line = 1;
  for (let index = 0; index < start; index += 1) if (left[index] === LINE_END) line += 1;
  const column = left.toString("utf8", start, at).length;
  return { line, column, left: lineAt(left, start), right: lineAt(right, start) };
}

function lineAt(bytes: Buffer, start: number): string | null {
  if (start >= bytes.length) return null;
  const end = bytes.indexOf(LINE_END, start);
  return bytes.toString("utf8", start, end < 0 ? bytes.length : end);
}
