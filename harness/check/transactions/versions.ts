/**
 * Recovers the order of each list's versions. A list only grows, so its longest read gives the
 * order of the appends, and every other read must be a prefix of it.
 */
import type { AnyOperation } from "../shared/operations.ts";
import type { AnomalyName, Examples } from "./anomalies.ts";
import { type Append, type Element, type List, nameOf, type Read } from "./lists.ts";

export interface Versions {
  readonly key: Element;
  /** The appends that were read, in the order in which they took effect. */
  readonly order: readonly Append[];
  readonly reads: readonly Read[];
  /** Appends that no read returned. */
  readonly unread: readonly Append[];
}

interface Context {
  readonly operations: readonly AnyOperation[];
  readonly found: Examples;
}

/** Null if the reads already show an anomaly that leaves the order in doubt. */
export function versionsOf(list: List, context: Context): Versions | null {
  const { key, reads } = list;
  const longest = reads.reduce<Read | null>(
    (best, read) => (read.elements.length > (best?.elements.length ?? 0) ? read : best),
    null,
  );
  const readBack = reads.findLast(({ by }) => context.operations[by]?.role === "readback");
  if (readBack !== undefined) {
    findLostAppend(list, readBack, context);
    findRolledBackRead(list, readBack, context);
  }
  const order = longest === null ? [] : orderOf(list, longest, context);
  if (order === null) return null;
  for (const read of reads) {
    const why = conflictOf(read, order);
    if (why !== null) {
      for (const append of order) append.position = -1;
      // The other read may hold an aborted append, which is the better explanation.
      if (orderOf(list, read, context) !== null) report("corrupt", { key, read, why }, context);
      return null;
    }
    const last = order[read.elements.length - 1];
    if (read.own === 0 && last?.isFinal === false) {
      const why = `ending in ${last.element}, which is not its writer's last append to it`;
      report("G1b", { key, read, why }, context);
    }
  }
  const unread = [...list.appends.values()].filter(({ position }) => position === -1);
  return { key, order, reads, unread };
}

function orderOf({ key, appends }: List, read: Read, context: Context): readonly Append[] | null {
  const order: Append[] = [];
  for (const element of read.elements) {
    const append = appends.get(element);
    const writer = context.operations[append?.by ?? -1];
    if (append === undefined || writer === undefined) {
      const why = `with ${element}, which nobody appended`;
      return report("corrupt", { key, read, why }, context);
    }
    if (writer.end.kind === "fail") {
      const why = `with ${element}, from the failed transaction ${nameOf(writer)}`;
      return report("G1a", { key, read, why }, context);
    }
    if (append.position !== -1) {
      return report("corrupt", { key, read, why: `with ${element} twice` }, context);
    }
    if (append.previous?.position === -1) {
      const why = `with ${element} but not after ${append.previous.element}, which its writer appended first`;
      return report("corrupt", { key, read, why }, context);
    }
    append.position = order.push(append) - 1;
  }
  return order;
}

function conflictOf({ by, elements, own }: Read, order: readonly Append[]): string | null {
  for (let at = 0; at < elements.length; at += 1) {
    const append = order[at];
    if (append === undefined || append.element !== elements[at]) {
      return `with ${elements[at]} in place ${at + 1}, where another read has ${append?.element}`;
    }
    if (append.by === by && at < elements.length - own) {
      return `with ${append.element} before it appended that element`;
    }
  }
  return null;
}

/** Isolation levels allow stale reads, but a read-back must return every acknowledged append. */
function findLostAppend({ key, appends }: List, read: Read, context: Context): void {
  const { operations } = context;
  const kept = new Set(read.elements);
  for (const { element, by } of appends.values()) {
    const writer = operations[by];
    if (kept.has(element) || writer?.end.kind !== "ok") continue;
    if (writer.end.at >= (operations[read.by]?.invokedAt ?? 0)) continue;
    const why = `without ${element}, which ${nameOf(writer)} had committed`;
    report("lost-append", { key, read, why }, context);
  }
}

/** An indeterminate append that the read-back lacks was rolled back, so no read may have seen it. */
function findRolledBackRead({ key, appends, reads }: List, readBack: Read, context: Context): void {
  const { operations } = context;
  const kept = new Set(readBack.elements);
  const readBackAt = operations[readBack.by]?.invokedAt ?? 0;
  for (const read of reads) {
    const end = operations[read.by]?.end;
    if (end?.kind !== "ok" || end.at >= readBackAt) continue;
    for (const element of read.elements.filter((it) => !kept.has(it))) {
      const writer = operations[appends.get(element)?.by ?? -1];
      if (writer?.end.kind !== "info") continue;
      const why = `with ${element}, from the indeterminate transaction ${nameOf(writer)}, and the read-back lacks it`;
      report("G1a", { key, read, why }, context);
    }
  }
}

function report(
  name: AnomalyName,
  { key, read, why }: { readonly key: Element; readonly read: Read; readonly why: string },
  { operations, found }: Context,
): null {
  const reader = operations[read.by];
  if (reader !== undefined)
    found.add(name, () => ({ why: `${nameOf(reader)} read key ${key} ${why}` }));
  return null;
}
