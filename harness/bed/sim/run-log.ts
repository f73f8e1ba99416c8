/** The events, history and host views of a simulated run. */

import { asRunEvent } from "../../record/events.ts";
import type { EventName, HistoryLine, RunEvent } from "../../record/types.ts";
import { createHostViews, type HostViews } from "../../systems/vm/host-views.ts";
import type { SimClock } from "./clock.ts";

export interface RunLog {
  readonly events: readonly RunEvent[];
  readonly history: readonly HistoryLine[];
  readonly views: HostViews;
  /** Rare branches of the core, by name: how often. */
  readonly marks: ReadonlyMap<string, number>;
  /** `fields` may name what it is once more. */
  report(source: string, what: EventName, fields: object): void;
  record(line: HistoryLine): void;
  mark(name: string): void;
}

export function createRunLog(
  clock: SimClock,
  hosts: readonly string[],
  vms?: readonly string[],
): RunLog {
  const events: RunEvent[] = [];
  const history: HistoryLine[] = [];
  const marks = new Map<string, number>();
  const views = createHostViews(hosts, vms);
  return {
    events,
    history,
    views,
    marks,
    report(source, what, fields) {
      // In V8, a literal that starts with a spread and adds fields gets a new hidden class each
      // time, which slows down every later read of the event.
      const head = { at: clock.now(), source, what };
      const event = asRunEvent(Object.assign({ what }, fields, head));
      events.push(event);
      views.take(event);
    },
    record: (line) => {
      history.push(line);
    },
    mark: (name) => {
      marks.set(name, (marks.get(name) ?? 0) + 1);
    },
  };
}
