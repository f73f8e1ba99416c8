/** Finds stale reads of a register: reads that returned a value which had already been replaced. */
import type { Operation } from "../shared/operations.ts";
import { registerValue } from "./models.ts";

export interface Regression {
  readonly read: Operation;
  /** Shows another value. It began after the stale value was seen, and ended before `read`. */
  readonly newer: Operation;
  /** The write of the read's value. Absent if the key read as missing. */
  readonly write: Operation | undefined;
  /** A later read returned the newer value again, so it was hidden and not gone. */
  readonly isTransient: boolean;
}

/** Finds none after a delete or a repeated value, since each value must identify one write. */
export function regressionsOf(operations: readonly Operation[]): readonly Regression[] {
  const updates = operations.filter(({ f, end }) => f !== "read" && end.kind !== "fail");
  const writes = new Map(updates.map((update) => [update.value, update]));
  if (writes.size < updates.length || updates.some(({ f }) => f !== "write" && f !== "cas"))
    return [];
  const done = operations
    .flatMap((operation) => {
      const value = operation.f === "read" ? registerValue(operation) : operation.value;
      return operation.end.kind === "ok" ? { operation, value, at: operation.end.at } : [];
    })
    .sort((left, right) => left.at - right.at);
  const firstSeenAt = new Map(done.toReversed().map(({ value, at }) => [value, at]));
  const reads = done
    .filter(({ operation }) => operation.f === "read")
    .sort((left, right) => left.operation.invokedAt - right.operation.invokedAt);
  const lastReadAt = new Map(reads.map(({ value, operation }) => [value, operation.invokedAt]));
  // Of the operations that have ended: the last to begin, and the last with another value.
  let latest: typeof done = [];
  let ended = 0;
  return reads.flatMap(({ operation: read, value, at }) => {
    for (let next = done[ended]; next && next.at < read.invokedAt; next = done[++ended]) {
      const all = [...latest, next].sort((a, b) => b.operation.invokedAt - a.operation.invokedAt);
      latest = [all[0], all.find((other) => other.value !== all[0]?.value)].flatMap(
        (found) => found ?? [],
      );
    }
    const newer = latest.find((other) => other.value !== value);
    const since = value === null ? -Infinity : (firstSeenAt.get(value) ?? Infinity);
    if (newer === undefined || newer.operation.invokedAt <= since) return [];
    const isTransient = (lastReadAt.get(newer.value) ?? -Infinity) > at;
    return { read, newer: newer.operation, write: writes.get(value), isTransient };
  });
}

/** A faster write was probably not retried, so a stale replica is the likelier cause. */
const RETRY_US = 100_000;

/**
 * Whether a retry probably applied the old write twice: its value came back permanently, and the
 * write was still in flight when the newer operation began.
 */
export function isDuplicate({ write, newer, isTransient }: Regression): boolean {
  if (write === undefined || isTransient) return false;
  if (write.end.kind === "info") return true;
  return write.end.at > newer.invokedAt && write.end.at - write.invokedAt > RETRY_US;
}
