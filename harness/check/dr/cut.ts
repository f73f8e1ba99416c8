/**
 * A forced promotion of an asynchronous disaster-recovery replica loses the end of the history.
 * `findCut` infers where that loss begins (the cut) from what clients read afterwards, and reports
 * a replica that is not a prefix of the history.
 */

import type { Micros } from "../../record/types.ts";
import { type AnyOperation, isKeyValue } from "../shared/operations.ts";
import { groupBy } from "../shared/stats.ts";

export interface Cut {
  /** The operations before the cut. Writes that could be on either side are indeterminate. */
  readonly prefix: readonly AnyOperation[];
  /** Why no cut explains the reads. Null: one does. */
  readonly problem: string | null;
}

/** The acknowledged writes of a history that the promoted copy is known to have, and to lack. */
export interface SortedWrites {
  readonly kept: ReadonlySet<AnyOperation>;
  readonly lost: ReadonlySet<AnyOperation>;
  /** A later read has covered some of the writes. */
  readonly hasEvidence: boolean;
}

export const isUpdate = ({ f }: AnyOperation): boolean =>
  f !== "read" && f !== "list" && f !== "ping";
export const ackedAt = ({ end }: AnyOperation): Micros =>
  end.kind === "ok" ? end.at : Number.POSITIVE_INFINITY;

/**
 * In a prefix, everything acknowledged before a kept write began is kept too. Everything that began
 * after a lost write was acknowledged is lost too. So the probe's keys also place the cut among a
 * workload's own operations, and that workload's checkers then verify it.
 *
 * @param confirmedUntil writes that were acknowledged before this were reported as replicated
 */
export function findCut(
  history: readonly AnyOperation[],
  { kept, lost }: SortedWrites,
  confirmedUntil: Micros,
): Cut {
  const lastKept = [...kept].sort((a, b) => b.invokedAt - a.invokedAt)[0];
  const firstLost = [...lost].sort((a, b) => ackedAt(a) - ackedAt(b))[0];
  const keptUntil = Math.max(lastKept?.invokedAt ?? 0, confirmedUntil);
  const lostFrom = firstLost === undefined ? Number.POSITIVE_INFINITY : ackedAt(firstLost);
  const prefix = history.flatMap((operation): readonly AnyOperation[] => {
    if (kept.has(operation) || ackedAt(operation) < keptUntil) return [operation];
    if (lost.has(operation) || operation.invokedAt > lostFrom || !isUpdate(operation)) return [];
    return [{ ...operation, end: { kind: "info" } }];
  });
  if (firstLost === undefined || lostFrom >= keptUntil) return { prefix, problem: null };
  const problem =
    lastKept !== undefined && lostFrom < lastKept.invokedAt
      ? `the copy has ${describe(lastKept)} but lacks the earlier ${describe(firstLost)}`
      : `the copy lacks ${describe(firstLost)}, which the reported lag counted as replicated`;
  return { prefix, problem };
}

const describe = ({ op, key }: AnyOperation): string => `write ${op} to ${JSON.stringify(key)}`;

/**
 * Relies on the workload never writing the same value to a key twice.
 *
 * @param later what the promoted copy and its descendants answered
 * @param deletedAt when the first delete of each key was invoked. From then on its absence proves
 * nothing
 */
export function sortKeyWrites(
  history: readonly AnyOperation[],
  later: readonly AnyOperation[],
  deletedAt: ReadonlyMap<string, Micros>,
): SortedWrites {
  const observations = later.filter(isKeyValue).filter((operation) => !isUpdate(operation));
  const reads = groupBy(observations, ({ key }) => key);
  const kept = new Set<AnyOperation>();
  const lost = new Set<AnyOperation>();
  for (const write of history.filter(isKeyValue)) {
    if (!isUpdate(write) || write.value === null || write.end.kind !== "ok") continue;
    for (const { end } of reads.get(write.key) ?? []) {
      if (end.kind !== "ok") continue;
      const isRegister = typeof end.value === "string";
      const mayBeDeleted = end.at >= (deletedAt.get(write.key) ?? Number.POSITIVE_INFINITY);
      if (isRegister ? end.value === write.value : end.value?.includes(write.value))
        kept.add(write);
      else if (!isRegister && !mayBeDeleted) lost.add(write);
    }
  }
  return { kept, lost, hasEvidence: kept.size + lost.size > 0 };
}
