/**
 * Durability: finds acknowledged writes that are missing or changed when read back. An overwrite
 * hides a lost write, so only lists and keys written once are checked (read-back.ts).
 */

import type { CheckResult, RunEvent } from "../../record/types.ts";
import { formatDuration } from "../../support/input/duration.ts";
import { allowedLossMsOf, promisedOf } from "../requests/allowances.ts";
import { isMiss, type Reading } from "../requests/readings.ts";
import type { TableRead } from "../requests/tables.ts";
import { faultsOf } from "../shared/events.ts";
import type { Operation } from "../shared/operations.ts";
import { commonestFirst, partitionPoint } from "../shared/stats.ts";
import { counted, grouped, quotedNames } from "../shared/wording.ts";
import { listed } from "../totals/wording.ts";
import { exposureOf, type Hit, hitFinder } from "./loss-age.ts";
import { type AcknowledgedWrite, checkWrites, unansweredIn } from "./read-back.ts";
import { runTotalsOf } from "./run-totals.ts";
import { durabilityOfTotals, joined } from "./totals.ts";

export interface DurabilityFigures {
  readonly check: CheckResult;
  readonly lost: {
    readonly acknowledged: number;
    /** See `Loss`. Null: nothing lost, or only a total shows the loss. */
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
  const ofReads = durabilityByReads(writes, events);
  const table = writes[0]?.table;
  const totals = table && runTotalsOf(table, events);
  if (totals === undefined) return ofReads;
  const ofTotals = durabilityOfTotals(totals);
  const isAlone = writes.every(({ traced }) => traced?.readings.length === 0);
  const alone: CheckResult = ofTotals.isSkipped
    ? { name: ofTotals.name, verdict: "unknown", why: ofTotals.why }
    : ofTotals;
  const acknowledged = Math.max(ofReads.lost.acknowledged, totals.missing);
  // Totals do not show which writes are lost.
  const oldestMs = acknowledged > ofReads.lost.acknowledged ? null : ofReads.lost.oldestMs;
  return {
    ...ofReads,
    check: isAlone ? alone : joined(ofReads.check, ofTotals),
    lost: { acknowledged, oldestMs },
    checked: isAlone && alone.verdict !== "unknown" ? writes.length : ofReads.checked,
  };
}

function durabilityByReads(
  writes: readonly AcknowledgedWrite[],
  events: readonly RunEvent[],
): DurabilityFigures {
  const checked = writes.filter(isChecked).length;
  const lost = writes.filter((write) => write.outcome.kind === "lost");
  const hitAfter = hitFinder(events, writes[0]?.failures ?? []);
  const attemptsOf = ({ traced, operation }: AcknowledgedWrite): readonly Operation[] =>
    traced?.attempts ?? [operation];
  const hitOf: HitOf = (write) => exposureOf(attemptsOf(write), hitAfter).hit;
  const ageOf = (write: AcknowledgedWrite): number | undefined =>
    exposureOf(attemptsOf(write), hitAfter).ageMs;
  const promised = (write: AcknowledgedWrite): readonly Reading[] | undefined =>
    write.traced && promisedOf(write.traced.readings, ageOf(write));
  const broken = lost.filter((write) => promised(write)?.some(isMiss) ?? true);
  const unanswered = writes.flatMap((write) => unansweredOf(write, promised(write)));
  const oldestMs = oldestOf(lost, hitOf, events);
  const traced = writes.flatMap((write) => write.traced ?? []);
  const reads = traced
    .find(({ readings }) => readings.length > 0)
    ?.readings.map(({ read }) => read);
  const accepted =
    writes.filter((write) => write.outcome.kind === "unanswered").length - unanswered.length;
  const check = summarize({
    acknowledged: writes.length,
    checked: checked + Math.max(0, accepted),
    lost: broken,
    unanswered,
    oldestMs: oldestOf(broken, hitOf, events),
    kept: reads && describeReads(reads),
  });
  const limitMs = allowedLossMsOf(reads ?? []);
  const ages =
    limitMs === undefined ? [] : writes.filter(isChecked).flatMap((it) => ageOf(it) ?? []);
  return {
    check:
      limitMs === undefined
        ? check
        : withAllowance(check, lost.length - broken.length, ages, limitMs),
    lost: { acknowledged: lost.length, oldestMs },
    acknowledged: writes.length,
    checked,
    lostOperations: lost.slice(0, LISTED_MAX).map((write) => write.operation.op),
  };
}

export function isChecked({ outcome }: AcknowledgedWrite): boolean {
  return outcome.kind === "kept" || outcome.kind === "lost";
}

type HitOf = (write: AcknowledgedWrite) => Hit | undefined;

/**
 * Writes may also be lost for a while after a fault, as on a host that was cut off. The age then
 * runs to the newest of those. If the losses outlast the last fault, no single fault accounts for
 * any of them, so every age does.
 */
function oldestOf(
  lost: readonly AcknowledgedWrite[],
  hitOf: HitOf,
  events: readonly RunEvent[],
): number | null {
  const acks = lost.map(({ ackedAt }) => ackedAt).sort((left, right) => left - right);
  const lastFaultAt = faultsOf(events).at(-1)?.at;
  const hasOutlasted = lost.some((write) => hitOf(write) === undefined);
  return lost.reduce<number | null>((oldest, write) => {
    const { span, isLast = true, noticedAt = 0 } = hitOf(write) ?? {};
    const seenAt = write.outcome.kind === "lost" ? write.outcome.seenAt : 0;
    const faultAt = Math.min(span?.from ?? lastFaultAt ?? seenAt, seenAt);
    const newest =
      isLast || hasOutlasted
        ? acks.at(-1)
        : acks[partitionPoint(acks, (at) => at <= noticedAt) - 1];
    return Math.max(oldest ?? 0, (Math.max(faultAt, newest ?? 0) - write.ackedAt) / 1_000);
  }, null);
}

/** The write, if a read to which the promise applies gave no answer for it, and none misses it. */
function unansweredOf(
  write: AcknowledgedWrite,
  promised: readonly Reading[] | undefined,
): readonly AcknowledgedWrite[] {
  if (promised === undefined) return write.outcome.kind === "unanswered" ? [write] : [];
  const outcome = unansweredIn(promised, write.traced?.readings.length ?? 0);
  return outcome === undefined || promised.some(isMiss) ? [] : [{ ...write, outcome }];
}

/** @param ages of the checked writes that a fault came after */
function withAllowance(
  check: CheckResult,
  allowed: number,
  ages: readonly number[],
  limitMs: number,
): CheckResult {
  const limit = formatDuration(limitMs);
  const accepted = `@allow accepts ${counted(allowed, "lost write")}`;
  if (check.verdict !== "pass")
    return allowed === 0 ? check : { ...check, why: `${check.why}; besides, ${accepted}` };
  if (ages.length === 0) return check;
  const held = ages.filter((ageMs) => ageMs > limitMs).length;
  if (held === 0) {
    const why = `${accepted}, and no write was older than ${limit} at a fault, so none was held to the promise`;
    return { name: check.name, verdict: "unknown", why };
  }
  const why = `${accepted}; ${counted(held, "write")} older than ${limit} at a fault ${held === 1 ? "was" : "were"} held to the promise, and none is missing`;
  return { ...check, code: "allowed", why };
}

function summarize(found: {
  readonly acknowledged: number;
  readonly checked: number;
  readonly lost: readonly AcknowledgedWrite[];
  readonly unanswered: readonly AcknowledgedWrite[];
  readonly oldestMs: number | null;
  /** For a request file: completes "none missing". */
  readonly kept: string | undefined;
}): CheckResult {
  const name = "durability";
  const share = `${grouped(found.checked)} of ${counted(found.acknowledged, "acknowledged write")}`;
  const coverage = `${share} read back`;
  const failures = describeFailures(found.unanswered);
  const [first] = found.lost;
  if (first?.outcome.kind === "lost") {
    const { op, key } = first.operation;
    const isOwn = first.table?.operation.op === op;
    const example = `${isOwn ? `id ${key}` : `operation ${op} on key ${JSON.stringify(key)}`}, found ${first.outcome.found}${describeMisses(found.lost)}`;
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
  for (const { outcome } of found.unanswered) {
    if (outcome.kind !== "unanswered" || outcome.doubt === undefined) continue;
    const why = `${coverage}: ${outcome.doubt}`;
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
      ? `${coverage}: none missing ${found.kept ?? "or changed"}`
      : `${kept}; ${grouped(rest)} others cannot be checked: overwritten, deleted or not read`;
  return { name, verdict: "pass", why };
}

/** A pass covers only what the reads of a request file look at. */
function describeReads(reads: readonly TableRead[]): string {
  const names = reads.flatMap(({ by, name }) => (by === "rows" ? [] : name));
  const tables = reads.flatMap(({ by, name }) => (by === "rows" ? name : []));
  const which =
    names.length === 1 && tables.length === 0
      ? "the one read"
      : `the read${names.length > 1 ? "s" : ""}`;
  return `from ${listed([...tables, ...(names.length > 0 ? [`${which} ${quotedNames(names)}`] : [])])}`;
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
