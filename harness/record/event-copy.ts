/** Copies events to their file while a bed runs, so that they are readable however the run ends. */
import type { RunEvent } from "./types.ts";
import type { LineWriter } from "./writer.ts";

/** Copy interval in milliseconds. */
const COPY_EVERY = 50;

export interface EventCopy {
  /** Starts copying new events from this source, which must be append-only. */
  follow(events: () => readonly RunEvent[]): void;
  /** Adds an event that is not in the source. */
  add(event: RunEvent): void;
  /**
   * All events copied so far.
   * @throws HarnessError RUN_FOLDER if this or an earlier write failed, as do the other methods
   */
  events(): readonly RunEvent[];
  /** Copies the remaining events. */
  close(): void;
}

export function copyEvents(writer: LineWriter<RunEvent>): EventCopy {
  const written: RunEvent[] = [];
  let source: () => readonly RunEvent[] = () => [];
  let taken = 0;
  const add = (event: RunEvent): void => {
    written.push(event);
    writer.write(event);
  };
  const copy = (): void => {
    const events = source();
    for (; taken < events.length; taken += 1) {
      const event = events[taken];
      if (event !== undefined) add(event);
    }
  };
  const timer = setInterval(() => {
    try {
      copy();
    } catch {
      // A timer has no caller to throw to. The writer keeps the error, and the next call throws it.
      clearInterval(timer);
    }
  }, COPY_EVERY);
  timer.unref();
  return {
    follow(events) {
      source = events;
    },
    add(event) {
      copy();
      add(event);
    },
    events() {
      copy();
      return written;
    },
    close() {
      clearInterval(timer);
      copy();
    },
  };
}
