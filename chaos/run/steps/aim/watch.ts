/** The harness's side of one watch of a guest's flushes (node/native/flush-tap.ts). */
import { eventsAfter } from "../../../../harness/record/event-fold.ts";
import { type EventOf, isEvent } from "../../../../harness/record/events.ts";
import type { Micros, RunEvent } from "../../../../harness/record/types.ts";
import type { Rig } from "../../../../harness/rig/rig.ts";
import type { SeenFlush } from "./points.ts";

export interface Seen {
  readonly flushes: SeenFlush[];
  held?: EventOf<"flush-held">;
  /** The host has released the flush by itself. */
  hasExpired: boolean;
}

export interface Watch {
  readonly since: Micros;
  /** What the host has reported so far. */
  readonly seen: () => Seen;
}

/** Call it before the request, since events may overtake the reply. */
export function followFlushes(rig: Pick<Rig, "events" | "now">): Watch {
  let seen: Seen = { flushes: [], hasExpired: false };
  let last: RunEvent | undefined = rig.events().at(-1);
  return {
    since: rig.now(),
    seen() {
      for (const event of eventsAfter(rig.events(), last)) {
        // The events before it belong to the previous watch.
        if (isEvent(event, "flush-watch")) seen = { flushes: [], hasExpired: false };
        if (isEvent(event, "guest-flush")) seen.flushes.push(event);
        if (isEvent(event, "flush-held")) seen.held = event;
        if (isEvent(event, "flush-hold-expired")) seen.hasExpired = true;
        last = event;
      }
      return seen;
    },
  };
}
