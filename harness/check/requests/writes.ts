/**
 * The table of a request file's writes: each write with its retries, and with what the final reads
 * showed of it. Every check of those writes filters this table.
 */
import { unpackReads } from "../../record/packed-reads.ts";
import type { ReadDescription, RecordedReadBack } from "../../record/request-details.ts";
import type { RecordedTotals } from "../../record/totals.ts";
import type { Micros } from "../../record/types.ts";
import { failureTimesOf } from "../shared/failure-times.ts";
import type { Operation } from "../shared/operations.ts";
import { findingsOf, isSettled, type LoadWrite, type Span } from "../totals/findings.ts";
import type { Comparison, Fate } from "./comparison.ts";
import { FinalRead, fateOf, patternOf, type Reading } from "./readings.ts";

export interface TracedWrite {
  readonly id: string;
  /** Those that may have reached the application, in order. Never empty. */
  readonly attempts: readonly Operation[];
  readonly isAcknowledged: boolean;
  /** It was sent again, even if no retry arrived. */
  readonly isRetried: boolean;
  readonly fate: Fate;
  /** One for each read that was asked. */
  readonly readings: readonly Reading[];
  /** It is absent, except for a part that the application's refusals leave without a fault too. */
  readonly isLikeRefusal: boolean;
}

export interface WriteTable
  extends Pick<RecordedReadBack, "retriedToEnd" | "readAt" | "exchanges" | "totals"> {
  readonly comparisons: readonly Comparison[];
  readonly writes: readonly TracedWrite[];
  /** The operation of the read-back. */
  readonly operation: Operation;
  /** When the writes that did not succeed ended. */
  readonly failures: readonly Micros[];
  /** By the totals, at least this many of the writes that no read follows are not stored. */
  readonly absentByTotals: number;
}

const unpacked = new WeakMap<RecordedReadBack, readonly FinalRead[]>();
const joined = new WeakMap<readonly Operation[], WriteTable>();

/** Undefined for any other workload, and for a run that ended before its read-back. */
export function tableOf(operations: readonly Operation[]): WriteTable | undefined {
  const known = joined.get(operations);
  if (known !== undefined) return known;
  const readBacks = operations.flatMap(({ details }) => details?.readBack ?? []);
  const operation = operations.find(({ details }) => details?.readBack !== undefined);
  if (operation === undefined) return undefined;
  // Clients at two sites each read their own writes back.
  const reads = readBacks.flatMap(readsIn);
  const comparisons = reads.map(({ comparison }) => comparison);
  const refusals = readBacks.flatMap((readBack) => readBack.refusals);
  const totals = readBacks[0]?.totals;
  const table = {
    comparisons,
    ...decidedBy(totals, comparisons, join(operations, reads, refusals)),
    ...(totals && { totals }),
    operation,
    failures: failureTimesOf(operations),
    retriedToEnd: readBacks.flatMap(({ retriedToEnd }) => retriedToEnd),
    readAt: readBacks[0]?.readAt ?? null,
    exchanges: Object.fromEntries(readBacks.flatMap(({ exchanges }) => Object.entries(exchanges))),
  };
  joined.set(operations, table);
  return table;
}

/** The reads of a request file. Empty where `tableOf` has no table. */
export function readsOf(operations: readonly Operation[]): readonly ReadDescription[] {
  return tableOf(operations)?.comparisons.map(({ read }) => read) ?? [];
}

/** How often a write is stored whole. One that counts as absent may still have a part stored. */
export function storedOf(
  { isAcknowledged, isCut }: Pick<LoadWrite, "isAcknowledged" | "isCut">,
  readings: readonly Reading[],
): Span {
  const fate = isCut ? "cut" : fateOf(readings, isAcknowledged);
  if (fate === "cut") return { least: 0, most: 0 };
  if (fate === "doubled") return { least: 1, most: Number.POSITIVE_INFINITY };
  const hasRemains = readings.some(({ answer }) => answer.isUndone);
  if (fate === "absent") return { least: 0, most: hasRemains ? 1 : 0 };
  return { least: fate === "acknowledged" || fate === "whole" ? 1 : 0, most: 1 };
}

/** A write as the rule for totals takes it. */
export function loadWriteOf(write: TracedWrite, ageMs?: number): LoadWrite {
  const { isAcknowledged, isRetried, attempts, readings } = write;
  const isCut = attempts.every(({ details }) => details?.isCut);
  const stored = storedOf({ isAcknowledged, isCut }, readings);
  return { isAcknowledged, isRetried, isCut, stored, ageMs };
}

/** The totals decide the writes that no read follows, if they have all of those or none. */
function decidedBy(
  totals: RecordedTotals | undefined,
  comparisons: readonly Comparison[],
  writes: readonly TracedWrite[],
): Pick<WriteTable, "writes" | "absentByTotals"> {
  const reads = comparisons.map(({ read }) => read);
  const load = totals === undefined ? [] : writes.map((write) => loadWriteOf(write));
  const found = totals && findingsOf(totals, reads, load);
  const isUnread = ({ fate, readings }: TracedWrite): boolean =>
    fate === "unread" && readings.length === 0;
  const withFate = (fate: Fate): readonly TracedWrite[] =>
    writes.map((write) => (isUnread(write) ? { ...write, fate } : write));
  const isCovered = Boolean(found?.checked.length) || reads.some(({ by }) => by === "latest");
  if (found === undefined || !isSettled(found))
    return { writes: isCovered ? withFate("covered") : writes, absentByTotals: 0 };
  const { agreed, byReads } = found;
  const stored = agreed.most - byReads.least;
  const absentByTotals = Math.max(0, writes.filter(isUnread).length - stored);
  if (stored === 0) return { writes: withFate("absent"), absentByTotals };
  if (agreed.least === byReads.most) return { writes: withFate("whole"), absentByTotals };
  return { writes: isCovered ? withFate("covered") : writes, absentByTotals };
}

function readsIn(readBack: RecordedReadBack): readonly FinalRead[] {
  const reads = unpacked.get(readBack) ?? unpackReads(readBack).map((read) => new FinalRead(read));
  unpacked.set(readBack, reads);
  return reads;
}

function join(
  operations: readonly Operation[],
  reads: readonly FinalRead[],
  refusals: readonly string[],
): readonly TracedWrite[] {
  const readingsOf = (id: string, isAcknowledged: boolean): readonly Reading[] =>
    reads.flatMap((read) => read.readingOf(id, isAcknowledged));
  const ofRefusals = new Set(refusals.map((id) => patternOf(readingsOf(id, false))));
  return [...sendingsOf(operations)].flatMap(([id, sendings]) => {
    const isAcknowledged = sendings.some(({ end }) => end.kind === "ok");
    const arrived = sendings.filter(({ end }) => end.kind !== "fail");
    const isCut = arrived.length > 0 && arrived.every(({ details }) => details?.isCut);
    const readings = isCut ? [] : readingsOf(id, isAcknowledged);
    if (arrived.length === 0 && readings.length === 0) return [];
    const fate = isCut ? "cut" : fateOf(readings, isAcknowledged);
    const isLikeRefusal =
      fate === "half-done" && !isAcknowledged && ofRefusals.has(patternOf(readings));
    return {
      id,
      attempts: arrived.length > 0 ? arrived : sendings,
      isAcknowledged,
      isRetried: sendings.length > 1,
      fate: isLikeRefusal ? "absent" : fate,
      readings,
      isLikeRefusal,
    };
  });
}

/** The operations of each write, by its id. */
function sendingsOf(operations: readonly Operation[]): ReadonlyMap<string, readonly Operation[]> {
  const byId = new Map<string, Operation[]>();
  for (const operation of operations) {
    const { role, value } = operation;
    if (role === "readback" || value === null) continue;
    const sendings = byId.get(value) ?? [];
    byId.set(value, sendings);
    sendings.push(operation);
  }
  return byId;
}
