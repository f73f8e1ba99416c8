/**
 * The table of a request file's writes: each write with its retries, and with what the final reads
 * showed of it. Every check of those writes filters this table.
 */
import { unpackReads } from "../../record/packed-reads.ts";
import type {
  OwnWrite,
  ReadDescription,
  RecordedReadBack,
  WriteProgress,
} from "../../record/request-details.ts";
import type { Micros } from "../../record/types.ts";
import type { Comparison, Fate } from "../requests/comparison.ts";
import { withOverwrites } from "../requests/overwrites.ts";
import { FinalRead, fateAt, fateOf, isUnanswered, type Reading } from "../requests/readings.ts";
import { tablesOf } from "../requests/tables.ts";
import { failureTimesOf } from "../shared/failure-times.ts";
import type { Operation } from "../shared/operations.ts";
import { groupBy } from "../shared/stats.ts";
import { findingsOf } from "../totals/findings.ts";
import { evidenceOf } from "./evidence.ts";

export interface TracedWrite {
  readonly id: string;
  /** Those that may have reached the application, in order. Never empty. */
  readonly attempts: readonly Operation[];
  readonly progress: WriteProgress;
  /** All of its requests were. */
  readonly isAcknowledged: boolean;
  /** It was sent again, even if no retry arrived. */
  readonly isRetried: boolean;
  readonly fate: Fate;
  /** One for each read that was asked, and for each table of a `COUNT`. */
  readonly readings: readonly Reading[];
}

export interface WriteTable
  extends Pick<RecordedReadBack, "retriedToEnd" | "readAt" | "exchanges" | "totals" | "write"> {
  readonly reads: readonly ReadDescription[];
  /** One for each of those, or for each table of a `COUNT`. */
  readonly comparisons: readonly Comparison[];
  /** Those of the load, and then those of `ownWrites` that are damaged. */
  readonly writes: readonly TracedWrite[];
  readonly ownWrites: readonly TracedWrite[];
  /** The operation of the read-back. */
  readonly operation: Operation;
  /** When the writes that did not succeed ended. */
  readonly failures: readonly Micros[];
}

const DAMAGED: readonly Fate[] = ["lost", "half-done", "doubled"];

const joined = new WeakMap<readonly Operation[], WriteTable>();

/** Undefined for any other workload, and for a run that ended before its read-back. */
export function tableOf(operations: readonly Operation[]): WriteTable | undefined {
  const known = joined.get(operations);
  if (known !== undefined) return known;
  // Clients at two sites each read their own writes back.
  const readBacks = operations.flatMap(({ details }) => details?.readBack ?? []);
  const operation = operations.find(({ details }) => details?.readBack !== undefined);
  const [first] = readBacks;
  if (operation === undefined || first === undefined) return undefined;
  const files = readBacks.map((readBack) => withOverwrites(unpackReads(readBack), operations));
  const finals = files.flatMap((reads) =>
    reads.flatMap((read) => tablesOf(read, reads)).map((read) => new FinalRead(read)),
  );
  const { totals, write, readAt } = first;
  const trace = (sendings: readonly Operation[]): readonly TracedWrite[] =>
    traced(sendings, finals, write.length);
  const ofLoad = operations.filter(({ role, value }) => role !== "readback" && value !== null);
  const load = [...groupBy(ofLoad, ({ value }) => `${value}`).values()].flatMap(trace);
  const ownWrites = readBacks
    .flatMap((readBack) => readBack.ownWrites)
    .flatMap((own) => trace([asOperation(own, operation, write.length)]));
  const table = withTotals({
    reads: files.flat(),
    comparisons: finals.map(({ comparison }) => comparison),
    writes: [...load, ...ownWrites.filter(({ fate }) => DAMAGED.includes(fate))],
    ownWrites,
    ...(totals && { totals }),
    write,
    operation,
    failures: failureTimesOf(operations),
    retriedToEnd: readBacks.flatMap(({ retriedToEnd }) => retriedToEnd),
    readAt,
    exchanges: Object.fromEntries(readBacks.flatMap(({ exchanges }) => Object.entries(exchanges))),
  });
  joined.set(operations, table);
  return table;
}

/** The reads of a request file. Empty where `tableOf` has no table. */
export function readsOf(operations: readonly Operation[]): readonly ReadDescription[] {
  return tableOf(operations)?.reads ?? [];
}

/** The totals decide the writes whose ids do not. */
function withTotals(table: WriteTable): WriteTable {
  const { totals, reads, comparisons, ownWrites, write } = table;
  const found =
    totals && findingsOf(totals, reads, evidenceOf([...table.writes, ...ownWrites], comparisons));
  const isCovered =
    found?.tables.some(({ isTouched }) => isTouched) || reads.some(({ by }) => by === "latest");
  const decided = (it: TracedWrite): TracedWrite => {
    if (it.fate !== "unread" || it.readings.some(isUnanswered)) return it;
    const stage = found?.settled.get(it.id);
    if (stage !== undefined) return { ...it, fate: fateAt(stage, write.length) };
    return isCovered || it.readings.length > 0 ? { ...it, fate: "covered" } : it;
  };
  return { ...table, writes: table.writes.map(decided) };
}

/** The history has no operation for it, so it borrows that of the read-back. */
function asOperation(
  { id, at, ...progress }: OwnWrite,
  readBack: Operation,
  requestCount: number,
): Operation {
  const isWhole = progress.acknowledged === requestCount;
  return {
    ...readBack,
    f: "write",
    key: id,
    value: id,
    role: "probe",
    invokedAt: at,
    end: isWhole ? { kind: "ok", at, value: null } : { kind: "info" },
    abandonedAt: at,
    details: { progress },
  };
}

/** Empty for a write that has not reached the application, and that no read was asked for. */
function traced(
  sendings: readonly Operation[],
  reads: readonly FinalRead[],
  requestCount: number,
): readonly TracedWrite[] {
  const id = sendings[0]?.value ?? "";
  const all = sendings.map(({ end, details }): WriteProgress => {
    const acknowledged = end.kind === "ok" ? requestCount : 0;
    return details?.progress ?? { acknowledged, sent: end.kind === "fail" ? 0 : requestCount };
  });
  const acknowledged = Math.max(...all.map((it) => it.acknowledged));
  const progress = { acknowledged, sent: Math.max(1, ...all.map(({ sent }) => sent)) };
  const arrived = sendings.filter(({ end }) => end.kind !== "fail");
  const readings = reads.flatMap((read) => read.readingOf(id, progress));
  if (arrived.length === 0 && readings.length === 0) return [];
  const attempts = arrived.length > 0 ? arrived : sendings;
  const fate = fateOf(readings, progress, requestCount);
  const isAcknowledged = acknowledged === requestCount;
  return [
    { id, attempts, progress, isAcknowledged, isRetried: sendings.length > 1, fate, readings },
  ];
}
