import type { RunEvent } from "../../record/types.ts";

/** The events of a run, and the waits that depend on them. */
export interface EventLog {
  readonly events: readonly RunEvent[];
  add(event: RunEvent): void;
  /** Re-evaluates all waits after a change that is not an event. */
  wake(): void;
  /** Resolves at the next event or wake, at the latest after `withinMs`. */
  next(withinMs: number): Promise<void>;
}

export function createEventLog(): EventLog {
  const events: RunEvent[] = [];
  const waiting = new Set<() => void>();
  const wake = (): void => {
    for (const resume of waiting) resume();
  };
  return {
    events,
    add(event) {
      events.push(event);
      wake();
    },
    wake,
    next(withinMs) {
      return new Promise((resolve) => {
        const resume = (): void => {
          clearTimeout(timer);
          waiting.delete(resume);
          resolve();
        };
        const timer = setTimeout(resume, withinMs);
        waiting.add(resume);
      });
    },
  };
}
