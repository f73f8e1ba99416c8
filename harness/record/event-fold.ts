/** Derives state incrementally from the event log of a running system. */

import type { RunEvent } from "./types.ts";

export interface EventSource {
  events(): readonly RunEvent[];
}

/** Folds a source's growing event log. Each call reads only the events added since the last. */
export function eventFold<State>(
  initial: () => State,
  step: (state: State, event: RunEvent) => State,
): (rig: EventSource) => State {
  const folds = new WeakMap<EventSource, { state: State; read: number }>();
  return (rig) => {
    const events = rig.events();
    const before = folds.get(rig) ?? { state: initial(), read: 0 };
    const state = events.slice(before.read).reduce(step, before.state);
    folds.set(rig, { state, read: events.length });
    return state;
  };
}
