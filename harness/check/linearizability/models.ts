/**
 * Encodes one key's operations as small integers for search.ts. States from 0 up are the initial
 * and the observed ones; `UNSEEN` stands for all others. Two reductions apply first. An `info`
 * operation whose value was never observed is dropped, since any valid order stays valid without
 * it. An `info` operation whose unique value was observed becomes a definite one that ends with its
 * first observer. Only deletes and repeated values stay unfinished.
 */

import type { Micros } from "../../record/types.ts";
import type { Operation } from "../shared/operations.ts";
import { countsOf } from "../shared/stats.ts";
import { createListTrie, type ListTrie } from "./list-trie.ts";
import { createPending, type Pending } from "./pending.ts";
import { ANY, isRequired, NOWHERE, type Step, UNSEEN } from "./step.ts";

export interface Model {
  readonly steps: readonly Step[];
  readonly initial: number;
  /** `NOWHERE` when the step cannot come in this state. */
  next(state: number, step: Step): number;
  /** Whether the first step enables the second, a read. A search hint that may miss cases. */
  serves(step: Step, read: Step): boolean;
  /** Call when a step is placed and when it is taken back. */
  place(index: number): void;
  putBack(index: number): void;
  /** Whether this transition leaves no valid order for the remaining steps. May miss cases. */
  isDeadEnd(from: number, to: number): boolean;
}

/** Registers: read, write, compare-and-set, delete. A delete writes null. */
export function registerModel(operations: readonly Operation[]): Model {
  const firstSeen = valuesSeen(operations);
  const observed = observedValues(operations, firstSeen);
  const states = new Map<string | null, number>([[null, 0]]);
  for (const value of observed) if (!states.has(value)) states.set(value, states.size);
  const happened = operations.filter((operation) => mayHaveHappened(operation, observed));
  const writes = countsOf(happened.filter(({ f }) => f !== "read").map(({ value }) => value));
  const stateOf = (value: string | null): number => states.get(value) ?? UNSEEN;
  const steps = happened.map((operation) => {
    const { f, value, expected } = operation;
    const isUnique = f !== "read" && value !== null && writes.get(value) === 1;
    const endedAt = effectiveEnd(operation, isUnique ? firstSeen.get(value) : undefined);
    const seen = f === "read" ? registerValue(operation) : expected;
    const isRead = f === "read" || (f === "cas" && expected === value);
    const isUnread = !isRead && !observed.has(value);
    return {
      operation,
      invokedAt: operation.invokedAt,
      endedAt,
      isRead,
      isUnobserved: isUnread && f !== "cas",
      isReset: f === "write" || f === "delete",
      needs: isRead || f === "cas" ? stateOf(seen) : ANY,
      argument: isUnread ? UNSEEN : stateOf(isRead ? seen : value),
    };
  });
  const required = createPending(steps, needOf, "endedAt");
  const writers = createPending(steps, writtenState, "invokedAt");
  return {
    steps,
    initial: 0,
    next: nextRegister,
    serves: (step, read) => read.isRead && step.argument === read.needs,
    ...together([required, writers]),
    isDeadEnd: (from, to) => from !== to && writers.smallest(from) > required.smallest(from),
  };
}

function nextRegister(state: number, { needs, argument }: Step): number {
  return needs === ANY || needs === state ? argument : NOWHERE;
}

function needOf(step: Step): number {
  return isRequired(step) ? step.needs : UNSEEN;
}

function writtenState({ isRead, argument }: Step): number {
  return isRead ? UNSEEN : argument;
}

export function together(all: readonly Pending[]): Pick<Model, "place" | "putBack"> {
  return {
    place(index) {
      for (const one of all) one.place(index);
    },
    putBack(index) {
      for (const one of all) one.putBack(index);
    },
  };
}

/** Append-lists: append, list, delete. States are the prefixes of all lists that were read. */
export function listModel(operations: readonly Operation[]): Model {
  const trie = createListTrie();
  const nodes = addLists(trie, operations);
  const sent = operations.filter(({ f, end }) => f === "append" && end.kind !== "fail");
  const appends = countsOf(sent.map(({ value }) => value));
  const steps = operations.flatMap((operation): readonly Step[] => {
    const { f, value, end } = operation;
    const element = f === "append" ? trie.element(value ?? "") : undefined;
    const isUnread = f === "append" && element === undefined;
    if (end.kind === "fail" || (end.kind === "info" && (f === "list" || isUnread))) return [];
    const isUnique = f === "append" && appends.get(value) === 1;
    const state = nodes.get(operation);
    return [
      {
        operation,
        invokedAt: operation.invokedAt,
        endedAt: effectiveEnd(operation, isUnique ? element?.firstSeen : undefined),
        isRead: f === "list",
        isUnobserved: isUnread,
        isReset: f === "delete",
        needs: state ?? ANY,
        argument: state ?? element?.id ?? UNSEEN,
      },
    ];
  });
  const isUnique = trie.elements().map((text) => appends.get(text) === 1);
  return {
    steps,
    initial: 0,
    next(state, step) {
      if (step.isRead) return step.needs === state ? state : NOWHERE;
      if (step.isReset) return 0;
      const child = trie.child(state, step.argument);
      // The element is unique and was observed, which this position would make impossible.
      return child === UNSEEN && isUnique[step.argument] === true ? NOWHERE : child;
    },
    serves: () => false,
    ...listDeadEnds(steps, trie, isUnique),
  };
}

function addLists(
  trie: ListTrie,
  operations: readonly Operation[],
): ReadonlyMap<Operation, number> {
  const reads = operations.flatMap((operation) =>
    operation.f === "list" && operation.end.kind === "ok"
      ? [{ operation, endedAt: operation.end.at }]
      : [],
  );
  // The earliest end first, so that a node is made by the first read that saw it.
  reads.sort((left, right) => left.endedAt - right.endedAt);
  return new Map(
    reads.map(({ operation, endedAt }) => [operation, trie.add(listValue(operation), endedAt)]),
  );
}

/**
 * Only a delete can bring an earlier list back, and it must precede the first read that needs the
 * list. If the list's first element was appended only once, nothing can.
 */
function listDeadEnds(
  steps: readonly Step[],
  trie: ListTrie,
  isUnique: readonly boolean[],
): Pick<Model, "place" | "putBack" | "isDeadEnd"> {
  const here = createPending(steps, needOf, "endedAt");
  const anywhere = createPending(steps, ({ isRead }) => (isRead ? 0 : UNSEEN), "endedAt");
  const below = createPending(steps, (step) => trie.rootOf(needOf(step)), "endedAt");
  const deletes = createPending(steps, ({ isReset }) => (isReset ? 0 : UNSEEN), "invokedAt");
  return {
    ...together([here, anywhere, below, deletes]),
    isDeadEnd(from, to) {
      if (from === to) return false;
      const root = trie.rootOf(from);
      const isLast = root > 0 && isUnique[trie.elementAt(root)] === true;
      if (to <= 0 && isLast && below.smallest(root) !== Number.POSITIVE_INFINITY) return true;
      if (to === 0) return false;
      const lost = here.smallest(from);
      if (isLast && lost !== Number.POSITIVE_INFINITY) return true;
      return deletes.smallest(0) > (to === UNSEEN ? anywhere.smallest(0) : lost);
    },
  };
}

export function registerValue(operation: Operation): string | null {
  const value = operation.end.kind === "ok" ? operation.end.value : null;
  return typeof value === "string" ? value : null;
}

/** A missing key reads as an empty list. */
export function listValue(operation: Operation): readonly string[] {
  const value = operation.end.kind === "ok" ? operation.end.value : null;
  return value !== null && typeof value !== "string" ? value : [];
}

/**
 * Maps each observed value to the end of its first observer. A successful cas observes the value it
 * expected.
 */
function valuesSeen(operations: readonly Operation[]): ReadonlyMap<string | null, Micros> {
  const first = new Map<string | null, Micros>();
  for (const operation of operations) {
    const { f, end } = operation;
    if (end.kind !== "ok" || (f !== "read" && f !== "cas")) continue;
    const value = f === "read" ? registerValue(operation) : operation.expected;
    const known = first.get(value);
    if (known === undefined || end.at < known) first.set(value, end.at);
  }
  return first;
}

/** Adds possibly observed values: those expected by an unfinished cas whose result was seen. */
function observedValues(
  operations: readonly Operation[],
  firstSeen: ReadonlyMap<string | null, Micros>,
): ReadonlySet<string | null> {
  const observed = new Set(firstSeen.keys());
  const unfinished = operations.filter(({ f, end }) => f === "cas" && end.kind === "info");
  for (let size = -1; size !== observed.size; ) {
    size = observed.size;
    for (const { value, expected } of unfinished) {
      if (value !== expected && observed.has(value)) observed.add(expected);
    }
  }
  return observed;
}

function mayHaveHappened(operation: Operation, observed: ReadonlySet<string | null>): boolean {
  const { f, value, expected, end } = operation;
  if (end.kind !== "info") return end.kind === "ok";
  return f !== "read" && observed.has(value) && (f !== "cas" || value !== expected);
}

/** `firstSeen` is the end of the first operation that observed this one's unique value. */
function effectiveEnd({ end, invokedAt }: Operation, firstSeen: Micros | undefined): Micros {
  const known = end.kind === "ok" ? end.at : Number.POSITIVE_INFINITY;
  return firstSeen === undefined ? known : Math.min(known, Math.max(firstSeen, invokedAt));
}
