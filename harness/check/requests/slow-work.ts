/**
 * The one thing after the first fault that may change a yardstick: work that outlasts the proof. The
 * proof's writes and new ones must all end alike, keep every row and sent value, and hold no row twice.
 */
import type { ReadAnswer } from "../../record/request-details.ts";
import { CONTAINER } from "./answers.ts";
import { differencesOf, type Terms } from "./differences.ts";
import { COUNT, FILLED, isWithin, Yardstick } from "./yardstick.ts";

/** Further rows are no copies if one of their values is new, and is there once. */
function bringsNewRow(rows: string, old: Yardstick, now: Yardstick): boolean {
  const isNew = (path: string): boolean =>
    !now.varying.has(path) &&
    now
      .commonAt(path)
      .filter(({ kind, text, most }) => kind === "value" && text !== CONTAINER && most === 1)
      .some((trait) => old.rangeOf(path, trait).most === 0);
  return now.paths.some((path) => isWithin(path, rows) && isNew(path));
}

function keepsAll(old: Yardstick, now: Yardstick, terms: Terms): boolean {
  const isKept = (path: string): boolean => {
    const before = old.rangeOf(path, COUNT);
    const after = now.rangeOf(path, COUNT);
    const wasConstant = old.rangeOf(path, FILLED).most > 0 && !terms.varies(path);
    const isAlike = [COUNT, FILLED].every((it) => now.isExact(path, it) || !old.isExact(path, it));
    // What the server has filled in, such as the time of a lease, it may empty again.
    const hasLost = old
      .commonAt(path)
      .filter(({ kind }) => ["count", "ids", "sent"].includes(kind))
      .some((trait) => now.rangeOf(path, trait).least < trait.least);
    const isOuter = !now.paths.some((it) => it !== path && isWithin(path, it) && hasGrown(it));
    const isTwice = hasGrown(path) && isOuter && !bringsNewRow(path, old, now);
    const hasNewVariety = wasConstant && before.most === after.most && now.varying.has(path);
    return isAlike && !hasLost && !isTwice && !hasNewVariety;
  };
  const hasGrown = (path: string): boolean =>
    now.rangeOf(path, COUNT).most > Math.max(1, old.rangeOf(path, COUNT).most) &&
    old.isExact(path, COUNT);
  const paths = [...new Set([...old.paths, ...now.paths])];
  return now.statuses.size === 1 && paths.every((path) => terms.ignores(path) || isKept(path));
}

/**
 * Undefined if the proof's yardstick stands.
 * @param proven the answers for the proof's writes at the end
 * @param fresh those for new writes
 */
export function lateYardstickOf(
  old: Yardstick,
  proven: readonly ReadAnswer[],
  fresh: readonly ReadAnswer[],
  terms: Terms,
): Yardstick | undefined {
  const changes = proven.map((answer) => differencesOf(answer, old, terms));
  if (proven.length === 0 || fresh.length === 0 || changes.some(({ length }) => length === 0))
    return undefined;
  const all = new Yardstick([...proven, ...fresh]);
  if (keepsAll(old, all, terms)) return all;
  // If the proof's writes have only gained rows, then it is the new ones that lack them.
  const own = new Yardstick(proven);
  const haveGained = changes.flat().every(({ kind }) => kind === "copied");
  return haveGained && keepsAll(old, own, terms) ? own : undefined;
}
