/**
 * Finds the time that requests spent waiting for an emulated VM, while its hosts had done their part.
 * A real server would have taken a fraction of it, so it must not decide a verdict.
 */
import { type HistoryLine, type Micros, NOT_SENT, type RunEvent } from "../../record/types.ts";
import { phaseStart } from "../operations.ts";
import { type Gap, lengthOf } from "../recovery/gaps.ts";
import { guestSpansIn } from "./guest-time.ts";

export interface EmulatorTime {
  /** They end at the last success, since a guest that never replies again is not merely slow. */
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

export function emulatorTimeIn(
  lines: readonly HistoryLine[],
  events: readonly RunEvent[],
): EmulatorTime {
  const waits = waitsIn(lines);
  const served = waits.filter(({ error }) => error === undefined);
  const lastSuccessAt = served.at(-1)?.to ?? 0;
  const ofGuest = guestSpansIn(events, { hasApplication: true });
  const inGuest = (wait: Gap): readonly Gap[] =>
    ofGuest
      .map(({ from, to }) => ({
        from: Math.max(from, wait.from),
        to: Math.min(to, wait.to, lastSuccessAt),
      }))
      .filter(({ from, to }) => to > from);
  const calm = { from: phaseStart(lines, "calm") ?? 0, to: phaseStart(lines, "fault") ?? 0 };
  const usualUs = served
    .filter(({ from, to }) => from >= calm.from && to <= calm.to)
    .reduce((longest, wait) => Math.max(longest, lengthOf(wait)), 0);
  // A request that the VM has kept for longer than any of the baseline shows that it was behind.
  const slow = waits.filter((wait) => inGuest(wait).some((span) => lengthOf(span) > usualUs));
  const behind = slow.flatMap(inGuest);
  const failed = waits.filter(({ error }) => error !== undefined && !BROKEN.test(error));
  const late = failed.filter(({ to: at }) => behind.some(({ from, to }) => from <= at && at <= to));
  // The probe holds requests back after a timeout, so those share its cause.
  const isAfterLate = (wait: Wait): boolean =>
    wait.error === NOT_SENT && late.some(({ to }) => to <= wait.to);
  return {
    spans: waits.flatMap(inGuest),
    failures: new Set([...late, ...failed.filter(isAfterLate)]).size,
  };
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
