/** Decides whether each acknowledged write was still present at its last read-back. */
import type { Micros } from "../../record/types.ts";
import { listValue, registerValue } from "../linearizability/models.ts";
import { isStalled } from "../requests/read-state.ts";
import { errorOf, isMiss, isUnanswered, namesIn, type Reading } from "../requests/readings.ts";
import { describeMiss } from "../requests/wording.ts";
import { failureTimesOf } from "../shared/failure-times.ts";
import type { Operation } from "../shared/operations.ts";
import { type TracedWrite, tableOf, type WriteTable } from "../writes/writes.ts";
import { endedAtOf } from "./loss-age.ts";

export type WriteOutcome =
  | { readonly kind: "kept" }
  | {
      readonly kind: "lost";
      /** End of the read that showed the loss. */
      readonly seenAt: Micros;
      readonly found: string;
      /** The reads of a request file that miss it, if the file has several. */
      readonly missedBy?: readonly string[];
      /** A write made after the faults did not appear either. */
      readonly isStalled?: true;
      /** `found` is the error with which its read keeps failing. */
      readonly isDestroyed?: true;
    }
  /** Every read-back failed or got no reply, or `doubt` says why its reply may be wrong. */
  | { readonly kind: "unanswered"; readonly errors: readonly string[]; readonly doubt?: string }
  /** It was not read back, or another write may have replaced it. */
  | { readonly kind: "unchecked" };

export interface AcknowledgedWrite {
  readonly operation: Operation;
  readonly ackedAt: Micros;
  readonly outcome: WriteOutcome;
  /** For a request file: its attempts, and what each read shows of it. */
  readonly traced?: TracedWrite;
  /** The table that has `traced`. */
  readonly table?: WriteTable;
  /** When the other writes of its history failed. All writes share this list. */
  readonly failures?: readonly Micros[];
}

/**
 * Returns the acknowledged writes, appends and compare-and-sets in invocation order. Only appends
 * and writes to keys written once can be checked. Each is checked against the last answered
 * `readback` that began after its acknowledgement and ended before any delete that may follow it. A
 * wrong-type error counts as an answer.
 */
export function checkWrites(operations: readonly Operation[]): readonly AcknowledgedWrite[] {
  const table = tableOf(operations);
  const failures = table?.failures ?? failureTimesOf(operations);
  if (table !== undefined)
    return table.writes.flatMap((traced) => {
      const { attempts, fate } = traced;
      // A write that has lost one of its first requests has no attempt that succeeded.
      const operation = attempts.find(({ end }) => end.kind === "ok") ?? attempts[0];
      if (operation === undefined || !(traced.isAcknowledged || fate === "lost")) return [];
      const outcome = outcomeOfReadings(traced.readings, table.operation.invokedAt);
      return { operation, ackedAt: endedAtOf(operation), outcome, failures, traced, table };
    });
  const keys = new Map<string, KeyUse>();
  for (const operation of operations) noteUse(keys, operation);
  const checked: AcknowledgedWrite[] = [];
  for (const operation of operations) {
    const { f, end, key } = operation;
    if (end.kind !== "ok" || (f !== "append" && !isWrite(operation))) continue;
    const use = keys.get(key);
    const isChecked = use !== undefined && (f === "append" || use.writes <= 1);
    const outcome = isChecked ? outcomeOf(operation, end.at, use) : UNCHECKED;
    checked.push({ operation, ackedAt: end.at, outcome, failures });
  }
  return checked;
}

const KEPT: WriteOutcome = { kind: "kept" };
const UNCHECKED: WriteOutcome = { kind: "unchecked" };

/** The operations that may have affected a key. */
interface KeyUse {
  /** Without retries, which write the same value again. */
  writes: number;
  appends: number;
  readonly deletes: Operation[];
  /** Reads of role `readback`, refused ones too. */
  readonly reads: Operation[];
}

function noteUse(keys: Map<string, KeyUse>, operation: Operation): void {
  const { f, key, role, end } = operation;
  const isReadBack = role === "readback" && (f === "read" || f === "list");
  if (end.kind === "fail" && !isReadBack) return;
  const use = keys.get(key) ?? { writes: 0, appends: 0, deletes: [], reads: [] };
  keys.set(key, use);
  if (isWrite(operation)) use.writes += operation.isRetry ? 0 : 1;
  else if (f === "append") use.appends += 1;
  else if (f === "delete") use.deletes.push(operation);
  else if (isReadBack) use.reads.push(operation);
}

function isWrite({ f }: Operation): boolean {
  return f === "write" || f === "cas";
}

/** One read that misses the write decides, even if another gave no answer. */
function outcomeOfReadings(readings: readonly Reading[], seenAt: Micros): WriteOutcome {
  if (readings.length === 0) return UNCHECKED;
  const misses = readings.filter(isMiss);
  const miss = misses.find(({ isDestroyed }) => !isDestroyed) ?? misses[0];
  if (miss === undefined) return unansweredIn(readings, readings.length) ?? KEPT;
  return {
    kind: "lost",
    seenAt,
    found: describeMiss(miss),
    ...(readings.length > 1 && { missedBy: namesIn(misses) }),
    ...(isStalled(miss.comparison) && { isStalled: true }),
    ...(miss.isDestroyed && { isDestroyed: true }),
  };
}

/**
 * Undefined if each of these reads gave an answer.
 * @param asked how many reads were asked for the write
 */
export function unansweredIn(
  readings: readonly Reading[],
  asked: number,
): WriteOutcome | undefined {
  const unanswered = readings.filter(isUnanswered);
  if (unanswered.length === 0) return undefined;
  const describe = (reading: Reading): string =>
    `${asked > 1 ? `${reading.read.name}: ` : ""}${errorOf(reading)}`;
  const doubted = unanswered.find(({ doubt }) => doubt !== undefined);
  const errors = unanswered.map(describe);
  return { kind: "unanswered", errors, ...(doubted && { doubt: describe(doubted) }) };
}

/** This error prefix proves that the key has a value of another type. Others prove nothing. */
const OTHER_TYPE = "WRONGTYPE";

function outcomeOf(write: Operation, ackedAt: Micros, use: KeyUse): WriteOutcome {
  const wanted = write.f === "append" ? "list" : "read";
  // Where the clients used the key as both, either type is right.
  const isOfOneType = use.writes === 0 || use.appends === 0;
  const hiddenFrom = hiddenSince(write, use.deletes);
  const errors: string[] = [];
  let last: { readonly at: Micros; readonly outcome: WriteOutcome } | null = null;
  for (const read of use.reads) {
    const { f, invokedAt, end } = read;
    const at = end.kind === "info" ? invokedAt : end.at;
    if (f !== wanted || invokedAt < ackedAt || at > hiddenFrom) continue;
    if (end.kind !== "ok") errors.push(end.error ?? "no reply");
    if (last !== null && at < last.at) continue;
    if (end.kind === "ok") last = { at, outcome: compare(write, read, at) };
    else if (end.kind === "fail" && end.error.startsWith(OTHER_TYPE)) {
      const outcome = { kind: "lost", seenAt: at, found: "another type of value" } as const;
      last = { at, outcome: isOfOneType ? outcome : UNCHECKED };
    }
  }
  return last?.outcome ?? (errors.length > 0 ? { kind: "unanswered", errors } : UNCHECKED);
}

/** From the first delete on that may have come after the write. */
function hiddenSince(write: Operation, deletes: readonly Operation[]): Micros {
  let since = Number.POSITIVE_INFINITY;
  for (const { end, invokedAt } of deletes) {
    const mayComeAfter = end.kind !== "ok" || end.at >= write.invokedAt;
    if (mayComeAfter) since = Math.min(since, invokedAt);
  }
  return since;
}

/** One listing answers for every write of a run. */
const MEMBERS = new WeakMap<Operation, ReadonlySet<string>>();

function compare(write: Operation, read: Operation, seenAt: Micros): WriteOutcome {
  if (write.f === "append") {
    const elements = listValue(read);
    const members = MEMBERS.get(read) ?? new Set(elements);
    MEMBERS.set(read, members);
    if (members.has(write.value ?? "")) return KEPT;
    const value = write.role === "probe" ? `id ${write.value}` : "it";
    return { kind: "lost", seenAt, found: `a list of ${elements.length} without ${value}` };
  }
  const found = registerValue(read);
  if (found === write.value) return KEPT;
  const what = found === null ? "nothing" : JSON.stringify(found);
  return { kind: "lost", seenAt, found: what };
}
