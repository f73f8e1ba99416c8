/** The `@undone` lines with which a request file would accept the replies for a write as absent. */
import type { Story } from "../../record/story.ts";
import { CONTAINER, ID_MASK, isFailure, isServed, VARYING } from "../requests/answers.ts";
import type { Reading } from "../requests/readings.ts";

function literalOf(value: string | null): string {
  if (value === null) return "null";
  return /^(-?\d+(\.\d+)?|true|false)$/.test(value) ? value : JSON.stringify(value);
}

/** Every value that the read tests, or else those in which the reply is unusual. */
function rulesFor({ answer, comparison }: Reading): readonly string[] {
  if (isFailure(answer)) return [];
  const unusual = comparison.usual
    .unusualIn(answer)
    .filter(({ path, value }) => /^\$[^*]+$/.test(path) && value !== null && value !== CONTAINER);
  const rules = (answer.found ?? unusual)
    .filter(({ value }) => !value?.includes(VARYING) && !value?.includes(ID_MASK))
    .map(
      ({ path, value }) =>
        `${path.startsWith("$") ? path : `header ${path}`} == ${literalOf(value)}`,
    );
  return [...new Set([...(isServed(answer) ? [] : [`status ${answer.status}`]), ...rules])];
}

/** Undefined unless each read either misses the write, or has a reply that lines can describe. */
export function undoneLinesFor(readings: readonly Reading[]): Story["undone"] {
  const undone = readings
    .filter(({ fate }) => fate !== "absent")
    .map((reading) => ({
      lines: rulesFor(reading).map((rule) => `# @undone ${rule}`),
      above: `${reading.read.name} (${reading.read.at})`,
    }));
  return undone.length > 0 && undone.every(({ lines }) => lines.length > 0) ? undone : undefined;
}
