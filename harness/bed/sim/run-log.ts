/** Collects a simulated run's events, client history and coverage counts in memory. */

import { asRunEvent, type FieldsOf, type Note } from "../../record/events.ts";
import type { EventName, HistoryLine, RunEvent } from "../../record/types.ts";
import type { SimClock } from "./clock.ts";

export interface RunLog {
  readonly events: readonly RunEvent[];
  readonly history: readonly HistoryLine[];
  /** Hits for each coverage point (mark): a named, rare branch of the protocol code. */
  readonly marks: ReadonlyMap<string, number>;
  report<Name extends EventName>(source: string, what: Name, fields: FieldsOf<Name>): void;
  record(line: HistoryLine): void;
  mark(name: string): void;
  /** Calls `observer` with every later event. */
  observe(observer: (event: RunEvent) => void): void;
}

/** Logs what a node's core has emitted. */
export function logNote(log: RunLog, source: string, note: Note): void {
  log.report(source, note.what, note);
}

export function createRunLog(clock: SimClock): RunLog {
  const events: RunEvent[] = [];
  const history: HistoryLine[] = [];
  const marks = new Map<string, number>();
  const observers: ((event: RunEvent) => void)[] = [];
  return {
    events,
    history,
    marks,
    report(source, what, fields) {
      // In V8, a literal that starts with a spread and adds fields gets a new hidden class each
      // time, which slows down every later read of the event.
      const head = { at: clock.now(), source, what };
      const event = asRunEvent(Object.assign({ what }, fields, head));
      events.push(event);
      for (const observer of observers) observer(event);
    },
    record: (line) => {
      history.push(line);
    },
    observe: (observer) => {
      observers.push(observer);
    },
    mark: (name) => {
      marks.set(name, (marks.get(name) ?? 0) + 1);
    },
  };
}
