/** Copies events to their file during a run, so that they are readable however the run ends. */
import type { RunEvent } from "./types.ts";
import type { LineWriter } from "./writer.ts";

/** Copy interval in milliseconds. */
const COPY_EVERY = 50;

/** Each method throws HarnessError RUN_FOLDER if its write or an earlier one failed. */
export function copyEvents(writer: LineWriter<RunEvent>) {
  const written: RunEvent[] = [];
  let source: () => readonly RunEvent[] = () => [];
  let taken = 0;
  const add = (event: RunEvent): void => {
    written.push(event);
    writer.write(event);
  };
  const copy = (): void => {
    for (const event of source().slice(taken)) {
      add(event);
      taken += 1;
    }
  };
  const timer = setInterval(() => {
    try {
      copy();
    } catch {
      // A timer has no caller to throw to. The writer keeps the error, and the next call throws it.
      clearInterval(timer);
    }
  }, COPY_EVERY).unref();
  return {
    /** Starts copying new events from this source, which must be append-only. */
    follow(events: typeof source): void {
      source = events;
    },
    /** Adds an event that is not in the source. */
    add(event: RunEvent): void {
      copy();
      add(event);
    },
    /** All events copied so far. */
    events(): readonly RunEvent[] {
      copy();
      return written;
    },
    /** Copies the remaining events. */
    close(): void {
      clearInterval(timer);
      copy();
    },
  };
}
