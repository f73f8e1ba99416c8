/**
 * Runs a batch of operations as fast as the system replies, over several connections. The final
 * reads and the deletion of old keys use it. A seat (loops.ts) is a place to connect to, together
 * with the recorder of its history.
 */
import type { Micros } from "../../record/types.ts";
import type { Clock, Pace, SystemSession } from "../../rig/connection.ts";
import type { Choice } from "../history/choice.ts";
import { createSlotPool, type Slot } from "../history/recorder.ts";
import type { Seat } from "./loops.ts";

export interface Batch {
  /** The next operation. Undefined: there are no more. */
  next(): Choice | undefined;
  /** Repeats an operation that does not end `ok`, as a new one, at any seat. */
  readonly isRetried: boolean;
  /** @param since when its first attempt began */
  served?(choice: Choice, since: Micros): void;
  /** Called when nothing is left to start and nothing is in flight. */
  done?(): void;
}

/** One connection, with its operations in flight. */
interface Lane {
  readonly session: SystemSession;
  readonly slots: Slot;
  inFlight: number;
}

interface Attempt {
  readonly choice: Choice;
  readonly since: Micros;
}

/** The operations of a list, in order. */
export function inOrder(choices: readonly Choice[]): Batch["next"] {
  const left = choices.values();
  return () => left.next().value;
}

export class Bulk {
  /** The error of the last attempt that did not end `ok`. */
  lastError: string | null = null;
  readonly #clock: Clock;
  readonly #pace: Pace;
  readonly #lanes: readonly Lane[];
  readonly #retries: Attempt[] = [];
  #batch: Batch | null = null;
  #isExhausted = false;
  #isAbandoned = false;

  /** @param pace `connections` is for each seat */
  constructor(clock: Clock, seats: readonly Seat[], pace: Pace) {
    this.#clock = clock;
    this.#pace = pace;
    const opened = (): void => this.#pump();
    this.#lanes = seats.flatMap(({ recorder, dial }) => {
      const slots = createSlotPool(recorder);
      return Array.from({ length: pace.connections }, (): Lane => {
        return { session: dial({ opened }), slots, inFlight: 0 };
      });
    });
  }

  /** One batch runs at a time. */
  start(batch: Batch): void {
    this.#batch = batch;
    this.#isExhausted = false;
    this.#isAbandoned = false;
    this.#pump();
  }

  get isDone(): boolean {
    return this.#batch === null;
  }

  /** Why a connection could not be opened, if its client knows. */
  get connectError(): string | undefined {
    return this.#lanes.find(({ session }) => session.connectError)?.session.connectError;
  }

  /** Starts nothing more. The batch is done when the operations in flight have ended. */
  abandon(): void {
    this.#isAbandoned = true;
    this.#retries.length = 0;
    this.#pump();
  }

  /** Operations in flight end immediately as indeterminate. */
  close(): void {
    this.abandon();
    for (const { session } of this.#lanes) session.close();
  }

  #pump(): void {
    const batch = this.#batch;
    if (batch === null) return;
    for (const lane of this.#lanes) {
      while (!this.#isAbandoned && lane.inFlight < this.#pace.window && lane.session.isOpen()) {
        const attempt = this.#retries.pop() ?? this.#fresh(batch);
        if (attempt === undefined) break;
        this.#invoke(batch, lane, attempt);
      }
    }
    const hasMore = !this.#isAbandoned && (!this.#isExhausted || this.#retries.length > 0);
    if (hasMore || this.#lanes.some(({ inFlight }) => inFlight > 0)) return;
    this.#batch = null;
    batch.done?.();
  }

  #fresh(batch: Batch): Attempt | undefined {
    const choice = this.#isExhausted ? undefined : batch.next();
    this.#isExhausted = choice === undefined;
    return choice === undefined ? undefined : { choice, since: this.#clock.now() };
  }

  #invoke(batch: Batch, lane: Lane, attempt: Attempt): void {
    lane.inFlight += 1;
    lane.slots.start(attempt.choice, lane.session, (ending) => {
      lane.inFlight -= 1;
      if (ending.kind === "ok") batch.served?.(attempt.choice, attempt.since);
      else this.lastError = ending.error;
      if (ending.kind === "ok" || !batch.isRetried || this.#isAbandoned) {
        this.#pump();
        return;
      }
      this.#retries.push(attempt);
      this.#clock.after(this.#pace.retryMs * 1_000, () => this.#pump());
    });
  }
}
