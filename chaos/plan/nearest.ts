/** Suggestions for mistyped names. */
import { distance } from "fastest-levenshtein";

/** More differences than this share of the name, and it is another one. */
const ALIKE_SHARE = 0.4;
const NAMED_MAX = 3;

/** @returns those that differ from `name` least, the nearest first; empty when none is alike */
export function nearestNames(name: string, names: readonly string[]): readonly string[] {
  return names
    .map((known) => {
      // Whoever leaves the folder out means the last word.
      const compared = name.includes("/") ? known : known.slice(known.lastIndexOf("/") + 1);
      return { known, edits: distance(name, compared) };
    })
    .filter(({ edits }) => edits <= name.length * ALIKE_SHARE)
    .sort((left, right) => left.edits - right.edits)
    .slice(0, NAMED_MAX)
    .map(({ known }) => known);
}

/** The end of a message that suggests a field or value; empty if none is similar. */
export function didYouMean(name: string, names: readonly string[]): string {
  // Ignores case, separators, a unit suffix and swapped letters.
  const letters = (text: string): string =>
    text
      .toLowerCase()
      .replace(/[-_]|[mu]s$/g, "")
      .split("")
      .sort()
      .join("");
  const meant =
    names.find((known) => letters(known) === letters(name)) ?? nearestNames(name, names)[0];
  return meant === undefined ? "" : `; did you mean "${meant}"?`;
}
