/**
 * Pairs each invocation in a history with its completion. The resulting operations are what the
 * checkers read. As in Jepsen, an operation ends as `ok`, `fail` or `info` (indeterminate).
 */

import { isKeyValueResult } from "../../record/parse.ts";
import type { RequestDetails } from "../../record/request-details.ts";
import type {
  HistoryEvent,
  HistoryLine,
  HistoryPhase,
  Json,
  Micros,
  OperationName,
  VerdictDocument,
} from "../../record/types.ts";
import { HarnessError } from "../../support/errors.ts";

export type KeyValueResult = string | null | readonly string[];

export type OperationEnd<Result = KeyValueResult> =
  | { readonly kind: "ok"; readonly at: Micros; readonly value: Result }
  /** Certainly did not happen. `error`: how that is known. */
  | { readonly kind: "fail"; readonly at: Micros; readonly error: string }
  /** Indeterminate: it may take effect at any time. Includes operations with no completion. */
  | { readonly kind: "info"; readonly error?: string };

/** The `invoke` of a key-value operation, together with its end. */
export interface Operation {
  readonly op: number;
  /** Line of the invocation, for formats that give only the order of events and no times. */
  readonly line?: number;
  readonly process: number;
  readonly f: OperationName;
  readonly key: string;
  /** Written or appended value; null for other operations. */
  readonly value: string | null;
  /** The value that a cas expects; null for a missing key and for other operations. */
  readonly expected: string | null;
  readonly role: "probe" | "load" | "readback";
  /** Null if not recorded. */
  readonly site: string | null;
  /** The server that the client sent it to, if recorded. */
  readonly node?: string;
  readonly invokedAt: Micros;
  readonly end: OperationEnd;
  /** When the client gave up on an indeterminate operation. Absent if it never did. */
  readonly abandonedAt?: Micros;
  /** It repeats an earlier write of the same key and value. */
  readonly isRetry?: true;
  readonly details?: RequestDetails;
}

/** A key-value operation, or one that a workload defines. */
export interface AnyOperation extends Omit<Operation, "f" | "value" | "end"> {
  /** The workload that defines `f`. Absent for a key-value operation. */
  readonly workload?: string;
  readonly f: string;
  readonly value: Json;
  readonly end: OperationEnd<Json>;
}

/**
 * Returns the key-value operations in invocation order.
 * @throws HarnessError BAD_RECORD as `allOperationsOf` does
 */
export function operationsOf(lines: readonly HistoryLine[]): readonly Operation[] {
  return allOperationsOf(lines).filter(isKeyValue);
}

export function isKeyValue(operation: AnyOperation): operation is Operation {
  return operation.workload === undefined;
}

/**
 * Returns the operations in invocation order.
 * @throws HarnessError BAD_RECORD unless each has one invocation and at most one later completion
 */
export function allOperationsOf(lines: readonly HistoryLine[]): readonly AnyOperation[] {
  const found = new Map<number, { invoke: Invoke; end: Completion | null }>();
  for (const line of lines) {
    if (line.type === "invoke") {
      if (found.has(line.op)) throw malformed(line.op, "is invoked twice");
      found.set(line.op, { invoke: line, end: null });
    } else if (line.type === "ok" || line.type === "fail" || line.type === "info") {
      const entry = found.get(line.op);
      if (entry === undefined) throw malformed(line.op, "ends without having been invoked");
      if (entry.end !== null) throw malformed(line.op, "ends twice");
      if (line.at < entry.invoke.at) throw malformed(line.op, "ends before it is invoked");
      const isBuiltIn = entry.invoke.workload === undefined;
      if (line.type === "ok" && isBuiltIn && !isKeyValueResult(line.value))
        throw malformed(line.op, "must return a string, null or an array of strings");
      entry.end = line;
    }
  }
  return [...found.values()].map(({ invoke, end }) => ({
    op: invoke.op,
    process: invoke.process,
    f: invoke.f,
    key: invoke.key,
    value: invoke.value,
    expected: invoke.expected ?? null,
    role: invoke.role,
    site: invoke.site ?? null,
    invokedAt: invoke.at,
    end: end === null ? { kind: "info" } : endOf(end),
    ...(end?.type === "info" && { abandonedAt: end.at }),
    ...(end?.details && { details: end.details }),
    ...(invoke.isRetry && { isRetry: true }),
    ...(invoke.node === undefined ? {} : { node: invoke.node }),
    ...(invoke.workload === undefined ? {} : { workload: invoke.workload }),
  }));
}

/** Operations that ended, by how. One without an end in the history counts as `info`. */
export function countOperations(
  operations: readonly AnyOperation[],
): VerdictDocument["operations"] {
  const counts = { ok: 0, fail: 0, info: 0 };
  for (const operation of operations) counts[operation.end.kind] += 1;
  return counts;
}

/** Instant of the first line of this phase; null when the history has none. */
export function phaseStart(
  lines: readonly HistoryLine[],
  phase: HistoryPhase["phase"],
): Micros | null {
  let start: Micros | null = null;
  for (const line of lines) {
    if (line.type !== "phase") continue;
    // A baseline that was not healthy is repeated at once, and only the last one counts.
    if (start !== null && (line.phase !== phase || phase !== "calm")) break;
    if (line.phase === phase) start = line.at;
  }
  return start;
}

type Invoke = Extract<HistoryEvent, { type: "invoke" }>;
type Completion = Exclude<HistoryEvent, { type: "invoke" }>;

function endOf(line: Completion): OperationEnd<Json> {
  if (line.type === "ok") return { kind: "ok", at: line.at, value: line.value };
  if (line.type === "fail") return { kind: "fail", at: line.at, error: line.error };
  return { kind: "info", error: line.error };
}

function malformed(op: number, why: string): HarnessError {
  return new HarnessError("BAD_RECORD", `operation ${op} ${why}`, {
    hint: "Every op number has one invoke and at most one end (docs/reference/record.md).",
  });
}
