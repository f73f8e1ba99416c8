/** Finds signs that a Jepsen history follows a model other than a register, a list or a string. */
import { isDeepStrictEqual } from "node:util";
import type { EDNVal } from "edn-data";
import { isFields } from "../../record/parse.ts";
import { type Entry, keywordOf } from "./jepsen-syntax.ts";

/** One key's share of an event. */
export interface Payload {
  readonly key: EDNVal;
  readonly value: EDNVal;
}

const MICRO_FUNCTIONS = ["r", "w", "read", "write", "append", "cas"];

/** A transaction such as `[[:r 0 nil] [:w 1 2]]`, alone or under a key. */
export function hasMicroOperations({ value }: Entry): boolean {
  const isMicro = (item: EDNVal): boolean =>
    Array.isArray(item) &&
    item.length === 3 &&
    MICRO_FUNCTIONS.some((f) => f === (keywordOf(item[0]) ?? item[0]));
  const isTransaction = (item: EDNVal | undefined): boolean =>
    Array.isArray(item) && item.length > 0 && item.every(isMicro);
  return isTransaction(value) || (Array.isArray(value) && isTransaction(value[1]));
}

/**
 * Why a successful operation may mean something other than the checker assumes, or null.
 * @param readsScalars every written value is a scalar, and the history has no lists
 */
export function doubtAbout(
  f: string,
  { invoked, completed }: { readonly invoked: Payload; readonly completed: Payload },
  readsScalars: boolean,
): string | null {
  if (!isDeepStrictEqual(invoked.key, completed.key)) return "completes with another key";
  const isChanged = !isDeepStrictEqual(invoked.value, completed.value);
  if (f === "delete") return null;
  if (f !== "read") {
    return isChanged && completed.value !== null ? "completes with another value" : null;
  }
  if (isChanged && isCollection(invoked.value)) return "is invoked with a collection";
  const isWrapped = readsScalars && isCollection(completed.value);
  return isWrapped ? "returns a collection, but only single values are written" : null;
}

export function isCollection(value: EDNVal): boolean {
  const fields: unknown = value;
  return Array.isArray(value) || (isFields(fields) && ("map" in fields || "set" in fields));
}
