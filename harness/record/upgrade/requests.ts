/**
 * Upgrades the read-back of a request file in a history of schema 1. It had a key-value read for
 * each write, or one `list` for all. Release 0.12.0 added `answers` to their details, and 0.11.0 a
 * count for each read. Before that, only the values and the codes in their errors said anything.
 */
import type { HistoryLine } from "../history-line.ts";
import { packReads } from "../packed-reads.ts";
import type { RecordedReadBack } from "../request-details.ts";
import { finderOf, type OldFinding } from "./request-findings.ts";
import { restatedRead } from "./request-reads.ts";
import type { OldAnswer, OldDetails, OldRead } from "./request-schema.ts";

/** A validated line, and the details of schema 1 that were taken from it. */
export interface HeldLine<Line = HistoryLine> {
  readonly line: Line;
  readonly old: OldDetails;
}

type Invoke = Extract<HistoryLine, { type: "invoke" }>;
type End = HeldLine<Extract<HistoryLine, { type: "ok" | "fail" | "info" }>>;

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

const errorOf = ({ line }: End): string => ("error" in line ? line.error : "");

/** A request file's probe writes its id under that id, or appends it to the list `writes`. */
export function mayBeOfRequestFile(line: HistoryLine): boolean {
  if (line.type !== "invoke" || line.role !== "probe" || line.workload !== undefined) return false;
  return line.f === "append"
    ? line.key.endsWith("writes")
    : line.f === "write" && line.key === line.value;
}

/** A user's own history may have such writes too, but neither these details nor these ids. */
function isOfRequestFile({ writes, ends }: OldReadBack): boolean {
  if ([...ends.values()].some(({ old }) => old.notes.reads ?? old.notes.shown)) return true;
  return ends.size > 0 && [...writes.keys()].every((id) => id === "" || GENERATED_ID.test(id));
}

/** One for each VM. */
function readBacksIn(lines: readonly HeldLine[]): readonly OldReadBack[] {
  const byVm = new Map<string | undefined, OldReadBack>();
  const invokes = new Map<number, Invoke>();
  for (const { line, old } of lines) {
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
      readBack.ends.set(invoke.key, { line, old });
  }
  return [...byVm.values()].filter(isOfRequestFile);
}

function noteWrite(writes: OldReadBack["writes"], invoke: Invoke, type: HistoryLine["type"]): void {
  const id = typeof invoke.value === "string" ? invoke.value : "";
  const write = writes.get(id) ?? { isAcknowledged: false, isRetried: false, hasArrived: false };
  writes.set(id, write);
  write.isRetried ||= invoke.isRetry === true;
  write.isAcknowledged ||= type === "ok";
  write.hasArrived ||= type === "ok" || type === "info";
}

function ofAnswers(read: OldRead, { writes, ends }: OldReadBack): Map<string, OldFinding> {
  const answers = new Map<string, OldAnswer>();
  for (const { old } of ends.values()) {
    for (const [id, own] of old.answers) {
      const answer = own[read.name];
      if (answer !== undefined) answers.set(id, answer);
    }
  }
  const distinct = [...new Set(answers.values())];
  const findingOf = finderOf(read, distinct);
  // Writes with one answer and one course share a finding, which is then restated once.
  const known = new Map(distinct.map((answer): [OldAnswer, OldFinding[]] => [answer, []]));
  const findings = new Map<string, OldFinding>();
  for (const [id, answer] of answers) {
    const { isAcknowledged = false, isRetried = false } = writes.get(id) ?? {};
    const byCourse = known.get(answer) ?? [];
    const course = 2 * Number(isAcknowledged) + Number(isRetried);
    byCourse[course] ??= findingOf(answer, isAcknowledged, isRetried);
    findings.set(id, byCourse[course]);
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
  for (const id of list?.line.type === "ok" && Array.isArray(list.line.value)
    ? list.line.value
    : [])
    listed.set(id, (listed.get(id) ?? 0) + 1);
  const counts = [...writes].flatMap(([id, { hasArrived }]) => {
    const end = list ?? ends.get(id);
    if (end === undefined || (!hasArrived && !listed.has(id))) return [];
    const { line } = end;
    const { shown } = end.old.notes;
    const own =
      list === undefined ? Number("value" in line && line.value === id) : (listed.get(id) ?? 0);
    const count = shown === undefined ? (line.type === "ok" ? own : null) : shown[read.name];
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
      return { kind: end.old.notes.partlyShown?.includes(read.name) ? "part" : "absent" };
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
  if (failing?.line.type === "fail" && findings.some(({ kind }) => kind === "error")) {
    const { failedBetween } = failing.old.notes;
    const isDecided = !errorOf(failing).startsWith(UNREADABLE);
    const onCopy = isDecided ? { entries: 1 } : { error: "it was not tried on a fresh copy" };
    const controls = { newWrite: { ...STORED, status: null }, onCopy };
    return { ...read, controls: { ...controls, ...(failedBetween && { failedBetween }) } };
  }
  if (ends.has("new write")) return { ...read, controls: { newWrite: { ...STORED, count: 0 } } };
  const hasDestroyed = findings.some(({ kind }) => kind === "destroyed");
  return hasDestroyed ? { ...read, controls: { newWrite: STORED } } : read;
}

function restated(readBack: OldReadBack): RecordedReadBack {
  const notes = [...readBack.ends.values()].map(({ old }) => old.notes);
  const only: OldRead = { name: "read", at: "the read", by: readBack.isListing ? "listing" : "id" };
  const found = (notes.find((it) => it.reads)?.reads ?? [only])
    .filter(({ isLeftOut }) => !isLeftOut)
    .map((stored) => {
      const findings = (stored.proof === undefined ? ofCounts : ofAnswers)(stored, readBack);
      const all = [...new Set(findings.values())];
      const read = stored.proof === undefined ? withControls(stored, readBack, all) : stored;
      return { findings, all, read: restatedRead(read, all, findings.size) };
    });
  // Only the distinct findings are packed, and each write then gets the answer of its own.
  const packed = packReads(found.map(({ read }) => read));
  const reads = packed.reads.map((read, place) => {
    const { findings = [], all = [] } = found[place] ?? {};
    const indexes = new Map(all.map((finding, index) => [finding, read.answers[index]]));
    const answers = Array.from(
      findings,
      ([id, finding]) => [id, indexes.get(finding) ?? 0] as const,
    );
    return { ...read, answers: Object.fromEntries(answers) };
  });
  const exchanges = notes.find((it) => it.exchanges)?.exchanges ?? {};
  return { ...packed, reads, refusals: [], retriedToEnd: [], readAt: null, exchanges };
}

/** Keeps every line. The first of each read-back gets all of it. */
export function withRestatedRequests(held: readonly HeldLine[]): readonly HistoryLine[] {
  const lines = held.map(({ line }) => line);
  for (const readBack of readBacksIn(held)) {
    const ends = [...readBack.ends.values()].map(({ line }) => line);
    const [first] = ends;
    if (first === undefined || ends.some(({ details }) => details?.readBack)) continue;
    const details = { ...first.details, readBack: restated(readBack) };
    lines[lines.indexOf(first)] = { ...first, details };
  }
  return lines;
}
