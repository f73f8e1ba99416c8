/**
 * Checks transactions that append to lists and read them against an isolation level. The method is
 * that of Kingsbury and Alvaro, "Elle: Inferring Isolation Anomalies from Experimental
 * Observations" (VLDB 2020).
 */
import { choiceNamed } from "../../support/input/choices.ts";
import type { Checker, Finding } from "../checker.ts";
import type { AnyOperation } from "../shared/operations.ts";
import { changedType } from "../shared/values.ts";
import { counted } from "../shared/wording.ts";
import {
  ANOMALIES,
  type Anomaly,
  type AnomalyName,
  Examples,
  ISOLATION_LEVELS,
  type IsolationLevel,
  PERMITTED,
} from "./anomalies.ts";
import { findCycles, findRealTimeCycle } from "./cycles.ts";
import { dependenciesOf } from "./dependencies.ts";
import { listsOf, microOperationsOf, UnsupportedHistory } from "./lists.ts";
import { versionsOf } from "./versions.ts";

const BUDGET_MS = 60_000;

/**
 * Checks `txn` operations such as `[["append", 1, 7], ["r", 2, [5, 6]]]`. The option `isolation` is
 * the level to check (default `serializable`), and `budgetMs` limits the search.
 */
export const listAppendChecker: Checker = {
  name: "isolation",
  summary: "transactions show no anomaly that the isolation level forbids",
  check({ operations, options: { isolation = "serializable", budgetMs = BUDGET_MS } }) {
    const named = choiceNamed(String(isolation), ISOLATION_LEVELS);
    const level = ISOLATION_LEVELS.find((known) => known === named);
    if (level === undefined) return { verdict: "unknown", why: "the isolation level is unknown" };
    try {
      return checkIsolation(operations, level, Number(budgetMs));
    } catch (error: unknown) {
      if (!(error instanceof UnsupportedHistory)) throw error;
      return { verdict: "unknown", why: error.message };
    }
  },
};

/** @throws UnsupportedHistory */
function checkIsolation(
  operations: readonly AnyOperation[],
  level: IsolationLevel,
  budgetMs: number,
): Finding {
  const isStrict = level === "strict-serializable";
  const deadline = performance.now() + budgetMs;
  const found = new Examples();
  const search = { operations, found, isOutOfTime: () => performance.now() >= deadline };
  const lists = listsOf(operations, found).flatMap((list) => versionsOf(list, search) ?? []);
  const dependencies = dependenciesOf(operations, lists, found);
  const isComplete = findCycles(dependencies, search);
  if (isStrict && isComplete && found.list().length === 0) findRealTimeCycle(dependencies, search);
  const anomalies = found.list();
  const permitted: readonly AnomalyName[] = PERMITTED[level];
  const [first, ...others] = anomalies.filter(({ name }) => !permitted.includes(name));
  const names = (some: readonly Anomaly[]): string => some.map(({ name }) => name).join(", ");
  if (first !== undefined) {
    const more = others.length === 0 ? "" : `. Also found: ${names(others)}`;
    const retyped = first.name === "corrupt" ? changedTypeIn(operations) : "";
    const why = `${first.name} (${ANOMALIES[first.name]}) violates ${level}: ${first.why}${retyped}${more}`;
    return { verdict: "fail", why, ...(first.cycle === undefined ? {} : { cycle: first.cycle }) };
  }
  if (!isComplete && !permitted.includes("G-single")) {
    return { verdict: "unknown", why: `the search for cycles took longer than ${budgetMs} ms` };
  }
  const hasEvidence = lists.some(({ order }) => order.length > 0);
  if (!hasEvidence) return { verdict: "unknown", why: "no transaction read an appended element" };
  const commits = operations.filter(({ end }) => end.kind === "ok");
  const committed = counted(commits.length, "transaction");
  const allowed =
    anomalies.length === 0 ? "" : `; it permits the ${names(anomalies)} that they show`;
  const note = isStrict ? "" : "; real-time order is not checked (strict-serializable checks it)";
  const blind = commits.some(readsBeforeAppending)
    ? ""
    : "; none read before it appended, so no update could be lost";
  const why = `${committed} committed, and ${level} holds${allowed}${blind}${note}`;
  return { verdict: "pass", why };
}

function readsBeforeAppending(operation: AnyOperation): boolean {
  const kinds = microOperationsOf(operation).map(([f]) => f);
  return kinds.slice(0, Math.max(0, kinds.lastIndexOf("append"))).includes("r");
}

function changedTypeIn(operations: readonly AnyOperation[]): string {
  const written = new Set<string>();
  const read = new Set<string>();
  for (const [f, key, value] of operations.flatMap(microOperationsOf)) {
    if (f === "append") written.add(`${key} ${value}`);
    else for (const element of value ?? []) read.add(`${key} ${element}`);
  }
  return changedType([...written], read);
}
