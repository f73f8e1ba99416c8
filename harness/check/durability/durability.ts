/**
 * Durability: finds acknowledged writes that are missing or changed when read back. An overwrite
 * hides a lost write, so only lists and keys written once are checked (read-back.ts).
 */

import { UNREADABLE } from "../../record/read-back-codes.ts";
import type { ReadDescription } from "../../record/request-details.ts";
import type { CheckResult, Micros, RunEvent } from "../../record/types.ts";
import { faultsOf } from "../shared/events.ts";
import type { Operation } from "../shared/operations.ts";
import { commonestFirst } from "../shared/stats.ts";
import { counted, grouped, quotedNames } from "../shared/wording.ts";
import { type AcknowledgedWrite, checkWrites } from "./read-back.ts";

export interface DurabilityFigures {
  readonly check: CheckResult;
  readonly lost: {
    readonly acknowledged: number;
    /**
     * Time from the oldest lost acknowledgement to the last fault before the loss was seen (without
     * a fault, to that read), or to the newest lost acknowledgement if later. Null: nothing lost.
     */
    readonly oldestMs: number | null;
  };
  readonly acknowledged: number;
  readonly checked: number;
  /** Op numbers of the lost writes, at most `LISTED_MAX`. */
  readonly lostOperations: readonly number[];
}

/** The check is `unknown` if it covers a smaller share of acknowledged writes. */
const CHECKED_SHARE_MIN = 0.5;
const LISTED_MAX = 100;
const ERROR_LENGTH_MAX = 200;
/** The harness's own errors, for reads that it never sent or cut off at its deadline. */
const ABANDONED: ReadonlySet<string> = new Set(["NOT_CONNECTED", "CLOSED"]);

export function checkDurability(
  operations: readonly Operation[],
  events: readonly RunEvent[],
): DurabilityFigures {
  return durabilityOf(checkWrites(operations), events);
}

export function durabilityOf(
  writes: readonly AcknowledgedWrite[],
  events: readonly RunEvent[],
): DurabilityFigures {
  const checked = writes.filter(isChecked).length;
  const lost = writes.filter((write) => write.outcome.kind === "lost");
  const unanswered = writes.filter((write) => write.outcome.kind === "unanswered");
  const instants = faultsOf(events).map((fault) => fault.at);
  const newest = lost.reduce((last, { ackedAt }) => Math.max(last, ackedAt), 0);
  const ages = lost.map((write) => ageMs(write, instants, newest));
  const oldestMs = ages.length === 0 ? null : ages.reduce((a, b) => Math.max(a, b));
  const kept = writes.find(({ outcome }) => outcome.kind === "kept")?.outcome;
  const reads = kept?.kind === "kept" ? kept.by : undefined;
  return {
    check: summarize({ acknowledged: writes.length, checked, lost, unanswered, oldestMs, reads }),
    lost: { acknowledged: lost.length, oldestMs },
    acknowledged: writes.length,
    checked,
    lostOperations: lost.slice(0, LISTED_MAX).map((write) => write.operation.op),
  };
}

export function isChecked({ outcome }: AcknowledgedWrite): boolean {
  return outcome.kind === "kept" || outcome.kind === "lost";
}

function ageMs(write: AcknowledgedWrite, instants: readonly Micros[], newest: Micros): number {
  if (write.outcome.kind !== "lost") return 0;
  const { seenAt } = write.outcome;
  const last = instants.findLast((instant) => instant <= seenAt) ?? seenAt;
  return (Math.max(last, newest) - write.ackedAt) / 1_000;
}

function summarize(found: {
  readonly acknowledged: number;
  readonly checked: number;
  readonly lost: readonly AcknowledgedWrite[];
  readonly unanswered: readonly AcknowledgedWrite[];
  readonly oldestMs: number | null;
  readonly reads: readonly ReadDescription[] | undefined;
}): CheckResult {
  const name = "durability";
  const share = `${grouped(found.checked)} of ${counted(found.acknowledged, "acknowledged write")}`;
  const coverage = `${share} read back`;
  const failures = describeFailures(found.unanswered);
  const [first] = found.lost;
  if (first?.outcome.kind === "lost") {
    const { op, key } = first.operation;
    const example = `operation ${op} on key ${JSON.stringify(key)}, found ${first.outcome.found}${describeMisses(found.lost)}`;
    if (first.outcome.isStalled) {
      const missing = `${grouped(found.lost.length)} of ${counted(found.acknowledged, "acknowledged write")} missing, and so is one made after the faults`;
      const why = `new writes no longer appear: ${missing}; e.g. ${example}${failures}`;
      return { name, verdict: "fail", code: "writes-stalled", why };
    }
    if (first.outcome.isDestroyed) {
      const why = `${describeDestroyed(found.lost)}; e.g. ${example}${failures}`;
      return { name, verdict: "fail", code: "writes-destroyed", why };
    }
    const count = `${found.lost.length} lost, up to ${found.oldestMs} ms old`;
    const why = `${share} checked: ${count}; e.g. ${example}${failures}`;
    return { name, verdict: "fail", code: "writes-lost", why };
  }
  if (found.acknowledged === 0) {
    return { name, verdict: "unknown", why: "no write was acknowledged" };
  }
  const unreadable = errorsOf(found.unanswered).find((error) => error.startsWith(UNREADABLE));
  if (unreadable !== undefined) {
    const why = `${coverage}: ${unreadable.slice(UNREADABLE.length)}`;
    return { name, verdict: "unknown", code: "writes-unreadable", why };
  }
  if (failures !== "") return { name, verdict: "unknown", why: `${coverage}${failures}` };
  if (found.checked < CHECKED_SHARE_MIN * found.acknowledged) {
    const why = `${coverage}: fewer than ${CHECKED_SHARE_MIN * 100} % can be checked`;
    return { name, verdict: "unknown", why };
  }
  const kept = `${counted(found.checked, "acknowledged write")} read back intact`;
  const rest = found.acknowledged - found.checked;
  const why =
    rest === 0
      ? `${coverage}: none missing ${found.reads ? describeReads(found.reads) : "or changed"}`
      : `${kept}; ${grouped(rest)} others cannot be checked: overwritten, deleted or not read`;
  return { name, verdict: "pass", why };
}

/** A pass covers only what the reads of a request file look at. */
function describeReads(reads: readonly ReadDescription[]): string {
  const used = reads
    .filter(({ isLeftOut, by }) => !isLeftOut && by !== "invariant")
    .map(({ name }) => name);
  const leftOut = reads
    .filter(({ isLeftOut }) => isLeftOut)
    .map(({ name, at }) => `; "${name}" (${at}) was left out, since it failed before any fault`);
  const which = used.length === 1 ? "the one read" : "the reads";
  return `from ${which} ${quotedNames(used)}${leftOut.join("")}`;
}

/** Names the reads that miss the first write, and any that miss others. */
function describeMisses(lost: readonly AcknowledgedWrite[]): string {
  const misses = lost.map(({ outcome }) => (outcome.kind === "lost" && outcome.missedBy) || []);
  const [first = []] = misses;
  if (first.length === 0) return "";
  const totals = commonestFirst(misses.flat()).map(
    ([name, count]) => `"${name}" misses ${grouped(count)}`,
  );
  return ` in ${quotedNames(first)}${lost.length > 1 ? `; in all, ${totals.join(", ")}` : ""}`;
}

function describeDestroyed(lost: readonly AcknowledgedWrite[]): string {
  const seconds = lost.map(({ ackedAt }) => ackedAt / 1e6).sort((left, right) => left - right);
  const range = `from ${seconds[0]?.toFixed(1)} s to ${seconds.at(-1)?.toFixed(1)} s of the run`;
  return `${counted(lost.length, "acknowledged write")} can no longer be read, ${range}, although a newer one can`;
}

function errorsOf(writes: readonly AcknowledgedWrite[]): readonly string[] {
  return writes.flatMap(({ outcome }) => (outcome.kind === "unanswered" ? outcome.errors : []));
}

/**
 * Names the commonest error; empty if no read-back failed. A few reads are retried until the
 * deadline and the rest are then abandoned, so the system's errors come first however many those
 * are.
 */
function describeFailures(unanswered: readonly AcknowledgedWrite[]): string {
  const errors = errorsOf(unanswered);
  const ofSystem = errors.filter((error) => !ABANDONED.has(error));
  const [commonest] = commonestFirst(ofSystem.length > 0 ? ofSystem : errors);
  if (commonest === undefined) return "";
  const [error, count] = commonest;
  const key = JSON.stringify(unanswered[0]?.operation.key);
  const failed = `the read-back of ${counted(unanswered.length, "write")} failed, e.g. key ${key}`;
  const quoted = JSON.stringify(error.slice(0, ERROR_LENGTH_MAX));
  return `; ${failed}; commonest error: ${quoted} (${counted(count, "read")})`;
}
