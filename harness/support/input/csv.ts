/** Splits a line of CSV that has no line break within a cell. */

/** The cells without their quotes and outer spaces. A quoted cell may hold the separator. */
export function cellsOf(line: string, separator: string): string[] {
  const cells: string[] = [];
  let isQuoted = false;
  let start = 0;
  for (let at = 0; at <= line.length; at += 1) {
    if (line[at] === '"') isQuoted = !isQuoted;
    if (at < line.length && (isQuoted || line[at] !== separator)) continue;
    cells.push(line.slice(start, at).replaceAll('"', "").trim());
    start = at + 1;
  }
  return cells;
}
