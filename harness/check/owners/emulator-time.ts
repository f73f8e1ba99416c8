/**
 * Finds the time that requests spent waiting for an emulated VM, while its hosts had done their part.
 * A real server would have taken a fraction of it, so it must not decide a verdict.
 */
import { eventsNamed } from "../../record/events.ts";
import { type HistoryLine, type Micros, NOT_SENT, type RunEvent } from "../../record/types.ts";
import { faultsOf } from "../events.ts";
import { phaseStart } from "../operations.ts";
import { solePeriods, unbroken } from "../pair/sole-periods.ts";
import { type Gap, lengthOf } from "../recovery/gaps.ts";
import { outside } from "../recovery/pauses.ts";
import { guestSpansIn } from "./guest-time.ts";

export interface EmulatorTime {
  /** They end once the VM idles after its last success, since it then hangs and is not merely slow. */
  readonly spans: readonly Gap[];
  /** The operations that failed because the VM had fallen behind. */
  readonly failures: number;
}

interface Wait extends Gap {
  /** Absent for a success. */
  readonly error: string | undefined;
}

/** No delay breaks a connection. */
const BROKEN = /^(ECONN|EPIPE|RESET|CLOSED|NOT_CONNECTED)/;
/** An application that sheds load replies so at once, because of the requests that wait. */
const OVERLOADED = /\b(429|503)\b/;

/** @param roundTripUs between the hosts. Each reply waits so long for the standby on any server */
export function emulatorTimeIn(
  lines: readonly HistoryLine[],
  events: readonly RunEvent[],
  roundTripUs: Micros = 0,
): EmulatorTime {
  const waits = waitsIn(lines);
  const served = waits.filter(({ error }) => error === undefined);
  const load = eventsNamed(events, "guest-load").at(-1);
  const idleSince = load?.isBusy === true ? Number.POSITIVE_INFINITY : (load?.at ?? 0);
  const workedUntil = Math.max(served.at(-1)?.to ?? 0, idleSince);
  const failovers = failoversIn(events);
  const ofGuest = guestSpansIn(events, { hasApplication: true }).flatMap((span) =>
    outside(span, failovers),
  );
  const inGuest = (wait: Gap): readonly Gap[] =>
    ofGuest
      .map(({ from, to }) => ({
        from: Math.max(from, wait.from),
        to: Math.min(to, wait.to, workedUntil),
      }))
      .filter(({ from, to }) => to > from);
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
  return {
    spans: waits.flatMap(({ from, to }) => inGuest({ from, to: to - roundTripUs })),
    failures: new Set([...late, ...failed.filter(isAfterLate)]).size,
  };
}

/** From a fault until a host may go on alone. An active host holds its guest's replies meanwhile. */
function failoversIn(events: readonly RunEvent[]): readonly Gap[] {
  const faults = faultsOf(events);
  return unbroken(solePeriods(events)).flatMap(({ from: to }, index, periods) => {
    const pairedAt = periods[index - 1]?.until ?? 0;
    const fault = faults.findLast(({ at }) => at >= pairedAt && at <= to);
    return fault === undefined ? [] : { from: fault.at, to };
  });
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
