/** The checks that a request file adds to `durability`. */
import type { CheckResult, RunEvent } from "../../record/types.ts";
import { isUnanswered, readsOf } from "../requests/readings.ts";
import type { Operation } from "../shared/operations.ts";
import { canShowHalfDone, checkAtomicity } from "./atomicity.ts";
import { checkConsistency } from "./consistency.ts";
import { checkDuplicates } from "./duplicates.ts";
import { traceWrites } from "./fates.ts";
import { faultSpansOf } from "./interrupted.ts";
import { checkReads } from "./reads.ts";

/** Empty unless the reads show some, or show that there are none. */
export function halfDoneIn(operations: readonly Operation[]): { readonly halfDoneWrites?: number } {
  const reads = readsOf(operations);
  if (reads.length === 0) return {};
  const open = traceWrites(operations).filter(({ isAcknowledged }) => !isAcknowledged);
  const halfDoneWrites = open.filter(({ fate }) => fate === "half-done").length;
  const isUnread = open.some(({ readings }) => readings.some(isUnanswered));
  return halfDoneWrites === 0 && (isUnread || !canShowHalfDone(reads)) ? {} : { halfDoneWrites };
}

export function checkRequestFile(
  operations: readonly Operation[],
  events: readonly RunEvent[],
): readonly CheckResult[] {
  const writes = traceWrites(operations);
  const reads = readsOf(operations);
  const faults = faultSpansOf(events);
  return [
    ...checkReads(operations, writes, events),
    ...(reads.length === 0 ? [] : [checkAtomicity(writes, reads, faults)]),
    ...checkConsistency(reads),
    checkDuplicates(writes, reads, faults),
  ];
}
