/** Derives state incrementally from the event log of a running system. */

import type { RunEvent } from "./types.ts";

export interface EventSource {
  events(): readonly RunEvent[];
}

/**
 * The events that follow `last`, or all if it is gone. A reader remembers an event instead of a
 * position, because a live cluster compacts its log.
 */
export function eventsAfter(
  events: readonly RunEvent[],
  last: RunEvent | undefined,
): readonly RunEvent[] {
  return events.slice(last === undefined ? 0 : events.lastIndexOf(last) + 1);
}

/**
 * Folds a source's event log. Each call reads only the events added since the last. It starts again
 * if compaction has removed the last event that it read.
 */
export function eventFold<State>(
  initial: () => State,
  step: (state: State, event: RunEvent) => State,
): (rig: EventSource) => State {
  const folds = new WeakMap<EventSource, { state: State; last: RunEvent | undefined }>();
  return (rig) => {
    const events = rig.events();
    const before = folds.get(rig);
    const fresh = eventsAfter(events, before?.last);
    const isContinued = before !== undefined && fresh.length < events.length;
    const state = fresh.reduce(step, isContinued ? before.state : initial());
    folds.set(rig, { state, last: events.at(-1) });
    return state;
  };
}
