/** Decides whether each acknowledged write was still present at its last read-back. */
import { DESTROYED, NEW_WRITE_KEY, UNREADABLE } from "../../record/read-back-codes.ts";
import type { ReadDescription } from "../../record/request-details.ts";
import type { Micros } from "../../record/types.ts";
import { listValue, registerValue } from "../linearizability/models.ts";
import { isStalled } from "../requests/read-state.ts";
import {
  finalReadsIn,
  idOf,
  isMiss,
  isUnanswered,
  type Reading,
  readsOf,
} from "../requests/readings.ts";
import { unmetBy } from "../requests/showing.ts";
import type { Operation } from "../shared/operations.ts";
import { failureTimesOf } from "./loss-age.ts";

export type WriteOutcome =
  /** `by`: the reads of a request file that were asked. */
  | { readonly kind: "kept"; readonly by?: readonly ReadDescription[] }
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
  /** Every read-back failed or got no reply. */
  | { readonly kind: "unanswered"; readonly errors: readonly string[] }
  /** It was not read back, or another write may have replaced it. */
  | { readonly kind: "unchecked" };

export interface AcknowledgedWrite {
  readonly operation: Operation;
  readonly ackedAt: Micros;
  readonly outcome: WriteOutcome;
  /** What each read of a request file shows of it. Absent in a record before 0.12.0. */
  readonly readings?: readonly Reading[] | undefined;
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
  const keys = new Map<string, KeyUse>();
  for (const operation of operations) noteUse(keys, operation);
  const finalReads = finalReadsIn(operations);
  const hasStalled = keys.get(NEW_WRITE_KEY)?.writes === 0;
  const by = readsOf(operations);
  const kept: WriteOutcome = by.length === 0 ? KEPT : { kind: "kept", by };
  const failures = failureTimesOf(operations);
  const checked: AcknowledgedWrite[] = [];
  for (const operation of operations) {
    const { f, end, key } = operation;
    if (end.kind !== "ok" || (f !== "append" && !isWrite(operation))) continue;
    const use = keys.get(key);
    const isChecked = use !== undefined && (f === "append" || use.writes <= 1);
    const readings = finalReads?.readingsOf(idOf(operation), ACKNOWLEDGED);
    let outcome = UNCHECKED;
    if (isChecked && readings !== undefined) outcome = outcomeOfReadings(readings, operation, use);
    else if (isChecked) outcome = outcomeOf(operation, end.at, use);
    if (hasStalled && outcome.kind === "lost") outcome = { ...outcome, isStalled: true };
    const more = { failures, ...(readings && { readings }) };
    checked.push({
      operation,
      ackedAt: end.at,
      outcome: outcome === KEPT ? kept : outcome,
      ...more,
    });
  }
  return checked;
}

const ACKNOWLEDGED = { isAcknowledged: true, isRetried: false };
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
function outcomeOfReadings(
  readings: readonly Reading[],
  write: Operation,
  use: KeyUse,
): WriteOutcome {
  const [read] = use.reads;
  if (read === undefined || readings.length === 0) return UNCHECKED;
  const misses = readings.filter(isMiss);
  const miss = misses.find(({ showing }) => showing !== "destroyed") ?? misses[0];
  if (miss === undefined) {
    const errors = errorsIn(readings, readings.length);
    return errors.length === 0 ? KEPT : { kind: "unanswered", errors };
  }
  return {
    kind: "lost",
    seenAt: read.invokedAt,
    found: describeMiss(miss, write),
    ...(readings.length > 1 && { missedBy: misses.map(({ read: { name } }) => name) }),
    ...(isStalled(miss.read) && { isStalled: true }),
    ...(miss.showing === "destroyed" && { isDestroyed: true }),
  };
}

/** @param asked how many reads were asked for the write */
export function errorsIn(readings: readonly Reading[], asked: number): readonly string[] {
  return readings.filter(isUnanswered).map(({ read, showing, error }) => {
    const code = showing === "unreadable" ? UNREADABLE : "";
    return `${code}${asked > 1 ? `${read.name}: ` : ""}${error}`;
  });
}

function describeMiss({ read, showing, answer, error }: Reading, write: Operation): string {
  if (showing === "destroyed") return JSON.stringify(error);
  if (showing === "absent" || answer === undefined) {
    if (answer?.holds[0] === false && Number(answer.status) < 300) return "it undone";
    return write.f === "append" ? `a list without id ${write.value}` : "nothing";
  }
  const unmet = unmetBy(answer, read);
  return unmet.length === 0 ? "only a part" : `a reply that breaks @expect ${unmet.join(" and ")}`;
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
    else if (end.kind === "fail" && end.error.startsWith(DESTROYED)) {
      const found = JSON.stringify(end.error.slice(DESTROYED.length));
      last = {
        at,
        outcome: { kind: "lost", seenAt: at, found, isDestroyed: true, ...missesOf(read) },
      };
    } else if (end.kind === "fail" && end.error.startsWith(OTHER_TYPE)) {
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
    const value = write.role === "probe" || read.details ? `id ${write.value}` : "it";
    return { kind: "lost", seenAt, found: `a list of ${elements.length} without ${value}` };
  }
  const found = registerValue(read);
  if (found === write.value) return KEPT;
  const what = found === null ? "nothing" : JSON.stringify(found);
  return { kind: "lost", seenAt, found: what, ...missesOf(read) };
}

function missesOf({ details }: Operation): { readonly missedBy?: readonly string[] } {
  const shown = Object.entries(details?.shown ?? {});
  if (shown.length < 2) return {};
  return { missedBy: shown.flatMap(([name, count]) => (count === 0 ? name : [])) };
}
