/**
 * Finds the time that requests spent waiting for an emulated VM, while its hosts had done their part.
 * A real server would have taken a fraction of it, so it must not decide a verdict.
 */

import { eventsNamed } from "../../record/events.ts";
import { type HistoryLine, type Micros, NOT_SENT } from "../../record/types.ts";
import { phaseStart } from "../operations.ts";
import { type Gap, lengthOf } from "../recovery/gaps.ts";
import { outside } from "../recovery/pauses.ts";
import type { Stretch, TimedRecord } from "./record.ts";

interface Wait extends Gap {
  /** Absent for a success. */
  readonly error: string | undefined;
}

/** No delay breaks a connection. */
const BROKEN = /^(ECONN|EPIPE|RESET|CLOSED|NOT_CONNECTED)/;
/** An application that sheds load replies so at once, because of the requests that wait. */
const OVERLOADED = /\b(429|503)\b/;

type SpansOf = (cause: "guest" | "failover") => readonly Gap[];

/** The pieces of a wait that the VM has to answer for. They end once it idles after its last success. */
function inGuestOf(
  { events }: TimedRecord,
  of: SpansOf,
  waits: readonly Wait[],
): (wait: Gap) => readonly Gap[] {
  const load = eventsNamed(events, "guest-load").at(-1);
  const idleSince = load?.isBusy === true ? Number.POSITIVE_INFINITY : (load?.at ?? 0);
  const workedUntil = Math.max(
    waits.findLast(({ error }) => error === undefined)?.to ?? 0,
    idleSince,
  );
  const ofGuest = of("guest").flatMap((span) => outside(span, of("failover")));
  return (wait) =>
    ofGuest
      .map(({ from, to }) => ({
        from: Math.max(from, wait.from),
        to: Math.min(to, wait.to, workedUntil),
      }))
      .filter(({ from, to }) => to > from);
}

export function emulatorTimeIn(record: TimedRecord, of: SpansOf): readonly Stretch[] {
  if (!record.setup.isEmulated) return [];
  const waits = waitsIn(record.lines);
  const inGuest = inGuestOf(record, of, waits);
  // Each reply waits so long for the standby on any server.
  const roundTripUs = 2_000 * record.plan.topology.linkDelayMs;
  return waits.flatMap(({ from, to }) => inGuest({ from, to: to - roundTripUs }));
}

/** The wait of each operation that failed because the VM had fallen behind. */
export function backlogFailuresIn(record: TimedRecord, of: SpansOf): readonly Stretch[] {
  if (!record.setup.isEmulated) return [];
  const { lines } = record;
  const waits = waitsIn(lines);
  const served = waits.filter(({ error }) => error === undefined);
  const inGuest = inGuestOf(record, of, waits);
  const calm = { from: phaseStart(lines, "calm") ?? 0, to: phaseStart(lines, "fault") ?? 0 };
  const usualUs = served
    .filter(({ from, to }) => from >= calm.from && to <= calm.to)
    .reduce((longest, wait) => Math.max(longest, lengthOf(wait)), 0);
  const prompt = served.filter((wait) => lengthOf(wait) <= usualUs);
  // The VM had kept it for longer than any of the baseline, and served no later one promptly.
  const isBehindWith = (wait: Gap, at: Micros): boolean =>
    inGuest(wait).some(({ from, to }) => from + usualUs < at && at <= to) &&
    !prompt.some(({ from, to }) => from > wait.from && to <= at);
  const failed = waits.filter(({ error }) => error !== undefined && !BROKEN.test(error));
  const late = failed.filter((failure) =>
    (OVERLOADED.test(failure.error ?? "") ? waits : [failure]).some((wait) =>
      isBehindWith(wait, failure.to),
    ),
  );
  // The probe holds requests back after a timeout, so those share its cause.
  const isAfterLate = (wait: Wait): boolean =>
    wait.error === NOT_SENT && late.some(({ to }) => to <= wait.to);
  return [...new Set([...late, ...failed.filter(isAfterLate)])];
}

/** In the order of their ends. */
function waitsIn(lines: readonly HistoryLine[]): readonly Wait[] {
  const sentAt = new Map<number, Micros>();
  const waits: Wait[] = [];
  for (const line of lines) {
    if (!("op" in line)) continue;
    const error = "error" in line ? line.error : undefined;
    if (line.type === "invoke") sentAt.set(line.op, line.at);
    else waits.push({ from: sentAt.get(line.op) ?? line.at, to: line.at, error });
  }
  return waits;
}
