import type { Readable } from "node:stream";

/** Maximum accepted line length. */
export const LINE_BYTES_MAX = 64 * 1024;

/**
 * Calls `onLine` for each complete line, without its newline. If a line exceeds the limit, calls
 * `onTooLong` once and ignores the rest of the stream.
 */
export function readLines(
  stream: Readable,
  onLine: (line: string) => void,
  onTooLong: () => void,
): void {
  let rest = "";
  let isOver = false;
  stream.setEncoding("utf8");
  // The pipe of a killed process may fail. The exit is reported elsewhere.
  stream.on("error", () => undefined);
  stream.on("data", (chunk: string) => {
    if (isOver) return;
    const lines = (rest + chunk).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) onLine(line);
    if (rest.length <= LINE_BYTES_MAX) return;
    isOver = true;
    rest = "";
    onTooLong();
  });
}
