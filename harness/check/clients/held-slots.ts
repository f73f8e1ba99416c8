/**
 * Reads the writes that the probe held back, because its earlier ones were still open
 * (harness/workload/probe/open-writes.ts). Such a write is invoked when its slot is due, and sent later.
 */
import type { Micros } from "../../record/types.ts";
import type { Operation } from "../shared/operations.ts";

export function sentAtOf({ invokedAt, details }: Pick<Operation, "invokedAt" | "details">): Micros {
  return invokedAt + (details?.heldUs ?? 0);
}

/** One operation for each slot of the timetable. A skipped slot ends with the write before it. */
export function withSkippedSlots(
  sent: readonly Operation[],
  periodUs: Micros,
): readonly Operation[] {
  return sent.flatMap((write) => {
    const skipped = Array.from({ length: write.details?.skippedSlots ?? 0 }, (_, index) => ({
      ...write,
      invokedAt: Math.min(write.invokedAt + (index + 1) * periodUs, sentAtOf(write)),
    }));
    return skipped.length === 0 ? write : [write, ...skipped];
  });
}
