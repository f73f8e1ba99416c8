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
  commit: /^commits?$/,
  transaction: /^(?:transaction|txn?)s?$/,
  change: /^(?:write|insert|update|delete|upsert)s?$/,
  read: /^(?:(?:read|select|lookup)s?|quer(?:y|ies))$/,
} as const;
const OPERATION = /^(\d+)(k(?= )| million)?\s*(?:x )?([a-z]+)$/;
const MULTIPLES: Readonly<Record<string, number>> = { k: 1e3, " million": 1e6 };
/** A count is whole, so its commas can only separate thousands. That is not so for a time. */
const GROUPED_COUNT = /(?<![\d.])[1-9]\d{0,2}(?:,\d{3})+(?=\s*(?:x )?([a-z]+))/g;
/** Terms are separated by punctuation, by "and", or just by the space before the next number. */
const SEPARATOR = /(?:,\s*)?\band\b\s*|[,;+]|(?<=[a-z])\s+(?=\.?\d)/;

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
  const lastCommit = terms.findLastIndex(({ word }) => word === "commit");
  // A change before a commit belongs to that transaction, so it waits for no more than a read does.
  const isUncommitted = ({ word }: Term, index: number): boolean =>
    word === "change" && index < lastCommit;
  const runs = terms.map(
    (term, index): Run => ({
      kind: term.word === "read" || isUncommitted(term, index) ? "read" : "write",
      count: term.count,
    }),
  );
  const writes = totalOf(runs.filter(({ kind }) => kind === "write"));
  const commits = totalOf(terms.filter(({ word }) => word === "commit"));
  const changes = totalOf(terms.filter(isUncommitted));
  const rows = writes - commits + Math.max(commits, changes);
  if (totalOf(runs) > longest)
    return { batch: { writes, reads: totalOf(runs) - writes, rows, ownMs } };
  const operations = runs.flatMap(({ kind, count }) => Array<Run["kind"]>(count).fill(kind));
  return { request: { operations, ownMs, ...(changes > 0 && { rowsPerCommit: rows / writes }) } };
}

function totalOf(parts: readonly (Term | Run)[]): number {
  return parts.reduce((total, { count }) => total + count, 0);
}

function termsOf(text: string): { readonly terms: readonly Term[]; readonly ownMs: number } {
  const refuse = (why: string): UsageError =>
    new UsageError(
      `cannot read the request ${JSON.stringify(text)}: ${why}`,
      `Example: faultline limits ${REQUEST_EXAMPLE}`,
    );
  const plain = text
    .toLowerCase()
    .replace(GROUPED_COUNT, (count, name: string) =>
      wordOf(name) === undefined ? count : count.replaceAll(",", ""),
    );
  if (/\d,\d/.test(plain)) throw refuse("a comma between digits is ambiguous");
  const terms: Term[] = [];
  let ownMs = 0;
  for (const part of plain.split(SEPARATOR)) {
    const term = part.trim();
    const [, digits, multiple = "", name = ""] =
      OPERATION.exec(term === "commit" ? "1 commit" : term) ?? [];
    const word = wordOf(name);
    const count = Number(digits) * (MULTIPLES[multiple] ?? 1);
    const ms = readDurationWithUnit(term);
    if (ms !== null) ownMs += ms;
    else if (word === undefined)
      throw refuse(
        `${JSON.stringify(term)} is not a number of writes or reads, or a time with a unit`,
      );
    else if (count > 0) terms.push({ word, count });
  }
  if (terms.length === 0) throw refuse("it has no write and no read");
  if (totalOf(terms) > BATCH_MAX) throw refuse(`it has more than ${BATCH_MAX} operations`);
  if (ownMs > OWN_MAX_MS) throw refuse("its own time is over 24h");
  return { terms, ownMs };
}
