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

/** A text has no rows, so its copies show in how often it has the id. */
function copiesInText(answer: ReadAnswer, path: string, yardstick: Yardstick): number | undefined {
  const { least, most } = yardstick.rangeOf(path, IDS);
  const ids = timesIn(answer, path, IDS);
  return least > 0 && ids >= 2 * most ? Math.ceil(ids / most) : undefined;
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
  if (areTheWrite && yardstick.rangeOf(rows, COUNT).most === 1) return true;
  const hasNewKind = yardstick.unusualIn(inside).some(({ ids, sent }) => !ids && !sent);
  const repeatsSent = repeated.some(
    ({ kind, text }) => kind === "kept" && !text?.includes(ID_MASK),
  );
  return !hasNewKind && (areTheWrite || repeatsSent);
}
