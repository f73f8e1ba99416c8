/**
 * Takes the harness's own pauses out of the downtime measurement. `audit()` holds the clients'
 * input while it compares the disks, so the probe shows nothing about the service in that time.
 * A write-back between two faults holds up the guest's own flushes. An aimed fault pauses the
 * probe, or only holds a flush.
 */
import { type Micros, NOT_SENT, type Recovery, type RunEvent } from "../../record/types.ts";
import { sentAtOf } from "../clients/held-slots.ts";
import type { Operation } from "../shared/operations.ts";
import { type Gap, lengthOf } from "./gaps.ts";

interface RecordedPause extends Gap {
  /** When the probe stopped sending, if it did. The pause begins once its writes have ended. */
  readonly stoppedAt?: Micros;
}

export interface Pause extends RecordedPause {
  /** The longest that an outage can have been which began or ended unseen in this pause. */
  readonly hidden: Gap | null;
}

export function pausesIn(events: readonly RunEvent[]): readonly RecordedPause[] {
  const isPause = (event: RunEvent): boolean =>
    event.what === "audit-pause" ||
    event.what === "aim-pause" ||
    (event.what === "written-back" && "fromAtUs" in event);
  return events.filter(isPause).map((event) => ({
    from: Number(event["fromAtUs"]),
    to: Number(event["toAtUs"] ?? event.at),
    ...("stoppedAtUs" in event && { stoppedAt: Number(event["stoppedAtUs"]) }),
  }));
}

/** The periods in which the probe sent nothing, in order. */
export function stopsIn(events: readonly RunEvent[]): readonly Gap[] {
  return pausesIn(events).flatMap(({ stoppedAt, to }) =>
    stoppedAt === undefined ? [] : { from: stoppedAt, to },
  );
}

/**
 * The pauses to take out for one probe. A pause in the middle of an outage is not among them,
 * because the service was down without it.
 * @param changes when faults were injected or healed
 * @param noiseUs a longer silence is an outage
 */
export function pausesOf(
  pauses: readonly RecordedPause[],
  sent: readonly Operation[],
  changes: readonly Micros[],
  noiseUs: Micros,
): readonly Pause[] {
  if (pauses.length === 0) return [];
  const served = sent
    .flatMap(({ invokedAt, end }) => (end.kind === "ok" ? { from: invokedAt, to: end.at } : []))
    .sort((left, right) => left.to - right.to);
  const hasChange = (from: Micros, to: Micros): boolean =>
    changes.some((at) => at >= from && at <= to);
  const isSilent = (gap: Gap): boolean => lengthOutside(gap, pauses) > noiseUs;
  return pauses.flatMap((pause) => {
    const last = served.findLast(({ to }) => to <= pause.from) ?? { from: 0, to: 0 };
    const nextAck = served.find(({ to }) => to >= pause.to)?.to ?? Infinity;
    const { stoppedAt = pause.from } = pause;
    const wasDown = isSilent({ from: last.to, to: stoppedAt }) || hasChange(last.from, pause.from);
    // A last write that hung may be a single one, or the start of an outage.
    const mayBeDown =
      isSilent({ from: last.to, to: pause.from }) &&
      sent.findLast(({ invokedAt }) => invokedAt <= stoppedAt)?.end.kind !== "ok";
    // A fault that follows the pause explains the silence after it.
    const nextChange = wasDown ? Infinity : (changes.find((at) => at >= pause.to) ?? Infinity);
    const staysDown = isSilent({ from: pause.to, to: Math.min(nextAck, nextChange) });
    if ((wasDown || mayBeDown) && staysDown) return [];
    if (wasDown || staysDown) return { ...pause, hidden: { from: last.to, to: nextAck } };
    const hidden = mayBeDown ? { from: last.to, to: Math.min(nextAck, nextChange) } : null;
    return { ...pause, hidden };
  });
}

/**
 * The reads for which the client held a write between two acknowledged ones. If every write has its
 * reads, they belong to the baseline, and an outage may show only as a slow read.
 */
export function readPausesOf(
  operations: readonly Operation[],
  givenUp: ReadonlyMap<number, Micros>,
  changes: readonly Micros[],
): readonly Pause[] {
  const acknowledged = operations.filter(({ role, end }) => role === "probe" && end.kind === "ok");
  if (new Set(acknowledged.map(({ details }) => Boolean(details?.readUs))).size < 2) return [];
  const endOf = ({ op, end }: Operation): Micros =>
    end.kind === "info" ? (givenUp.get(op) ?? Infinity) : end.at;
  const inTurn = operations.toSorted((left, right) => endOf(left) - endOf(right));
  return inTurn.flatMap((write, index) => {
    const before = inTurn[index - 1]?.end;
    if (before?.kind !== "ok" || write.end.kind !== "ok" || !write.details?.readUs) return [];
    const from = Math.max(before.at, sentAtOf(write));
    const to = from + write.details.readUs;
    return changes.some((at) => at >= before.at && at <= to) ? [] : { from, to, hidden: null };
  });
}

export function isFlushHold(event: RunEvent): boolean {
  return event.what === "aim-pause" && event.isHold === true;
}

/** The probe runs during a hold, so the gap stays whole and only loses the hold's own time. */
export function withoutHolds(gap: Gap, holds: readonly Gap[]): Gap {
  return holds.length === 0 ? gap : { from: gap.to - lengthOutside(gap, holds), to: gap.to };
}

/** The pieces of a gap that lie outside the pauses, which must be in order. */
export function outside(gap: Gap, pauses: readonly Gap[]): readonly Gap[] {
  if (pauses.length === 0) return [gap];
  const pieces: Gap[] = [];
  let { from } = gap;
  for (const pause of pauses) {
    if (!overlaps(pause, gap)) continue;
    if (pause.from > from) pieces.push({ from, to: pause.from });
    from = Math.max(from, Math.min(pause.to, gap.to));
  }
  return [...pieces, { from, to: gap.to }];
}

export function lengthOutside(gap: Gap, pauses: readonly Gap[]): Micros {
  return outside(gap, pauses).reduce((sum, piece) => sum + lengthOf(piece), 0);
}

/** Leaves out the writes that a pause held. One that an outage held first keeps that wait. */
export function withoutHeld(
  sent: readonly Operation[],
  givenUp: ReadonlyMap<number, Micros>,
  pauses: readonly Pause[],
): readonly Operation[] {
  return sent.flatMap((operation) => {
    const { op, invokedAt, end } = operation;
    if (end.kind === "fail" && end.error !== NOT_SENT) return operation;
    const to = end.kind === "info" ? (givenUp.get(op) ?? invokedAt) : end.at;
    const pause = pauses.find((each) => overlaps(each, { from: invokedAt, to }));
    if (pause === undefined) return operation;
    // A stop holds up no write that was already sent.
    if (pause.stoppedAt !== undefined && invokedAt <= pause.stoppedAt) return operation;
    if (pause.hidden === null || invokedAt >= pause.from || end.kind !== "ok") return [];
    return { ...operation, end: { ...end, at: pause.from } };
  });
}

/** Widens a downtime's uncertainty to the longest outage that a pause can have hidden. */
export function allowForPauses(entry: Recovery, during: Gap, pauses: readonly Pause[]): Recovery {
  const { measuredMs, resolutionMs } = entry;
  if (measuredMs === null || resolutionMs === null) return entry;
  const excesses = pauses.flatMap(({ hidden, ...pause }) =>
    hidden !== null && Number.isFinite(hidden.to) && overlaps(pause, during)
      ? lengthOf(hidden) / 1_000 - measuredMs
      : [],
  );
  return { ...entry, resolutionMs: Math.max(resolutionMs, ...excesses) };
}

function overlaps(left: Gap, right: Gap): boolean {
  return left.from < right.to && right.from < left.to;
}
