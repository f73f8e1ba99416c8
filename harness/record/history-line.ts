/** The lines of `history.ndjson` (docs/reference/record.md). */
import type { RequestDetails } from "./request-details.ts";
import type { Json, Micros } from "./values.ts";

/** The key-value operations, which the built-in checkers understand. */
export type OperationName = "read" | "write" | "cas" | "append" | "list" | "delete" | "ping";

/** Begins the error of an operation that was served but declined, such as a `cas` that missed. */
export const ABORTED = "ABORTED";

/** The error of a probe that was held back, because too many requests were unanswered. */
export const NOT_SENT = "NOT_SENT";

/** First line of `history.ndjson`. */
export interface HistoryHeader {
  readonly type: "header";
  readonly schema: number;
  readonly scenario: string;
  readonly seed: number;
}

/**
 * One line of a history. `ok`, `fail` (definitely did not happen) and `info` (may have happened, or
 * may still happen) complete the `invoke` with the same `op`. A `process` has at most one operation
 * in flight and is not reused after an `info`.
 */
export type HistoryEvent = {
  readonly at: Micros;
  readonly process: number;
  /** Number of the operation, unique in the history. */
  readonly op: number;
  /** On the end of a request file's operation. */
  readonly details?: RequestDetails;
} & (
  | (Invocation & {
      readonly workload?: undefined;
      readonly f: OperationName;
      /** Value written or appended; null for reads. */
      readonly value: string | null;
    })
  /** An operation that this workload defines. Only its own checkers understand it. */
  | (Invocation & { readonly workload: string; readonly f: string; readonly value: Json })
  /** `value` of a key-value operation: what a read returned (null: no such key), or a list. */
  | { readonly type: "ok"; readonly value: Json; readonly workload?: string }
  /** `body`: the start of the HTTP reply that reported the failure, with secrets hidden. */
  | { readonly type: "fail"; readonly error: string; readonly body?: string }
  | { readonly type: "info"; readonly error: string; readonly body?: string }
);

interface Invocation {
  readonly type: "invoke";
  readonly key: string;
  /** Whether an operation of the workload's own changes data. Absent if it does not say. */
  readonly isWrite?: boolean;
  /** It repeats an earlier write of the same key and value, which was not acknowledged. */
  readonly isRetry?: true;
  /** For `cas` only: the value to replace; null if the key must be absent. */
  readonly expected?: string | null;
  /**
   * `probe`: on the probe's fixed schedule. `load`: from a client. `readback`: the workload's
   * cleanup or the final reads.
   */
  readonly role: "probe" | "load" | "readback";
  /** The switch through which the client reached the VM, e.g. `s1`. Absent if there is only one. */
  readonly site?: string;
  /** Absent if the cluster has one VM. */
  readonly vm?: string;
  /** The server that the client sent it to. Absent without a connection, and for a VM. */
  readonly node?: string;
}

/** A history line that marks the start of a workload phase. */
export interface HistoryPhase {
  readonly type: "phase";
  readonly at: Micros;
  readonly phase: "warm-up" | "calm" | "fault" | "final-reads" | "end";
}

/** Worst gap of the client process's event loop, reported every 100 ms at most. */
export interface HistoryLag {
  readonly type: "lag";
  readonly at: Micros;
  readonly lagUs: number;
}

export type HistoryLine = HistoryHeader | HistoryEvent | HistoryPhase | HistoryLag;
