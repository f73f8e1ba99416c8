/** What one answer of a request file's read says by itself, and beside those for absent writes. */
import type { ReadAnswer, ReadDescription } from "../../record/request-details.ts";

/** The first of a read's `expects`, unless it has `# @expect status`. */
export const USUAL_STATUS = "2xx";

/** The value of an object, an array or an element. Its parts have paths of their own. */
export const CONTAINER = "{…}";
/** Stands for values that differ from write to write. */
export const VARYING = "…";
export const ID_MASK = "{{id}}";
export const TIME_MASK = "{{time}}";
/** Ends the path of a list's rows. */
export const ROWS = "[*]";

/** Whether a path can repeat as a whole: a list's row, an element of markup or a line of a text. */
export function isRow(path: string): boolean {
  return /\[\*\]$|\/[\w:.-]+$/.test(path);
}

/** HTTP defines these as "there is no such thing", whatever the body says. */
const NOT_FOUND: readonly unknown[] = [404, 410];

/** Whether the read can be asked for any write. It then shows that write, however old it is. */
export function keepsEachWrite({ by }: Pick<ReadDescription, "by">): boolean {
  return by !== "invariant" && by !== "total" && by !== "latest";
}

export function meets({ status, holds }: ReadAnswer): boolean {
  return status !== null && holds.every(Boolean);
}

export function isNotFound({ status }: Pick<ReadAnswer, "status">): boolean {
  return NOT_FOUND.includes(status);
}

/** An error page may repeat the request, so only such a reply says anything by having the id. */
export function isServed({ status, hasErrors }: ReadAnswer): boolean {
  return status !== null && status < 300 && hasErrors !== true;
}

/** No reply, or one in which the application reports a failure of its own. */
export function isFailure({ status, hasErrors }: ReadAnswer): boolean {
  return status === null || status >= 500 || (hasErrors === true && status < 300);
}

/** How often the reply has the write's id. */
export function mentionsIn({ values }: ReadAnswer): number {
  return values.reduce((sum, { ids = 0 }) => sum + ids, 0);
}

export function hasOwnRule({ expects }: ReadDescription): boolean {
  return expects.length > 1 || expects[0] !== USUAL_STATUS;
}

/** The read's `@expect` lines that this reply breaks. */
export function unmetBy({ holds }: ReadAnswer, { expects }: ReadDescription): string[] {
  return expects.filter((text, index) => holds[index] === false && text !== USUAL_STATUS);
}

/** The proof's answers for whole writes. */
export function wholeOf({ proof }: ReadDescription): readonly ReadAnswer[] {
  return proof.stages.at(-1) ?? [];
}

/** How often a successful reply has an id only because it repeats the request. */
function echoOf({ proof }: ReadDescription): number {
  return Math.max(0, ...(proof.stages[0] ?? []).filter(meets).map(mentionsIn));
}

/** Whether it has rows in a list that is empty in each of these replies, as in a mailbox. */
function fillsListOf({ values }: ReadAnswer, others: readonly ReadAnswer[]): boolean {
  const has = (other: ReadAnswer, path: string): boolean =>
    other.values.some((it) => it.path === path);
  const isEmptyIn = (other: ReadAnswer, rows: string): boolean =>
    has(other, rows.slice(0, -ROWS.length)) && !has(other, rows);
  return values.some(
    ({ path }) => path.endsWith(ROWS) && others.every((other) => isEmptyIn(other, path)),
  );
}

/** Whether it differs from the reply for an absent write: by the id, rows, the status or a rule. */
export function showsWrite(answer: ReadAnswer, read: ReadDescription): boolean {
  if (!meets(answer) || answer.isUndone) return false;
  if (isServed(answer) && mentionsIn(answer) > echoOf(read)) return true;
  const isEmpty = answer.values.every(({ value }) => value === null);
  if (["listing", "latest", "rows"].includes(read.by) || (isEmpty && !hasOwnRule(read)))
    return false;
  const [unwritten = [], ...later] = read.proof.stages;
  const cut = later.at(-2) ?? [];
  if (!cut.every(meets)) return true;
  if (unwritten.length === 0) return hasOwnRule(read) && isServed(answer);
  return !unwritten.some(meets) || (isServed(answer) && fillsListOf(answer, unwritten));
}
