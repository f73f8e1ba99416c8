/** Says what the reads of a request file show of a write. */
import { quotedNames } from "../shared/wording.ts";
import { unmetBy } from "./answers.ts";
import { errorOf, hasTrace, isMiss, namesIn, type Reading } from "./readings.ts";

function clauseOf({ damage: [first] }: Reading): string | undefined {
  return first && `${first.found}, while ${first.usual}`;
}

/** Completes "found …", for a read that misses an acknowledged write. */
export function describeMiss(reading: Reading): string {
  const { read, comparison, fate, answer, isDestroyed } = reading;
  if (isDestroyed) return JSON.stringify(errorOf(reading));
  if (fate === "absent") {
    return answer.isUndone || !comparison.isAbsent(answer) ? "it undone" : "nothing";
  }
  const unmet = unmetBy(answer, read);
  if (unmet.length > 0) return `a reply that breaks @expect ${unmet.join(" and ")}`;
  const clause = clauseOf(reading);
  return clause === undefined ? "only a part" : `only a part (${clause})`;
}

/** Completes "the write is …", for one that is half done. */
export function describeParts(readings: readonly Reading[]): string {
  const parts = readings.filter(({ fate }) => fate === "half-done");
  const [first] = parts;
  const named = (some: readonly Reading[]): string => quotedNames(namesIn(some));
  if (first === undefined)
    return `in ${named(readings.filter(hasTrace))} but not in ${named(readings.filter(isMiss))}`;
  if (first.isDestroyed) return `unreadable in ${named([first])} (${errorOf(first)})`;
  const unmet = unmetBy(first.answer, first.read);
  const isChanged = parts.every(
    ({ damage }) => damage.length > 0 && damage.every(({ kind }) => kind === "changed"),
  );
  if (unmet.length === 0) return `${isChanged ? "different" : "only partly"} in ${named(parts)}`;
  return `in ${named([first])}, but breaks @expect ${unmet.join(" and ")}`;
}
