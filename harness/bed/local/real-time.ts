/** The clock, events, waits and links of a bed that runs in real time. */
import { asRunEvent, type FieldsOf } from "../../record/events.ts";
import type { EventName, Micros, RunEvent } from "../../record/types.ts";
import type { CutKind, Direction, LinkDelay } from "../../rig/rig.ts";
import type { LinkTable } from "../proxy/link-table.ts";
import { type RunClock, startRunClock } from "./run-clock.ts";

/** Poll interval for conditions that change without an event. */
const POLL_MS = 5;

export abstract class RealTime {
  abstract readonly links: LinkTable;
  readonly clock: RunClock = startRunClock();
  readonly log: EventLog = createEventLog();
  /** The teardown, once it has begun. It resolves to what could not be removed. */
  protected ending: Promise<readonly string[]> | null = null;
  #broken: Error | null = null;

  /** Every wait and every fault throws this error from now on. */
  breakBy(error: unknown): void {
    if (this.ending !== null) return;
    this.#broken ??= error instanceof Error ? error : new Error(String(error));
    this.log.wake();
  }

  throwIfBroken(): void {
    if (this.#broken !== null) throw this.#broken;
  }

  now(): Micros {
    return this.clock.now();
  }

  async until(at: Micros): Promise<void> {
    for (let left = at - this.now(); left > 0; left = at - this.now()) {
      this.throwIfBroken();
      await this.log.next(Math.ceil(left / 1_000));
    }
  }

  async waitFor(condition: () => boolean, deadline: Micros): Promise<boolean> {
    for (;;) {
      this.throwIfBroken();
      if (condition()) return true;
      const left = deadline - this.now();
      if (left <= 0) return false;
      await this.log.next(Math.min(POLL_MS, Math.ceil(left / 1_000)));
    }
  }

  async cut(links: readonly string[], kind: CutKind, direction: Direction): Promise<Micros> {
    this.throwIfBroken();
    return this.links.cut(links, kind, direction);
  }

  mend(links: readonly string[]): Promise<void> {
    return this.links.mend(links);
  }

  stopped(link: string): number {
    return this.links.of(link).stopped;
  }

  async delay(links: readonly string[], by: LinkDelay, direction: Direction): Promise<Micros> {
    this.throwIfBroken();
    return this.links.delay(links, by, direction);
  }

  undelay(links: readonly string[]): Promise<void> {
    return this.links.undelay(links);
  }

  delayed(link: string): number {
    return this.links.of(link).delayed;
  }

  roundTrips(link: string, count: number): Promise<readonly number[]> {
    return this.links.roundTrips(link, count);
  }

  events(): readonly RunEvent[] {
    return this.log.events;
  }

  report<Name extends EventName>(what: Name, fields: FieldsOf<Name>): void {
    this.log.add(asRunEvent({ ...fields, at: this.now(), source: "harness", what }));
  }
}

/** The events of a run, and the waits that depend on them. */
interface EventLog {
  readonly events: readonly RunEvent[];
  add(event: RunEvent): void;
  /** Re-evaluates all waits after a change that is not an event. */
  wake(): void;
  /** Resolves at the next event or wake, at the latest after `withinMs`. */
  next(withinMs: number): Promise<void>;
}

function createEventLog(): EventLog {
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
