/**
 * Upgrades the read-back of a request file in a history of schema 1. It had a key-value read for
 * each write, or one `list` for all. Release 0.12.0 added `answers` to their details, and 0.11.0 a
 * count for each read. Before that, only the values and the codes in their errors said anything.
 */
import type { StoredLine } from "../history-line.ts";
import { packReads } from "../packed-reads.ts";
import type { RecordedReadBack } from "../request-details.ts";
import { finderOf, type OldAnswer, type OldFinding, type OldRead } from "./request-findings.ts";
import { restatedRead } from "./request-reads.ts";
import { OLD_DETAILS } from "./request-schema.ts";

interface OldDetails {
  readonly reads?: readonly OldRead[];
  readonly answers?: Readonly<Record<string, Readonly<Record<string, OldAnswer>>>>;
  readonly exchanges?: RecordedReadBack["exchanges"];
  /** By the name of the read. Null: no answer. */
  readonly shown?: Readonly<Record<string, number | null>>;
  readonly partlyShown?: readonly string[];
  readonly failedBetween?: readonly [number, number];
}

type Invoke = Extract<StoredLine, { type: "invoke" }>;
type End = Extract<StoredLine, { type: "ok" | "fail" | "info" }>;

interface OldWrite {
  isAcknowledged: boolean;
  isRetried: boolean;
  hasArrived: boolean;
}

interface OldReadBack {
  readonly writes: Map<string, OldWrite>;
  /** By their key. */
  readonly ends: Map<string, End>;
  isListing: boolean;
}

const UNREADABLE = "UNREADABLE: ";
const DESTROYED = "DESTROYED: ";
/** Every release counted its ids up from between 1,000,000,000 and 1,400,000,000. */
const GENERATED_ID = /^1[0-4]\d{8}$/;
const STORED: OldAnswer = { status: 200, holds: [true], count: 1 };

const detailsOf = (end: End | undefined): OldDetails => (end?.details ?? {}) as OldDetails;
const errorOf = (end: End | undefined): string => (end && "error" in end ? end.error : "");

/** A request file's probe writes its id under that id, or appends it to the list `writes`. */
export function mayBeOfRequestFile(line: StoredLine): boolean {
  if (line.type !== "invoke" || line.role !== "probe" || line.workload !== undefined) return false;
  return line.f === "append"
    ? line.key.endsWith("writes")
    : line.f === "write" && line.key === line.value;
}

/** A user's own history may have such writes too, but neither these details nor these ids. */
function isOfRequestFile({ writes, ends }: OldReadBack): boolean {
  const details = [...ends.values()].map(detailsOf);
  if (details.some(({ reads, shown }) => (reads ?? shown) !== undefined)) return true;
  return ends.size > 0 && [...writes.keys()].every((id) => id === "" || GENERATED_ID.test(id));
}

/** One for each VM. */
function readBacksIn(lines: readonly StoredLine[]): readonly OldReadBack[] {
  const byVm = new Map<string | undefined, OldReadBack>();
  const invokes = new Map<number, Invoke>();
  for (const line of lines) {
    if (line.type === "invoke") {
      if (mayBeOfRequestFile(line) && !byVm.has(line.vm))
        byVm.set(line.vm, { writes: new Map(), ends: new Map(), isListing: line.f === "append" });
      if (byVm.has(line.vm)) invokes.set(line.op, line);
    }
    const invoke = "op" in line ? invokes.get(line.op) : undefined;
    const readBack = invoke && byVm.get(invoke.vm);
    if (invoke === undefined || readBack === undefined) continue;
    if (invoke.role !== "readback") noteWrite(readBack.writes, invoke, line.type);
    else if (line.type === "ok" || line.type === "fail" || line.type === "info")
      readBack.ends.set(invoke.key, line);
  }
  return [...byVm.values()].filter(isOfRequestFile);
}

function noteWrite(writes: OldReadBack["writes"], invoke: Invoke, type: StoredLine["type"]): void {
  const id = typeof invoke.value === "string" ? invoke.value : "";
  const write = writes.get(id) ?? { isAcknowledged: false, isRetried: false, hasArrived: false };
  writes.set(id, write);
  write.isRetried ||= invoke.isRetry === true;
  write.isAcknowledged ||= type === "ok";
  write.hasArrived ||= type === "ok" || type === "info";
}

function ofAnswers(read: OldRead, { writes, ends }: OldReadBack): Map<string, OldFinding> {
  const answers = new Map<string, OldAnswer>();
  for (const end of ends.values()) {
    for (const [id, own] of Object.entries(detailsOf(end).answers ?? {})) {
      const answer = own[read.name];
      if (answer !== undefined) answers.set(id, answer);
    }
  }
  const findingOf = finderOf(read, [...answers.values()]);
  // Most writes have equal answers. They share one finding, which is then restated once.
  const known = new Map<string, OldFinding>();
  const findings = new Map<string, OldFinding>();
  for (const [id, answer] of answers) {
    const { isAcknowledged = false, isRetried = false } = writes.get(id) ?? {};
    const key = JSON.stringify([answer, isAcknowledged, isRetried]);
    const finding = known.get(key) ?? findingOf(answer, isAcknowledged, isRetried);
    known.set(key, finding);
    findings.set(id, finding);
  }
  return findings;
}

/** How often the read has shown each write. Null: no answer. */
function countsIn(
  read: OldRead,
  readBack: OldReadBack,
): Map<string, readonly [number | null, End]> {
  const { writes, ends, isListing } = readBack;
  const list = isListing ? [...ends].find(([key]) => key.endsWith("writes"))?.[1] : undefined;
  const listed = new Map<unknown, number>();
  for (const id of list?.type === "ok" && Array.isArray(list.value) ? list.value : [])
    listed.set(id, (listed.get(id) ?? 0) + 1);
  const counts = [...writes].flatMap(([id, { hasArrived }]) => {
    const end = list ?? ends.get(id);
    if (end === undefined || (!hasArrived && !listed.has(id))) return [];
    const { shown } = detailsOf(end);
    const own =
      list === undefined ? Number("value" in end && end.value === id) : (listed.get(id) ?? 0);
    const count = shown === undefined ? (end.type === "ok" ? own : null) : shown[read.name];
    return count === undefined ? [] : [[id, [count, end]] as const];
  });
  return new Map(counts);
}

function ofCounts(read: OldRead, readBack: OldReadBack): Map<string, OldFinding> {
  const counts = countsIn(read, readBack);
  // A reply may repeat an id. The writes that were sent once show how often.
  const usual = [...counts].flatMap(([id, [count]]) => {
    const { isAcknowledged, isRetried } = readBack.writes.get(id) ?? {};
    return isAcknowledged && !isRetried && count ? count : [];
  });
  const least = usual.reduce((left, right) => Math.min(left, right), Number.POSITIVE_INFINITY);
  const most = usual.reduce((left, right) => Math.max(left, right), 0);
  const findingOf = (id: string, count: number | null, end: End): OldFinding => {
    const { isAcknowledged, isRetried } = readBack.writes.get(id) ?? {};
    const error = errorOf(end).replace(UNREADABLE, "").replace(DESTROYED, "");
    if (!count && isAcknowledged && errorOf(end).startsWith(DESTROYED))
      return { kind: "destroyed", error };
    if (count === null)
      return { kind: errorOf(end).startsWith(UNREADABLE) ? "doubted" : "error", error };
    if (count === 0)
      return { kind: detailsOf(end).partlyShown?.includes(read.name) ? "part" : "absent" };
    if (read.by === "listing") return { kind: "whole", copies: count };
    if (!isRetried || read.by === "reply" || most === 0) return { kind: "whole" };
    if (count <= most && count >= 2 * least)
      return { kind: "doubted", error: "a retried write may be stored twice" };
    return { kind: "whole", copies: Math.ceil(count / most) };
  };
  return new Map([...counts].map(([id, [count, end]]) => [id, findingOf(id, count, end)]));
}

/** The reads of two special keys held the client's conclusions about a new write. */
function withControls(
  read: OldRead,
  { ends }: OldReadBack,
  findings: readonly OldFinding[],
): OldRead {
  const failing = ends.get("failing read");
  const { failedBetween } = detailsOf(failing);
  const isDecided = !errorOf(failing).startsWith(UNREADABLE);
  const onCopy = isDecided ? { entries: 1 } : { error: "it was not tried on a fresh copy" };
  if (failing?.type === "fail" && findings.some(({ kind }) => kind === "error")) {
    const controls = { newWrite: { ...STORED, status: null }, onCopy };
    return { ...read, controls: { ...controls, ...(failedBetween && { failedBetween }) } };
  }
  if (ends.has("new write")) return { ...read, controls: { newWrite: { ...STORED, count: 0 } } };
  const hasDestroyed = findings.some(({ kind }) => kind === "destroyed");
  return hasDestroyed ? { ...read, controls: { newWrite: STORED } } : read;
}

function restated(readBack: OldReadBack): RecordedReadBack {
  const details = [...readBack.ends.values()].map(detailsOf);
  const only: OldRead = { name: "read", at: "the read", by: readBack.isListing ? "listing" : "id" };
  const reads = (details.find((it) => it.reads)?.reads ?? [only])
    .filter(({ isLeftOut }) => !isLeftOut)
    .map((read) => {
      if (read.proof !== undefined) return restatedRead(read, ofAnswers(read, readBack));
      const findings = ofCounts(read, readBack);
      return restatedRead(withControls(read, readBack, [...findings.values()]), findings);
    });
  const exchanges = details.find((it) => it.exchanges)?.exchanges ?? {};
  return { ...packReads(reads), refusals: [], retriedToEnd: [], readAt: null, exchanges };
}

/** Keeps every line. The first of each read-back gets all of it. */
export function withRestatedRequests(lines: readonly StoredLine[]): readonly StoredLine[] {
  const added = new Map<StoredLine, object>();
  for (const readBack of readBacksIn(lines)) {
    const ends = [...readBack.ends.values()];
    if (ends.some(({ details }) => Object.hasOwn(details ?? {}, "readBack"))) continue;
    for (const [index, end] of ends.entries())
      added.set(end, index === 0 ? { readBack: restated(readBack) } : {});
  }
  return lines.map((line) => {
    const more = added.get(line);
    if (more === undefined || !("op" in line)) return line;
    const { details: old, ...rest } = line;
    const kept = Object.entries(old ?? {}).filter(([name]) => !OLD_DETAILS.includes(name));
    const details = { ...Object.fromEntries(kept), ...more };
    return Object.keys(details).length === 0 ? rest : { ...rest, details };
  });
}
