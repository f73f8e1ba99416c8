/** Reads `--request`: the writes and reads of one request, and the application's own time. */
import { readDurationWithUnit } from "../../../harness/support/input/duration.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";

export interface RequestShape {
  readonly operations: readonly ("write" | "read")[];
  readonly ownMs: number;
}

export const REQUEST_EXAMPLE =
  '--distance 365km --request "12 writes, 3 reads, 40ms" --objective "request p99 < 200ms"';

const OPERATIONS_MAX = 1_000;
const OWN_MAX_MS = 30_000;
const WRITES = "write|commit|transaction|txn?|insert|update|delete|upsert";
const OPERATION = new RegExp(
  `^(\\d+)\\s*(?:x )?(?:(${WRITES})s?|(?:read|select|lookup)s?|quer(?:y|ies))$`,
);
/** Terms are separated by punctuation, by "and", or just by the space before the next number. */
const SEPARATOR = /(?:,\s*)?\band\b\s*|[,;+]|(?<=[a-z])\s+(?=\.?\d)/;

/** @throws UsageError */
export function parseRequest(text: string): RequestShape {
  const refuse = (why: string): UsageError =>
    new UsageError(
      `cannot read the request ${JSON.stringify(text)}: ${why}`,
      `Example: faultline limits ${REQUEST_EXAMPLE}`,
    );
  if (/\d,\d/.test(text)) throw refuse("a comma between digits is ambiguous");
  const operations: ("write" | "read")[] = [];
  let ownMs = 0;
  for (const part of text.toLowerCase().split(SEPARATOR)) {
    const term = part.trim();
    const [, count, write] = OPERATION.exec(term) ?? [];
    const ms = readDurationWithUnit(term);
    if (ms !== null) ownMs += ms;
    else if (count === undefined)
      throw refuse(
        `${JSON.stringify(term)} is not a number of writes or reads, or a time with a unit`,
      );
    else if (operations.length + Number(count) > OPERATIONS_MAX)
      throw refuse(`it has more than ${OPERATIONS_MAX} operations`);
    else
      operations.push(
        ...(Array(Number(count)).fill(write === undefined ? "read" : "write") as typeof operations),
      );
  }
  if (operations.length === 0) throw refuse("it has no write and no read");
  if (ownMs > OWN_MAX_MS) throw refuse(`its own time is over ${OWN_MAX_MS / 1_000}s`);
  return { operations, ownMs };
}
