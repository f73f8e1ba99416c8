/** Suggests a mistake in the recording that would explain a violation. */

import { quoted } from "../../support/command-line.ts";
import {
  judgeLinearizability,
  type LinearizabilityOptions,
  type Violation,
} from "../linearizability/linearizability.ts";
import { listValue } from "../linearizability/models.ts";
import { failedWriterOf, seenValue, subject } from "../linearizability/reasons.ts";
import type { Operation } from "../shared/operations.ts";
import { changedType, idOf, isStringId, textOfId } from "../shared/values.ts";
import { parseEdn } from "./edn.ts";

/** A successful read, or a compare-and-set that found its expected value. */
export function isObservation({ f, end }: Operation): boolean {
  return end.kind === "ok" && (f === "read" || f === "list" || f === "cas");
}

/**
 * Parses `--initial` into a value id. A shell strips quotes, so the text counts as a string if the
 * history has only strings, or if the text is a bare word.
 */
export function initialOf(text: string, operations: readonly Operation[]): string | undefined {
  const hasOnlyStrings = operations.every((operation) =>
    [operation.value, seenValue(operation)].every((id) => id === null || isStringId(id)),
  );
  const value = hasOnlyStrings ? undefined : parseEdn(text);
  if (value === null) return undefined;
  const isWord = typeof value === "object" && /^[a-z]/i.test(text);
  return idOf(value === undefined || isWord ? text : value);
}

/**
 * A clause to append to the finding, or "". An initial value or an indeterminate write is suggested
 * only if it makes the key linearizable.
 */
export function hintFor(
  violation: Violation,
  all: readonly Operation[],
  options: LinearizabilityOptions & { readonly info: string },
): string {
  const operations = all.filter(({ key }) => key === violation.key);
  const entry = (key: string, id: string | null): readonly string[] =>
    id === null ? [] : [`${textOfId(key)} ${textOfId(id)}`];
  const seen = operations
    .filter(isObservation)
    .flatMap((operation) => [seenValue(operation), ...listValue(operation)]);
  const retyped = changedType(
    all.flatMap(({ key, value }) => entry(key, value)),
    [...new Set(seen)].flatMap((id) => entry(violation.key, id)),
  );
  if (retyped !== "") return retyped;
  const passes = (changed: readonly Operation[], more: LinearizabilityOptions = {}): boolean =>
    judgeLinearizability(changed, { ...options, ...more }).check.verdict === "pass";
  // A compare-and-set fails whenever it finds another value, so that suggests no timeout.
  const writes = operations.filter(({ f }) => f !== "cas");
  const [impossible] = violation.operations;
  const failed = impossible === undefined ? undefined : failedWriterOf(impossible, writes);
  if (failed !== undefined && passes(operations.map(asIndeterminate))) {
    return `; if ${subject(failed)} timed out, record it as ${options.info}: a failed write never takes effect`;
  }
  const first = operations.find(isObservation);
  const initial = first === undefined ? null : seenValue(first);
  if (initial === null || options.initial !== undefined) return "";
  if (!passes(operations, { initial })) return "";
  const text =
    isStringId(initial) && initialOf(initial, all) === initial ? initial : textOfId(initial);
  return `; if the register starts at ${text}, pass --initial ${quoted(text)}`;
}

function asIndeterminate(operation: Operation): Operation {
  const { f, end } = operation;
  const isFailedWrite = end.kind === "fail" && (f === "write" || f === "append");
  return isFailedWrite ? { ...operation, end: { kind: "info" } } : operation;
}
