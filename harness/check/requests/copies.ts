/**
 * Tells copied rows from further entries. A second invoice is a copy. A further event in a write's
 * own history, which a correct recovery may add, is not.
 */
import type { ReadAnswer } from "../../record/request-details.ts";
import { CONTAINER, ID_MASK, mentionsIn } from "./answers.ts";
import { COUNT, IDS, isWithin, timesIn, type Yardstick } from "./yardstick.ts";

/**
 * How many whole writes the rows at a path amount to. Undefined unless they have copies.
 * @param echo how often the reply for an absent write has the id
 */
export function copiesAt(
  answer: ReadAnswer,
  path: string,
  yardstick: Yardstick,
  echo: number,
): number | undefined {
  const { least, most } = yardstick.rangeOf(path, COUNT);
  const rows = timesIn(answer, path, COUNT);
  if (rows <= most) return copiesInText(answer, path, yardstick);
  // A number that varies without a fault may exceed the references by chance.
  if (least < most && rows < 2 * most) return undefined;
  return hasCopies(answer, path, yardstick, echo) ? Math.ceil(rows / most) : undefined;
}

/** A text has no rows. A copy has the id again and brings no new word, unlike a line in a log. */
function copiesInText(answer: ReadAnswer, path: string, yardstick: Yardstick): number | undefined {
  const { least, most } = yardstick.rangeOf(path, IDS);
  const ids = timesIn(answer, path, IDS);
  if (least === 0 || ids < 2 * most) return undefined;
  const usual = new Set(yardstick.references.flatMap((it) => wordsAt(it, path)));
  return wordsAt(answer, path).every((word) => usual.has(word)) ? Math.ceil(ids / most) : undefined;
}

/** Only whole words between spaces, and so no part of a key, a time or a cut text. */
function wordsAt({ values }: ReadAnswer, path: string): readonly string[] {
  const texts = values.flatMap((it) => (it.path === path ? (it.value ?? "") : []));
  return texts.flatMap((text) => text.split(/\s+/)).filter((word) => /^\p{L}+$/u.test(word));
}

function hasCopies(answer: ReadAnswer, rows: string, yardstick: Yardstick, echo: number): boolean {
  const contents = yardstick.paths
    .filter((path) => isWithin(path, rows))
    .flatMap((path) =>
      yardstick
        .commonAt(path)
        .filter(({ kind, text }) => kind === "ids" || (text !== null && text !== CONTAINER))
        .map((trait) => ({ ...trait, isRepeated: timesIn(answer, path, trait) > trait.most })),
    );
  const repeated = contents.filter(({ isRepeated }) => isRepeated);
  if (repeated.length === 0 || repeated.length === contents.length) return repeated.length > 0;
  const inside = { ...answer, values: answer.values.filter(({ path }) => isWithin(path, rows)) };
  // Nothing else in the reply is the write, as in a search or a listing.
  const areTheWrite =
    repeated.some(({ kind }) => kind === "ids") && mentionsIn(answer) - mentionsIn(inside) <= echo;
  const usualRows = yardstick.rangeOf(rows, COUNT).most;
  if (areTheWrite && usualRows === 1) return true;
  const newKinds = yardstick.unusualIn(inside).filter(({ ids, sent }) => !ids && !sent);
  // What each of several rows has, as a history's events may, says nothing about which is repeated.
  const repeatsSent = repeated.some(
    ({ kind, text, most }) =>
      kind === "kept" && !text?.includes(ID_MASK) && (usualRows === 1 || most < usualRows),
  );
  // Copies may be numbered.
  if (repeatsSent) return newKinds.every(({ value }) => /^\d+$/.test(value ?? ""));
  return areTheWrite && newKinds.length === 0;
}
