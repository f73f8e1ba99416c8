/** What became of each write of a key-value workload, by the final read of its key. */
import { listValue } from "../linearizability/models.ts";
import type { Fate } from "../requests/comparison.ts";
import type { Operation } from "../shared/operations.ts";
import { countsOf } from "../shared/stats.ts";
import type { TracedWrite } from "../writes/writes.ts";

type KeyWrite = Pick<TracedWrite, "id" | "attempts" | "fate">;

/** Leaves out writes that were refused, unless a list shows them. */
export function keyWritesOf(operations: readonly Operation[]): readonly KeyWrite[] {
  const found = new Map<string, ReadonlyMap<string | null, number>>();
  for (const read of operations) {
    const { f, key, role, end } = read;
    if (role !== "readback" || end.kind !== "ok") continue;
    if (f === "list") found.set(key, countsOf(listValue(read)));
    if (f === "read") found.set(key, countsOf(typeof end.value === "string" ? [end.value] : []));
  }
  const copiesOf = ({ key, value }: Operation): number => found.get(key)?.get(value) ?? 0;
  const updates = operations.filter((operation) => {
    const { f, end } = operation;
    const isListed = f === "append" && copiesOf(operation) > 0;
    return f !== "read" && f !== "list" && (end.kind !== "fail" || isListed);
  });
  // The final read of an overwritten key says nothing.
  const written = new Set<string>();
  for (const { f, key } of updates) {
    if (f !== "append" && written.has(key)) found.delete(key);
    written.add(key);
  }
  return updates
    .filter(({ f }) => f !== "delete")
    .map((write) => ({
      id: write.f === "append" ? (write.value ?? "") : write.key,
      attempts: [write],
      fate: fateOf(write, found.has(write.key) ? copiesOf(write) : undefined),
    }));
}

function fateOf({ end }: Operation, copies: number | undefined): Fate {
  if (copies !== undefined && copies > 1) return "doubled";
  if (end.kind === "ok") return copies === 0 ? "lost" : "acknowledged";
  if (copies === undefined) return "unread";
  return copies === 0 ? "absent" : "whole";
}
