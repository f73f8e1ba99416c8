/**
 * The model of a string that supports read, write, compare-and-set, delete and append. A missing
 * key is the empty string. A string that is no prefix of any observed one can never be observed,
 * whatever is appended to it, so all such strings share the state `UNSEEN`.
 */

import type { Operation } from "../shared/operations.ts";
import { partitionPoint } from "../shared/stats.ts";
import { type Model, registerValue, together } from "./models.ts";
import { createPending } from "./pending.ts";
import { ANY, isRequired, NOWHERE, type Step, UNSEEN } from "./step.ts";

export function stringModel(operations: readonly Operation[]): Model {
  const possible = operations.filter(
    ({ f, end }) => end.kind === "ok" || (end.kind === "info" && f !== "read"),
  );
  const strings = new Strings(possible.flatMap((operation) => observedBy(operation) ?? []));
  const steps = possible
    .map((operation) => stepOf(operation, strings))
    .filter(({ isUnobserved, operation }) => !isUnobserved || operation.end.kind === "ok");
  const reads = createPending(steps, (step) => (isRequired(step) ? 0 : UNSEEN), "endedAt");
  const resets = createPending(steps, (step) => (step.isReset ? 0 : UNSEEN), "invokedAt");
  return {
    steps,
    initial: strings.stateOf(""),
    next(state, { operation, needs, argument }) {
      if (operation.f === "append") return strings.append(state, operation.value ?? "");
      return needs === ANY || needs === state ? argument : NOWHERE;
    },
    serves: () => false,
    ...together([reads, resets]),
    // Only a write or a delete leaves UNSEEN, and it must begin before the next read ends.
    isDeadEnd: (_from, to) => to === UNSEEN && resets.smallest(0) > reads.smallest(0),
  };
}

function observedBy(operation: Operation): string | null {
  if (operation.f === "read") return registerValue(operation) ?? "";
  return operation.f === "cas" ? (operation.expected ?? "") : null;
}

function stepOf(operation: Operation, strings: Strings): Step {
  const { f, invokedAt, end } = operation;
  const observed = observedBy(operation);
  const value = (f === "read" ? observed : operation.value) ?? "";
  const argument = f === "append" ? strings.fragmentOf(value) : strings.stateOf(value);
  return {
    operation,
    invokedAt,
    endedAt: end.kind === "ok" ? end.at : Number.POSITIVE_INFINITY,
    isRead: f === "read",
    isUnobserved: observed === null && argument === UNSEEN,
    isReset: f === "write" || f === "delete",
    needs: observed === null ? ANY : strings.stateOf(observed),
    argument,
  };
}

/** Numbers the strings that can contribute to an observed one. */
class Strings {
  /** Sorted, without those that are a prefix of another. */
  readonly #observed: readonly string[];
  readonly #ids = new Map<string, number>();
  readonly #texts: string[] = [];

  constructor(observed: readonly string[]) {
    this.#observed = observed
      .toSorted()
      .filter((text, index, all) => all[index + 1]?.startsWith(text) !== true);
  }

  stateOf(text: string): number {
    const low = partitionPoint(this.#observed, (whole) => whole < text);
    return this.#observed[low]?.startsWith(text) === true ? this.#idOf(text) : UNSEEN;
  }

  fragmentOf(text: string): number {
    return this.#observed.some((whole) => whole.includes(text)) ? this.#idOf(text) : UNSEEN;
  }

  append(state: number, suffix: string): number {
    const text = this.#texts[state];
    return text === undefined ? UNSEEN : this.stateOf(text + suffix);
  }

  #idOf(text: string): number {
    const id = this.#ids.get(text) ?? this.#texts.push(text) - 1;
    this.#ids.set(text, id);
    return id;
  }
}
