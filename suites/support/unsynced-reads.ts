/**
 * InnoDB without a binary log shows a commit before it has synced it, so a power loss can undo a
 * value that a client has read (docs/guides/bugs-found.md). Its writer never got a reply.
 */
import { judgeLinearizability } from "../../harness/check/linearizability/linearizability.ts";
import type { Operation } from "../../harness/check/shared/operations.ts";

/** Whether the history is linearizable without its reads of values that were never acknowledged. */
export function isLinearizableIfSynced(operations: readonly Operation[]): boolean {
  const unacknowledged = new Set<unknown>(
    operations.flatMap(({ end, value }) => (end.kind === "info" && value !== null ? value : [])),
  );
  const others = operations.filter(
    ({ f, end }) => f !== "read" || end.kind !== "ok" || !unacknowledged.has(end.value),
  );
  return judgeLinearizability(others).check.verdict === "pass";
}
