/**
 * The base class of the test beds that run in real time, on processes or containers. It provides
 * the run's clock, its event log, waits on conditions, and link faults.
 */
import { compactEvents } from "../../../node/wire/compact-events.ts";
import { asRunEvent, type FieldsOf } from "../../record/events.ts";
import type { EventName, Micros, RunEvent } from "../../record/types.ts";
import type { CutKind, Direction, LinkDelay } from "../../rig/rig.ts";
import type { LinkTable } from "../proxy/link-table.ts";

/** Poll interval for conditions that change without an event. */
const POLL_MS = 5;

/** The run clock: the machine's monotonic clock, counted from the start of the run. */
export interface RunClock {
  /** This clock's zero on the machine's clock. */
  readonly startUs: number;
  now(): Micros;
}

export abstract class RealTime {
  abstract readonly links: LinkTable;
  readonly clock: RunClock = {
    startUs: monotonicUs(),
    now: () => monotonicUs() - this.clock.startUs,
  };
  readonly log = new EventLog();
  /** The teardown, once it has begun. It resolves to what could not be removed. */
  protected ending: Promise<readonly string[]> | null = null;
  #broken: Error | null = null;

  /** Marks the run as broken: every wait and every fault throws this error from now on. */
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

  compactEvents(recent: number): void {
    this.log.events = compactEvents(this.log.events, recent, (event) => event);
  }

  report<Name extends EventName>(what: Name, fields: FieldsOf<Name>, at = this.now()): void {
    this.log.add(asRunEvent({ ...fields, at, source: "harness", what }));
  }
}

/** The events of a run, and the waits that depend on them. */
class EventLog {
  events: RunEvent[] = [];
  readonly #waiting = new Set<() => void>();

  add(event: RunEvent): void {
    this.events.push(event);
    this.wake();
  }

  /** Re-evaluates all waits after a change that is not an event. */
  wake(): void {
    for (const resume of this.#waiting) resume();
  }

  /** Resolves at the next event or wake, at the latest after `withinMs`. */
  next(withinMs: number): Promise<void> {
    return new Promise((resolve) => {
      const resume = (): void => {
        clearTimeout(timer);
        this.#waiting.delete(resume);
        resolve();
      };
      const timer = setTimeout(resume, withinMs);
      this.#waiting.add(resume);
    });
  }
}

/** The monotonic clock that all processes share, in microseconds. Exact for 285 years. */
export function monotonicUs(): number {
  return Number(process.hrtime.bigint() / 1_000n);
}
