/** Suggests a mistake in the recording that would explain a violation. Each is tried first. */

import { quoted } from "../../support/command-line.ts";
import {
  judgeLinearizability,
  type LinearizabilityOptions,
  type Violation,
} from "../linearizability/linearizability.ts";
import { failedWriterOf, seenValue, subject } from "../linearizability/reasons.ts";
import type { Operation } from "../operations.ts";

/** Null if neither an initial value nor an indeterminate write makes the key linearizable. */
export function hintFor(
  violation: Violation,
  all: readonly Operation[],
  options: LinearizabilityOptions & { readonly info: string },
): string | null {
  const operations = all.filter(({ key }) => key === violation.key);
  const passes = (changed: readonly Operation[], more: LinearizabilityOptions = {}): boolean =>
    judgeLinearizability(changed, { ...options, ...more }).check.verdict === "pass";
  // A compare-and-set fails whenever it finds another value, so that suggests no timeout.
  const writes = operations.filter(({ f }) => f !== "cas");
  const [impossible] = violation.operations;
  const failed = impossible === undefined ? undefined : failedWriterOf(impossible, writes);
  if (failed !== undefined && passes(operations.map(asIndeterminate))) {
    return `if ${subject(failed)} timed out, record it as ${options.info}: a failed write never takes effect`;
  }
  const first = operations.find(({ f, end }) => (f === "read" || f === "cas") && end.kind === "ok");
  const initial = first === undefined ? null : seenValue(first);
  if (initial === null || options.initial !== undefined) return null;
  return passes(operations, { initial })
    ? `if the register starts at ${initial}, pass --initial ${quoted(initial)}`
    : null;
}

function asIndeterminate(operation: Operation): Operation {
  const { f, end } = operation;
  const isFailedWrite = end.kind === "fail" && (f === "write" || f === "append");
  return isFailedWrite ? { ...operation, end: { kind: "info" } } : operation;
}
