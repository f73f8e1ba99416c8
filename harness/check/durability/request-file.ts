/** The checks that a request file adds to `durability`. */
import type { CheckResult, RunEvent } from "../../record/types.ts";
import type { Operation } from "../operations.ts";
import { checkAtomicity } from "./atomicity.ts";
import { checkDuplicates } from "./duplicates.ts";
import { traceWrites } from "./fates.ts";
import { faultSpansOf } from "./interrupted.ts";
import { readsOf } from "./read-back.ts";
import { checkReads } from "./reads.ts";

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
