/**
 * Parses the output of `docker logs --timestamps` when a run ends. The whole log goes into the run
 * folder. A sample (`sampleOf`) becomes events, which failed checks quote and the report shows.
 */
import { stripVTControlCharacters } from "node:util";
import { isErrorLine } from "../../../check/logs/error-lines.ts";

export interface StampedLine {
  /** By the engine's wall clock, in ms since 1970. */
  readonly timeMs: number;
  readonly text: string;
}

/**
 * Lines sampled per second. An access log has a line for each request, so few are kept. Errors get
 * more, because a stack trace has its message in the first of many lines.
 */
const PER_SECOND_MAX = { errors: 10, others: 3 };
/** These bound the size of the record. */
const SAMPLE_LINES_MAX = 1_000;
const LINE_LENGTH_MAX = 500;
const STAMP = /^(\d{4}-\d\d-\d\dT\S+Z) /;

/**
 * Returns the lines sorted by time, because Docker's two streams arrive separately.
 * @param redact gets the whole log, since a secret may span lines
 */
export function stampedLinesOf(
  output: string,
  redact: (text: string) => string,
): readonly StampedLine[] {
  let stamp = "";
  const lines = output
    .split("\n")
    .filter((line) => line !== "")
    .map((line) => {
      stamp = STAMP.exec(line)?.[1] ?? stamp;
      return { stamp, text: line.replace(STAMP, "") };
    })
    // These timestamps have a fixed width, so they sort as text.
    .sort((left, right) => Number(left.stamp > right.stamp) - Number(left.stamp < right.stamp));
  if (lines.length === 0) return [];
  return redact(lines.map(({ text }) => text).join("\n"))
    .split("\n")
    .map((text, index) => ({ timeMs: Date.parse(lines[index]?.stamp ?? "") || 0, text }));
}

/** The last lines of each second, with room for more errors than other lines. */
export function sampleOf(lines: readonly StampedLine[]): readonly StampedLine[] {
  const counts = new Map<string, number>();
  const sample: StampedLine[] = [];
  for (const { timeMs, text: raw } of lines.toReversed()) {
    const text = stripVTControlCharacters(raw).trimEnd().slice(0, LINE_LENGTH_MAX);
    if (text === "") continue;
    const kind = isErrorLine(text) ? "errors" : "others";
    const slot = `${kind} ${Math.floor(timeMs / 1_000)}`;
    const count = 1 + (counts.get(slot) ?? 0);
    counts.set(slot, count);
    if (count <= PER_SECOND_MAX[kind]) sample.push({ timeMs, text });
    if (sample.length === SAMPLE_LINES_MAX) break;
  }
  return sample.reverse();
}
