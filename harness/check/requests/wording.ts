/** Says what the reads of a request file show of a write. */
import { counted, quotedNames } from "../shared/wording.ts";
import { isServed, unmetBy } from "./answers.ts";
import { errorOf, isMiss, isThere, namesIn, type Reading } from "./readings.ts";
import type { TracedWrite } from "./writes.ts";

function clauseOf({ damage: [first] }: Reading): string | undefined {
  return first && `${first.found}, while ${first.usual}`;
}

/** Completes "found …", for a read that misses an acknowledged write. */
export function describeMiss(reading: Reading): string {
  const { read, comparison, fate, answer, isDestroyed } = reading;
  if (isDestroyed) return JSON.stringify(errorOf(reading));
  if (fate === "absent") {
    if (answer.isUndone || (comparison.showsRemoval && isServed(answer))) return "it undone";
    return "nothing";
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
    return `in ${named(readings.filter(isThere))} but not in ${named(readings.filter(isMiss))}`;
  if (first.isDestroyed) return `unreadable in ${named([first])} (${errorOf(first)})`;
  const unmet = unmetBy(first.answer, first.read);
  if (unmet.length === 0) return `only partly in ${named(parts)}`;
  return `in ${named([first])}, but breaks @expect ${unmet.join(" and ")}`;
}

/** Completes a check's result. Empty unless some of these writes are whole, but differ. */
export function describeOddities(writes: readonly TracedWrite[]): string {
  const odd = writes.flatMap(({ readings }) =>
    readings
      .filter(({ fate }) => fate === "whole")
      .flatMap(({ comparison, answer }) => comparison.oddities(answer))
      .slice(0, 1),
  );
  const [first] = odd;
  if (first === undefined) return "";
  const differ = `${counted(odd.length, "write")} differ${odd.length === 1 ? "s" : ""}`;
  return `; ${differ} without damage, e.g. ${first.found}, while ${first.usual}`;
}
