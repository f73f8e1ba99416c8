/** Finds reads of a register that returned a value after a newer one was in place. */
import type { Operation } from "../operations.ts";
import { registerValue } from "./models.ts";

export interface Regression {
  readonly read: Operation;
  /** Wrote or read another value, after the read's own was in place and before the read began. */
  readonly newer: Operation;
  /** The write of the read's value. Absent if the key read as missing. */
  readonly write: Operation | undefined;
  /** A later read returned the newer value again, so it was hidden and not gone. */
  readonly isTransient: boolean;
}

/** @returns none if the key was deleted or a value written twice: a value then names no one write */
export function regressionsOf(operations: readonly Operation[]): readonly Regression[] {
  const updates = operations.filter(({ f, end }) => f !== "read" && end.kind !== "fail");
  const writes = new Map(updates.map((read) => [read.value, read]));
  if (writes.size < updates.length || updates.some(({ f }) => f !== "write" && f !== "cas"))
    return [];
  const done = operations
    .flatMap((operation) => {
      const value = operation.f === "read" ? registerValue(operation) : operation.value;
      return operation.end.kind === "ok" ? { operation, value, at: operation.end.at } : [];
    })
    .sort((left, right) => left.at - right.at);
  const inPlaceAt = new Map(done.toReversed().map(({ value, at }) => [value, at]));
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
      latest = [all[0], all.find((read) => read.value !== all[0]?.value)].flatMap(
        (read) => read ?? [],
      );
    }
    const newer = latest.find((read) => read.value !== value);
    const since = value === null ? -Infinity : (inPlaceAt.get(value) ?? Infinity);
    if (newer === undefined || newer.operation.invokedAt <= since) return [];
    const isTransient = (lastReadAt.get(newer.value) ?? -Infinity) > at;
    return { read, newer: newer.operation, write: writes.get(value), isTransient };
  });
}

/** A write that ends sooner was hardly retried. A stale read of another node explains it better. */
const RETRY_US = 100_000;

/** The old value returned for good, and its write was still open when it had been replaced. */
export function isDuplicate({ write, newer, isTransient }: Regression): boolean {
  if (write === undefined || isTransient) return false;
  if (write.end.kind === "info") return true;
  return write.end.at > newer.invokedAt && write.end.at - write.invokedAt > RETRY_US;
}
