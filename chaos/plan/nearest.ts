/** Suggestions for mistyped names. */
import { distance } from "fastest-levenshtein";

/** Maximum edit distance for a suggestion, as a share of the name's length. */
const ALIKE_SHARE = 0.4;
const NAMED_MAX = 3;

/** @returns the names closest to `name`, nearest first; empty if none is similar */
export function nearestNames(name: string, names: readonly string[]): readonly string[] {
  return names
    .map((known) => {
      // A name without a folder is compared with the last path segment.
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
