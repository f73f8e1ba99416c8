/**
 * Checks a history for linearizability while it is still being written.
 *
 * A violation in a prefix is final. An operation in flight counts as indeterminate, so its result
 * can only rule out more orders, and an operation that starts later cannot explain an earlier
 * reply. Finding none proves nothing, since expensive keys are left to the check at the run's end.
 */
import { setImmediate } from "node:timers/promises";
import type { HistoryLine, KeyRead } from "../../record/types.ts";
import { operationsOf } from "../shared/operations.ts";
import { judgeLinearizability, type Violation } from "./linearizability.ts";

/** This process also relays the cluster's traffic, so one key must not stall it for long. */
const KEY_BUDGET = { budgetMs: 100, statesMax: 100_000 } as const;
const YIELD_AFTER_MS = 5;
/** Each check reads a key's whole history. Without a limit, a hot key would cost quadratic time. */
export const KEY_OPERATIONS_MAX = 4_000;
/** A key gets a second try, because a busy machine may have used up its first budget. */
const UNDECIDED_MAX = 2;

interface KeyHistory {
  /** Null once the key is left to the final check. */
  lines: HistoryLine[] | null;
  operations: number;
  undecided: number;
}

type Invoke = Extract<HistoryLine, { type: "invoke" }>;

export class GrowingHistory {
  /** The load itself has read a key while it was writing. */
  hasLoadReads = false;
  readonly #keys = new Map<string, KeyHistory>();
  readonly #inFlight = new Map<number, Invoke>();
  /** The keys with a result since their last check. */
  readonly #changed = new Set<KeyHistory>();
  readonly #written = new Map<string, KeyRead>();

  /** Takes the lines in the order of the history, from its start. */
  add(line: HistoryLine): void {
    if (line.type === "invoke") this.#addInvoke(line);
    else if ("op" in line) this.#addEnd(line);
  }

  /** A read for each key with an acknowledged update since the last call, oldest first. */
  takeWritten(): readonly KeyRead[] {
    const reads = [...this.#written.values()];
    this.#written.clear();
    return reads;
  }

  /** Checks the keys that have changed since the last call. Lines may be added meanwhile. */
  async findViolation(): Promise<Violation | null> {
    let yieldAt = performance.now() + YIELD_AFTER_MS;
    for (const history of Array.from(this.#changed)) {
      this.#changed.delete(history);
      const { violations, undecided } = judgeLinearizability(
        operationsOf(history.lines ?? []),
        KEY_BUDGET,
      );
      if (violations[0] !== undefined) return violations[0];
      history.undecided += undecided.length;
      if (history.undecided >= UNDECIDED_MAX) history.lines = null;
      if (performance.now() < yieldAt) continue;
      await setImmediate();
      yieldAt = performance.now() + YIELD_AFTER_MS;
    }
    return null;
  }

  #addInvoke(line: Invoke): void {
    const { key, op, f, workload } = line;
    if (workload !== undefined || f === "ping") return;
    const history = this.#keys.get(key) ?? { lines: [], operations: 0, undecided: 0 };
    this.#keys.set(key, history);
    this.#inFlight.set(op, line);
    history.operations += 1;
    if (history.operations > KEY_OPERATIONS_MAX) history.lines = null;
    history.lines?.push(line);
  }

  #addEnd(line: Extract<HistoryLine, { op: number }>): void {
    const invoke = this.#inFlight.get(line.op);
    if (invoke === undefined) return;
    this.#inFlight.delete(line.op);
    const { key, f, role } = invoke;
    const isRead = f === "read" || f === "list";
    if (line.type === "ok" && isRead && role === "load") this.hasLoadReads = true;
    const history = this.#keys.get(key);
    if (history?.lines == null) return;
    history.lines.push(line);
    this.#changed.add(history);
    if (line.type === "ok" && !isRead && f !== "delete")
      this.#written.set(key, { f: f === "append" ? "list" : "read", key });
  }
}
