/**
 * How a node process reports what it does. `event` logs an event and sends it to the observers,
 * which attach through the control channel. `mark` counts a coverage point: a named rare branch,
 * such as a refused handshake.
 */

import { destination, type Logger, pino } from "pino";
import { compactEvents } from "../../../wire/compact-events.ts";
import type { ControlEvent } from "../../../wire/control.ts";
import { monotonicUs } from "./clock.ts";
import { codeOf, EndProcess } from "./end-process.ts";

/**
 * An observer that attaches late gets at least this many of the last events. Older ones are
 * compacted, which shows as gaps in `seq`.
 */
const RECENT_EVENTS = 2_000;

export type Fields = Readonly<Record<string, unknown>>;
/** Limit on distinct coverage points, since a name may include text that a peer sent. */
const MARKS_MAX = 1_000;
/** Bytes of log buffered while the disk is full. Further lines are dropped. */
const WAITING_LOG_MAX = 1_024 * 1_024;

/**
 * Events replayed per event loop turn. Replaying all at once would block the host for a second, and
 * its peer would declare it dead.
 */
const REPLAYED_AT_ONCE = 500;

type Listener = (event: ControlEvent) => void;

export type Reporter = Readonly<ReturnType<typeof createReporter>>;

/** @throws EndProcess badFile when the log file cannot be written */
export function createReporter(logFile: string) {
  const log = openLog(logFile);
  let events: ControlEvent[] = [];
  let compactAt = 2 * RECENT_EVENTS;
  /** The last `seq` delivered to each listener. A lagging listener catches up in later turns. */
  const listeners = new Map<Listener, number>();
  const marks = new Map<string, number>();
  let seq = 0;

  /** Stamped with the machine's monotonic clock, in this call. */
  function event(what: string, fields: Fields): void {
    seq += 1;
    const reported: ControlEvent = { kind: "event", seq, atUs: monotonicUs(), what, fields };
    // A switch keeps reporting `outputs` under load, so one that all observers get is not retained.
    const isSuperseded = what === "outputs" && listeners.size > 0;
    if (!isSuperseded || [...listeners.values()].some((deliveredSeq) => deliveredSeq !== seq - 1))
      events.push(reported);
    if (events.length > compactAt) {
      events = compactEvents(events, RECENT_EVENTS, (kept) => ({
        ...kept.fields,
        what: kept.what,
      }));
      compactAt = events.length + RECENT_EVENTS;
    }
    // Nor is it logged, or a live cluster's probe would rotate everything else out of the log.
    if (!isSuperseded) log.info({ seq, ...fields }, what);
    for (const [listener, deliveredSeq] of listeners) {
      if (deliveredSeq !== seq - 1) continue;
      listeners.set(listener, seq);
      listener(reported);
    }
  }

  function replayRetained(listener: Listener): void {
    const deliveredSeq = listeners.get(listener);
    if (deliveredSeq === undefined) return;
    const from = events.findLastIndex((kept) => kept.seq <= deliveredSeq) + 1;
    const due = events.slice(from, from + REPLAYED_AT_ONCE);
    listeners.set(listener, due[REPLAYED_AT_ONCE - 1]?.seq ?? seq);
    for (const kept of due) listener(kept);
    if (listeners.get(listener) !== seq) setImmediate(replayRetained, listener);
  }

  return {
    log,
    event,
    /** Counts a coverage point. The first hit also emits an event. */
    mark(name: string): void {
      const mark = marks.size < MARKS_MAX || marks.has(name) ? name : "other";
      const count = (marks.get(mark) ?? 0) + 1;
      marks.set(mark, count);
      if (count === 1) event("mark", { mark });
    },
    marks: (): Readonly<Record<string, number>> => Object.fromEntries(marks),
    /** Calls `listener` for the kept events, over several turns, then for each new one. */
    follow(listener: Listener): void {
      listeners.set(listener, 0);
      replayRetained(listener);
    },
    unfollow(listener: Listener): void {
      listeners.delete(listener);
    },
  };
}

/** Synchronous, since buffered lines would be lost when the process is killed. */
function openLog(file: string): Logger {
  try {
    const to = destination({ dest: file, sync: true, mode: 0o600, maxLength: WAITING_LOG_MAX });
    // A full disk must not stop the VM. Buffered lines are written with the next line that fits.
    to.on("error", () => undefined);
    return pino({ base: null, timestamp: () => `,"atUs":${monotonicUs()}` }, to);
  } catch (error: unknown) {
    throw new EndProcess("badFile", `log file ${file}: ${codeOf(error)}`, error);
  }
}
