/**
 * A `Choice` is an operation that a workload has chosen to invoke, as the history records it. This
 * file validates what a generator returns, and translates it to the arguments of a client's method.
 */
import { inspect } from "node:util";
import type { Json, OperationName } from "../../record/types.ts";
import type { Call, Ending } from "../contract.ts";

interface Common {
  readonly key: string;
  /** `probe` measures downtime, `load` is ordinary traffic, and `readback` checks durability. */
  readonly role: "probe" | "load" | "readback";
  readonly expected?: string | null;
  readonly isWrite?: boolean;
  /** It repeats an earlier write of the same key and value, which was not acknowledged. */
  readonly isRetry?: true;
}

export interface KeyValueChoice extends Common {
  readonly workload?: undefined;
  readonly f: OperationName;
  readonly value: string | null;
}

/** An operation to invoke. The fields match those in the history. */
export type Choice =
  | KeyValueChoice
  | (Common & { readonly workload: string; readonly f: string; readonly value: Json });

/** Prefix of the guest's out-of-memory error (see harness/check/recovery/recovery.ts). */
const MEMORY_FULL = "OOM command not allowed";

/** `full`: failed because the guest is out of memory. */
export type Outcome = Ending["kind"] | "full";

export function outcomeOf(ending: Ending): Outcome {
  return ending.kind === "fail" && ending.error.startsWith(MEMORY_FULL) ? "full" : ending.kind;
}

/** Error prefix for a reply that does not match its command (see harness/check/clients/replies.ts). */
export const BAD_REPLY = "BAD_REPLY";

/** The session method that performs an operation which a workload defines. */
export const OWN_OPERATION = "invoke";

/** The parameters of each key-value method. All are strings, but `expected` may be null. */
const PARAMETERS: Readonly<Record<OperationName, readonly ("key" | "expected" | "value")[]>> = {
  read: ["key"],
  write: ["key", "value"],
  cas: ["key", "expected", "value"],
  append: ["key", "value"],
  list: ["key"],
  delete: ["key"],
  ping: [],
};

export function isKeyValueMethod(method: string): method is OperationName {
  return Object.hasOwn(PARAMETERS, method);
}

export function argumentsOf(choice: KeyValueChoice): readonly unknown[] {
  return PARAMETERS[choice.f].map((name) => choice[name]);
}

/** @throws TypeError naming the first argument that a method of `SystemClient` cannot take */
export function checkArguments(method: string, args: readonly unknown[]): void {
  const [first] = args;
  if (
    method === "sql" &&
    !(Array.isArray(first) && first.every((item) => typeof item === "string"))
  )
    throw new TypeError(`sql() takes an array of statements, got ${inspect(first)}`);
  if (method === "execute" && typeof first !== "string")
    throw new TypeError(`execute() takes a string of SQL, got ${inspect(first)}`);
  if (!isKeyValueMethod(method)) return;
  for (const [index, name] of PARAMETERS[method].entries()) {
    const given = args[index];
    if (typeof given === "string" || (name === "expected" && given === null)) continue;
    throw new TypeError(`the ${name} of a ${method} must be a string, got ${inspect(given)}`);
  }
}

/**
 * Validates what a generator returned.
 *
 * @param by the workload's name if it performs its own operations, else the client's methods
 * @throws TypeError
 */
export function choiceOf(call: Call, by: string | readonly string[]): Choice {
  const {
    f,
    key = "",
    value = null,
    expected,
    isWrite,
    role = "load",
  } = (call as Partial<Call> | undefined) ?? {};
  if (typeof f !== "string" || typeof key !== "string" || !["load", "readback"].includes(role))
    throw new TypeError(`expected an operation such as { f, key, value }, got ${inspect(call)}`);
  if (isWrite !== undefined && typeof isWrite !== "boolean")
    throw new TypeError(`isWrite must be true or false, got ${inspect(isWrite)}`);
  const declared = isWrite !== undefined && { isWrite };
  if (typeof by === "string")
    return { workload: by, f, key, value: toJson(value), role, ...declared };
  if (!isKeyValueMethod(f) || !by.includes(f)) {
    const known = by.filter(isKeyValueMethod).join(", ");
    throw new TypeError(`f must be one of ${known}, got "${f}": add it to needs, or define invoke`);
  }
  const written = PARAMETERS[f].includes("value") ? (value as string) : null;
  const choice = { f, key, value: written, role };
  const full = f === "cas" ? { ...choice, expected: expected as string | null } : choice;
  checkArguments(f, argumentsOf(full));
  return full;
}

/**
 * Copies a value as the history will store it, so that checkers see the same in every bed.
 * @throws TypeError for a BigInt or a cycle
 */
export function toJson(value: unknown): Json {
  return JSON.parse((JSON.stringify(value) as string | undefined) ?? "null") as Json;
}

export function readBack(f: "read" | "list", key: string): KeyValueChoice {
  return { f, key, value: null, role: "readback" };
}
