/** The checks that a request file adds to `durability`. */
import type { CheckResult, RunEvent } from "../../record/types.ts";
import type { Operation } from "../shared/operations.ts";
import { canShowHalfDone, checkAtomicity } from "./atomicity.ts";
import { checkDuplicates } from "./duplicates.ts";
import { traceWrites } from "./fates.ts";
import { faultSpansOf } from "./interrupted.ts";
import { readsOf } from "./read-back.ts";
import { checkReads } from "./reads.ts";

/** Empty unless the reads show some, or show that there are none. */
export function halfDoneIn(operations: readonly Operation[]): { readonly halfDoneWrites?: number } {
  if (!canShowHalfDone(readsOf(operations))) return {};
  const open = traceWrites(operations).filter(({ isAcknowledged }) => !isAcknowledged);
  const halfDoneWrites = open.filter(({ fate }) => fate === "half-done").length;
  const isUnread = open.some(({ unanswered }) => unanswered.length > 0);
  return halfDoneWrites === 0 && isUnread ? {} : { halfDoneWrites };
}

export function checkRequestFile(
  operations: readonly Operation[],
  events: readonly RunEvent[],
): readonly CheckResult[] {
  const writes = traceWrites(operations);
  const reads = readsOf(operations);
  const faults = faultSpansOf(events);
  return [
    ...checkReads(operations, events),
    ...(reads.length === 0 ? [] : [checkAtomicity(writes, reads, faults)]),
    checkDuplicates(writes, reads, faults),
  ];
}
