/** Finds the operations behind a failed linearizability check by running the checker again. */

import { checkConsistentPrefix } from "../../harness/check/dr/consistent-prefix.ts";
import {
  judgeLinearizability,
  type Violation,
} from "../../harness/check/linearizability/linearizability.ts";
import { shortened } from "../../harness/check/linearizability/reasons.ts";
import { findSplit, solePeriods } from "../../harness/check/pair/sole-periods.ts";
import { splitSides } from "../../harness/check/pair/split-sides.ts";
import { isKeyValue, type Operation, operationsOf } from "../../harness/check/shared/operations.ts";
import type { HistoryLine, RunEvent } from "../../harness/record/types.ts";
import { seconds } from "./format.ts";

export interface ConflictOperation {
  readonly op: number;
  readonly client: number;
  /** The server that it was sent to, if recorded. */
  readonly node: string | undefined;
  readonly text: string;
  readonly role: "impossible result" | "conflicts with it" | "context";
  /** In seconds. `to` is null if the outcome is indeterminate. */
  readonly from: number;
  readonly to: number | null;
}

export interface ConflictView {
  readonly key: string;
  readonly reason: string;
  readonly operations: readonly ConflictOperation[];
}

/** How many operations on the same key lead up to the impossible result. */
const CONTEXT = 8;
const VALUE_LENGTH_MAX = 1_000;

/** @param isSplitExpected check each side of a split brain separately, as the verdict did */
export function conflictsOf(
  history: readonly HistoryLine[],
  events: readonly RunEvent[],
  isSplitExpected: boolean,
): readonly ConflictView[] {
  // Writes that a forced failover to the disaster recovery site gave up are no conflict.
  const all = checkConsistentPrefix(operationsOf(history), events).surviving.filter(isKeyValue);
  const split = isSplitExpected ? findSplit(solePeriods(events)) : null;
  const sides = split === null ? [{ operations: all }] : splitSides(all, events, split);
  return sides.flatMap(({ operations }) =>
    judgeLinearizability(operations).violations.map((violation) => viewOf(violation, operations)),
  );
}

function viewOf({ key, reason, operations }: Violation, all: readonly Operation[]): ConflictView {
  const [impossible] = operations;
  const until = impossible?.end.kind === "ok" ? impossible.end.at : Number.POSITIVE_INFINITY;
  const context = all.filter((other) => other.key === key && other.invokedAt <= until);
  const roleOf = (operation: Operation): ConflictOperation["role"] => {
    if (operation === impossible) return "impossible result";
    return operations.includes(operation) ? "conflicts with it" : "context";
  };
  const shown = [...new Set([...operations, ...context.slice(-CONTEXT)])].map((operation) => ({
    op: operation.op,
    client: operation.process,
    node: operation.node,
    text: describe(operation),
    role: roleOf(operation),
    from: seconds(operation.invokedAt),
    to: operation.end.kind === "info" ? null : seconds(operation.end.at),
  }));
  return { key, reason, operations: shown.sort((left, right) => left.from - right.from) };
}

function describe({ f, value, expected, end }: Operation): string {
  const literal = (of: string | null | readonly string[]): string =>
    shortened(of, VALUE_LENGTH_MAX);
  const written = value === null ? [] : [value];
  const call = `${f}(${(f === "cas" ? [expected, value] : written).map(literal).join(", ")})`;
  if (end.kind !== "ok") return `${call} → ${end.kind === "fail" ? "failed" : "indeterminate"}`;
  return `${call} → ${f === "read" || f === "list" ? literal(end.value) : "ok"}`;
}
