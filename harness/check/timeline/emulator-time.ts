/**
 * Finds the time that requests spent waiting for an emulated VM that was busy, while its hosts had
 * done their part. A real server would have taken a fraction of it, so it must not decide a verdict.
 * A wait in an idle or a frozen VM is the application's.
 */

import { eventsNamed } from "../../record/events.ts";
import { type HistoryLine, type Micros, NOT_SENT } from "../../record/types.ts";
import { sentAtOf } from "../clients/held-slots.ts";
import { bySpan, type Gap, joined, lengthOf } from "../recovery/gaps.ts";
import { outside } from "../recovery/pauses.ts";
import { phaseStart } from "../shared/operations.ts";
import type { Stretch, TimedRecord } from "./record.ts";

interface Wait extends Gap {
  /** Absent for a success. */
  readonly error: string | undefined;
  readonly role: string | undefined;
}

/** No delay breaks a connection. */
const BROKEN = /^(ECONN|EPIPE|RESET|CLOSED|NOT_CONNECTED)/;
/** An application that sheds load replies so at once, because of the requests that wait. */
const OVERLOADED = /\b(429|503)\b/;

/**
 * A VM reports its load every 2 s of its own clock, which stops during checkpoints. A report expires
 * after three periods, so a longer silence does not count as work.
 */
const REPORT_LIFE_US = 6_000_000;

/** The fewest that show that service is steady (harness/workload/probe/steadiness.ts). */
const LAST_WRITES = 5;

type SpansOf = (cause: "guest" | "failover" | "emulation") => readonly Stretch[];

/** The period before each report, with the share of it in which the processor was busy. */
function loadIn(
  { events }: TimedRecord,
  waits: readonly Wait[],
): readonly Required<Omit<Stretch, "detail">>[] {
  const reports = eventsNamed(events, "guest-load");
  const servedAt = waits.findLast(({ error }) => error === undefined)?.to ?? 0;
  return reports.map(({ at, busyShare = 0, untilUs = at }, index) => {
    const from = Math.max(reports[index - 1]?.at ?? 0, at - REPORT_LIFE_US);
    return { from, to: untilUs ?? servedAt, share: busyShare };
  });
}

/** The times in which the hosts had done their part. */
function guestTimeOf(of: SpansOf): readonly Gap[] {
  return of("guest").flatMap((span) => outside(span, of("failover")));
}

function within<Piece extends Gap>(pieces: readonly Piece[], period: Gap): Piece[] {
  return pieces
    .map((it) => ({ ...it, from: Math.max(it.from, period.from), to: Math.min(it.to, period.to) }))
    .filter(({ from, to }) => to > from);
}

function totalOf(pieces: readonly Stretch[]): Micros {
  return pieces.reduce((sum, piece) => sum + (piece.share ?? 1) * lengthOf(piece), 0);
}

/**
 * Of the waits in each reported period, the emulator owns as much as the VM was busy for. If that is
 * under half of them, the VM idled while requests waited, and its load was only background work.
 */
export function emulatorTimeIn(record: TimedRecord, of: SpansOf): readonly Stretch[] {
  const waits = waitsIn(record.lines);
  // Each reply waits so long for the standby on any server.
  const roundTripUs = 2_000 * record.plan.topology.linkDelayMs;
  const waited = joined(waits.map(({ from, to }) => ({ from, to: to - roundTripUs })));
  const waitedIn = bySpan(waited);
  const guestTime = guestTimeOf(of);
  return loadIn(record, waits).flatMap((period) => {
    const running = within(guestTime, period);
    const pieces = running.flatMap((piece) => within(waitedIn(piece.from, piece.to), piece));
    const share = Math.min(1, (period.share * totalOf(running)) / totalOf(pieces));
    return share >= 0.5 ? pieces.map((piece) => ({ ...piece, share })) : [];
  });
}

/** The wait of each operation that failed because the VM had fallen behind. */
export function backlogFailuresIn(record: TimedRecord, of: SpansOf): readonly Stretch[] {
  const { lines } = record;
  const waits = waitsIn(lines);
  const served = waits.filter(({ error }) => error === undefined);
  const guestTime = guestTimeOf(of);
  const calm = { from: phaseStart(lines, "calm") ?? 0, to: phaseStart(lines, "fault") ?? 0 };
  const usualUs = served
    .filter(({ from, to }) => from >= calm.from && to <= calm.to)
    .reduce((longest, wait) => Math.max(longest, lengthOf(wait)), 0);
  const prompt = served.filter((wait) => lengthOf(wait) <= usualUs);
  // The VM had kept it for longer than any of the baseline, was busy for most of that time, and
  // served no later one promptly.
  const isBehindWith = (wait: Gap, at: Micros): boolean => {
    if (wait.to < at || wait.from + usualUs >= at) return false;
    const soFar = { from: wait.from, to: at };
    const kept = within(guestTime, soFar);
    return (
      kept.some(({ from, to }) => from + usualUs < at && at <= to) &&
      2 * totalOf(within(of("emulation"), soFar)) >= totalOf(kept) &&
      !prompt.some(({ from, to }) => from > wait.from && to <= at)
    );
  };
  const failed = waits.filter(({ error }) => error !== undefined && !BROKEN.test(error));
  const late = failed.filter((failure) =>
    (OVERLOADED.test(failure.error ?? "") ? waits : [failure]).some((wait) =>
      isBehindWith(wait, failure.to),
    ),
  );
  // The probe holds requests back after a timeout, so those share its cause. So do the timeouts of a
  // read-back, whose waits the history does not have.
  const isAfterLate = ({ error, role, to: at }: Wait): boolean =>
    (error === NOT_SENT || (role === "readback" && error === "TIMEOUT")) &&
    late.some(({ to }) => to <= at);
  return [...new Set([...late, ...failed.filter(isAfterLate)])];
}

/**
 * The end of a run in which the application answered every write, but too slowly for the timetable,
 * in a VM that was busy for most of that time. The probe then skips slots, and cannot tell what more
 * open writes would have got. The detail is a rate that leaves the application room.
 */
export function overrunIn(
  { operations = [], watchedTo }: TimedRecord,
  of: SpansOf,
): readonly Stretch[] {
  const last = operations
    .filter(({ role, invokedAt }) => role === "probe" && invokedAt <= (watchedTo ?? 0))
    .slice(-LAST_WRITES);
  const ends = last.flatMap(({ end, details }) =>
    end.kind === "ok" && details?.heldUs !== undefined ? end.at : [],
  );
  if (last[0] === undefined || ends.length < LAST_WRITES) return [];
  const period = { from: sentAtOf(last[0]), to: Math.max(...ends) };
  if (2 * totalOf(within(of("emulation"), period)) < lengthOf(period)) return [];
  const halfRate = (1_000_000 * LAST_WRITES) / lengthOf(period) / 2;
  const rate = halfRate < 1 ? Math.max(1, Math.floor(10 * halfRate)) / 10 : Math.floor(halfRate);
  return [{ ...period, detail: String(rate) }];
}

/**
 * Divides a downtime, given the period from its fault to its end. The pair's part is the time in which no VM could have
 * served. A wait that began later has queued behind that outage, so it includes that part too.
 */
export function sharesOfDowntime(
  of: SpansOf,
  period: Gap,
  downtimeUs: Micros,
): { readonly pairMs: number; readonly emulatorMs: number } {
  const pairUs = Math.min(downtimeUs, lengthOf(period) - totalOf(within(guestTimeOf(of), period)));
  const emulatorUs = Math.min(downtimeUs - pairUs, totalOf(within(of("emulation"), period)));
  return { pairMs: pairUs / 1_000, emulatorMs: Math.round(emulatorUs) / 1_000 };
}

/** In the order of their ends. */
function waitsIn(lines: readonly HistoryLine[]): readonly Wait[] {
  const sent = new Map<number, { readonly at: Micros; readonly role: string }>();
  const waits: Wait[] = [];
  for (const line of lines) {
    if (!("op" in line)) continue;
    const error = "error" in line ? line.error : undefined;
    const { at: invokedAt = line.at, role } = sent.get(line.op) ?? {};
    // A write that was held back has not waited for the VM, and its error may be a prompt one.
    const from = sentAtOf({ ...line, invokedAt });
    if (line.type === "invoke") sent.set(line.op, line);
    else waits.push({ from, to: line.at, error, role });
  }
  return waits;
}
