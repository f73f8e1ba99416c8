/** Size limits for a history file. They refuse a history that would exhaust the heap. */

import { statSync } from "node:fs";
import { getHeapStatistics } from "node:v8";
import { MIB } from "../../support/input/text-file.ts";
import { UsageError } from "../../support/usage-error.ts";

const MAX_MIB = 256;
/** Heap to allow for each byte of a history, and for each operation. */
const HEAP_PER_BYTE = 12;
const HEAP_PER_OPERATION = 2_000;
const HINT = "Split the history by key, or see the limits in docs/reference/check.md.";

/** A history is checked in memory, so a small heap lowers the limit. */
export function maxHistoryBytes(): number {
  return Math.min(MAX_MIB, Math.floor(heapBytes() / HEAP_PER_BYTE / MIB)) * MIB;
}

/** @throws UsageError if the file exceeds the limit */
export function checkFileSize(path: string): void {
  const max = maxHistoryBytes();
  if ((statSync(path, { throwIfNoEntry: false })?.size ?? 0) <= max) return;
  throw new UsageError(`${path} is larger than the limit of ${max / MIB} MiB`, HINT);
}

/**
 * Counts a Jepsen history's operations before it is parsed. A log can be so compact that its size
 * does not bound them.
 *
 * @throws UsageError if there are too many for the heap
 */
export function checkOperationCount(text: string, name: string): void {
  const max = Math.floor(heapBytes() / HEAP_PER_OPERATION);
  const invocation = /[:"]invoke/g;
  for (let count = 1; invocation.test(text); count += 1) {
    if (count > max) throw new UsageError(`${name} exceeds the limit of ${max} operations`, HINT);
  }
}

function heapBytes(): number {
  return getHeapStatistics().heap_size_limit;
}
