/** Which writes of a request file a promoted copy has kept, by the file's reads and totals. */
import type { Micros, RunEvent } from "../../record/types.ts";
import { checkWrites } from "../durability/read-back.ts";
import { runTotalsOf } from "../durability/run-totals.ts";
import { type AnyOperation, isKeyValue, type Operation } from "../shared/operations.ts";
import { tableOf } from "../writes/writes.ts";
import { ackedAt, type SortedWrites } from "./cut.ts";

export interface RequestWrites {
  /**
   * @param history that of the copy's source
   * @param confirmedUntil writes that were acknowledged before this were reported as replicated
   * @param givenUp how many writes earlier promotions have lost
   */
  sort(history: readonly AnyOperation[], confirmedUntil: Micros, givenUp: number): SortedWrites;
  /**
   * Adds the writes that promotions gave up, as indeterminate. The reads and totals still cover
   * them, so each must be whole or absent.
   */
  completed(surviving: readonly AnyOperation[]): readonly AnyOperation[];
}

/** Undefined for any other workload, and for a run that ended before its read-back. */
export function requestWritesOf(
  all: readonly AnyOperation[],
  events: readonly RunEvent[],
): RequestWrites | undefined {
  const operations = all.filter(isKeyValue);
  const table = tableOf(operations);
  if (table === undefined) return undefined;
  const writes = checkWrites(operations);
  const outcomes = new Map(writes.map(({ operation, outcome }) => [operation.op, outcome.kind]));
  const totals = runTotalsOf(table, events);
  return {
    sort(history, confirmedUntil, givenUp) {
      const kept = new Set(history.filter(({ op }) => outcomes.get(op) === "kept"));
      const lost = new Set(history.filter(({ op }) => outcomes.get(op) === "lost"));
      if (kept.size + lost.size > 0) return { kept, lost, hasEvidence: true };
      if (!totals?.tables.some(({ isTouched }) => isTouched))
        return { kept, lost, hasEvidence: false };
      // Totals name no write, and a prefix lacks the last ones. `durability` fails if the totals
      // lack more writes than the lag explains.
      const lastFirst = history
        .filter((write) => outcomes.has(write.op) && ackedAt(write) >= confirmedUntil)
        .sort((left, right) => ackedAt(right) - ackedAt(left));
      const missing = Math.max(0, totals.missing - givenUp);
      return { kept, lost: new Set(lastFirst.slice(0, missing)), hasEvidence: true };
    },
    completed(surviving) {
      const byNumber = new Map(surviving.map((operation) => [operation.op, operation]));
      return operations.map((operation) => byNumber.get(operation.op) ?? asOpen(operation));
    },
  };
}

function asOpen(operation: Operation): Operation {
  // Any of its requests may have been given up.
  return { ...operation, details: {}, end: { kind: "info" }, abandonedAt: ackedAt(operation) };
}
