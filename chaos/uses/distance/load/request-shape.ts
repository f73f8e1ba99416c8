/** Reads `--request`: the writes and reads of one request, and the application's own time. */

import { readDurationWithUnit } from "../../../../harness/support/input/duration.ts";
import { UsageError } from "../../../../harness/support/usage-error.ts";
import type { Basis } from "../../../../reports/limits/sweep.ts";

export interface RequestShape {
  readonly operations: readonly ("write" | "read")[];
  readonly ownMs: number;
  /** The mean number of rows that a write makes durable, if statements precede a commit. */
  readonly rowsPerCommit?: number;
}

export const REQUEST_EXAMPLE =
  '--distance 365km --request "12 writes, 3 reads, 40ms" --objective "request p99 < 200ms"';

/** A longer request can only be a batch. */
export const OPERATIONS_MAX = 1_000;
const BATCH_MAX = 1e9;
const OWN_MAX_MS = 86_400_000;
const WORDS = {
  begin: /^begins?$/,
  commit: /^(?:commits?|end)$/,
  transaction: /^(?:transaction|txn?)s?$/,
  change: /^(?:write|insert|update|delete|upsert)s?$/,
  read: /^(?:(?:read|select|lookup)s?|quer(?:y|ies))$/,
} as const;
const OPERATION = /^(\d+(?:\.\d+)?)(?: ?(k|m|thousand|million|billion)(?= ))?\s*(?:x )?([a-z]+)$/;
const MULTIPLES: Readonly<Record<string, number>> = {
  k: 1e3,
  thousand: 1e3,
  m: 1e6,
  million: 1e6,
  billion: 1e9,
};
/** A count is whole, so its commas can only separate thousands. That is not so for a time. */
const GROUPED_COUNT = /(?<![\d.])[1-9]\d{0,2}(?:,\d{3})+(?=\s*(?:x )?([a-z]+))/g;
/** Terms are separated by punctuation, by "and" or "in", or by the space before the next number. */
const SEPARATOR = /(?:,\s*)?\b(?:and|in)\b\s*|[,;+]|(?<=[a-z])\s+(?=\.?\d)/;

interface Term {
  readonly word: string;
  readonly count: number;
}

/** Equal operations in a row. Only a `write` waits for a flush. */
interface Run {
  readonly kind: "write" | "read";
  readonly count: number;
}

function wordOf(text: string): string | undefined {
  return Object.entries(WORDS).find(([, form]) => form.test(text))?.[0];
}

/**
 * @param longest with more operations than this, the request is a batch
 * @throws UsageError
 */
export function parseRequest(
  text: string,
  longest = OPERATIONS_MAX,
): { readonly request?: RequestShape; readonly batch?: Basis["batch"] } {
  const { terms, ownMs } = termsOf(text);
  requireOneReading(text, terms);
  // A change before a commit belongs to that transaction, so it waits for no more than a read does.
  const isUncommitted = ({ word }: Term, index: number): boolean =>
    word === "change" &&
    isCommit(terms.slice(index).find((later) => isCommit(later) || later.word === "begin"));
  const runs = terms.map(
    (term, index): Run => ({
      kind:
        term.word === "read" || term.word === "begin" || isUncommitted(term, index)
          ? "read"
          : "write",
      count: term.count,
    }),
  );
  const writes = totalOf(runs.filter(({ kind }) => kind === "write"));
  const commits = totalOf(terms.filter(isCommit));
  const changes = totalOf(terms.filter(isUncommitted));
  const rows = writes - commits + Math.max(commits, changes);
  if (totalOf(runs) > longest)
    return { batch: { writes, reads: totalOf(runs) - writes, rows, ownMs } };
  const operations = runs.flatMap(({ kind, count }) => Array<Run["kind"]>(count).fill(kind));
  return { request: { operations, ownMs, ...(changes > 0 && { rowsPerCommit: rows / writes }) } };
}

function isCommit(term: Term | undefined): boolean {
  return term?.word === "commit" || term?.word === "transaction";
}

/** The commits may hold the changes, or come on top of changes that commit by themselves. */
function requireOneReading(text: string, terms: readonly Term[]): void {
  const lastCommit = terms.findLastIndex(isCommit);
  if (terms.findLastIndex(({ word }) => word === "begin") > lastCommit)
    throw unreadable(text, 'a "begin" has no "commit" after it');
  const commits = totalOf(terms.filter(isCommit));
  const changes = totalOf(terms.filter(({ word }) => word === "change"));
  if (commits === 0 || changes === 0) return;
  const hasTransactions = terms.some(({ word }) => word === "transaction");
  if (hasTransactions && terms.some(({ word }) => word === "commit"))
    throw unreadable(
      text,
      "it is ambiguous. The commits may end the transactions, or add to them: give only the commits",
    );
  if (
    terms.findIndex(({ word }) => word === "change") > lastCommit ||
    (hasTransactions && changes < commits)
  ) {
    const held = changes < commits ? changes * commits : changes;
    throw unreadable(
      text,
      `it is ambiguous. Write "${held} writes, ${commits} commits" if the commits hold the writes, or "${commits + changes} commits" if each write commits by itself`,
    );
  }
}

function unreadable(text: string, why: string): UsageError {
  return new UsageError(
    `cannot read the request ${JSON.stringify(text)}: ${why}`,
    `Example: faultline limits ${REQUEST_EXAMPLE}`,
  );
}

function totalOf(parts: readonly (Term | Run)[]): number {
  return parts.reduce((total, { count }) => total + count, 0);
}

function termsOf(text: string): { readonly terms: readonly Term[]; readonly ownMs: number } {
  const refuse = (why: string): UsageError => unreadable(text, why);
  const plain = text
    .toLowerCase()
    .replace(/;\s*$/, "")
    .replace(GROUPED_COUNT, (count, name: string) =>
      wordOf(name) === undefined ? count : count.replaceAll(",", ""),
    );
  if (/\d,\d/.test(plain)) throw refuse("a comma between digits is ambiguous");
  const terms: Term[] = [];
  let ownMs = 0;
  for (const part of plain.split(SEPARATOR)) {
    const term = part.trim();
    const [, digits, multiple = "", name = ""] =
      OPERATION.exec(/^[a-z]+(?<!s)$/.test(term) ? `1 ${term}` : term) ?? [];
    const word = wordOf(name);
    const count = Number((Number(digits) * (MULTIPLES[multiple] ?? 1)).toPrecision(15));
    const ms = readDurationWithUnit(term);
    if (ms !== null) ownMs += ms;
    else if (word === undefined)
      throw refuse(
        `${JSON.stringify(term)} is not a number of writes or reads, or a time with a unit`,
      );
    else if (!Number.isInteger(count) || /^\d+\.(?:\d{3}\D|\d+\s*[a-z]+$)/.test(term))
      throw refuse(`${JSON.stringify(term)} must be a whole number, without a point for thousands`);
    else if (count > 0) terms.push({ word, count });
  }
  if (terms.length === 0) throw refuse("it has no write and no read");
  if (totalOf(terms) > BATCH_MAX) throw refuse(`it has more than ${BATCH_MAX} operations`);
  if (ownMs > OWN_MAX_MS) throw refuse("its own time is over 24h");
  return { terms, ownMs };
}
