/**
 * Sends requests and records their latencies. A request is a chain of operations. In a closed loop
 * each client has one request in flight. In an open loop requests arrive as a Poisson process,
 * whether or not earlier ones have ended.
 */

import { ABORTED, type Micros } from "../../../../harness/record/types.ts";
import type { Ending, SystemSession } from "../../../../harness/rig/connection.ts";
import type { Rig } from "../../../../harness/rig/rig.ts";
import type { Choice } from "../../../../harness/workload/history/choice.ts";
import { createSlotPool, type Slot } from "../../../../harness/workload/history/recorder.ts";
import type { Seat } from "../../../../harness/workload/pacing/loops.ts";
import { forkRandom } from "../../../../harness/workload/random/forked-random.ts";
import { FAILED_REQUEST_MS } from "../../../../reports/limits/sweep.ts";
import { BacklogWatch } from "./backlog.ts";
import { Backlogged, untilDone } from "./clients.ts";

/** The operations of one request. Each starts when the one before has ended. */
export interface Chain {
  readonly choices: readonly Choice[];
  /** Told how the request ended. If given, a failed operation fails the request without a retry. */
  ended?(ending: Ending): void;
}

export interface TimedOptions {
  /** How the client connects, and where it records its operations. */
  readonly seat: Seat;
  next(): Chain;
  /** Requests a second, arriving at random. Undefined: one at a time. */
  readonly rate: number | undefined;
  /** The clients of a closed loop. Default 1. */
  readonly clients?: number;
  readonly seed: number;
  /** The client waits this long after each operation. That is no part of the latency. */
  readonly idleMs?: number | undefined;
  /** How long a client of a closed loop works by itself before its next request. */
  readonly thinkMs?: (() => number) | undefined;
  /** Asked before each request of a closed loop, which waits for the promise. */
  readonly pause?: (() => Promise<void> | null) | undefined;
  /** The same, for the source of the requests. It comes first. */
  prepare?(): Promise<void> | null;
  /** Asked after each request. Once it is true, `runTo` returns early. */
  readonly isOver?: () => boolean;
}

/** One connection, and the number of requests in flight on it. */
interface Lane {
  readonly session: SystemSession;
  inFlight: number;
}

const CONNECTIONS = 32;
/** The longest wait for the backlog of a saturated server. */
const DRAIN_US = 10_000_000;
const RETRY_US = 1_000;
/** The number of distinct random values behind the gaps between arrivals. */
const DRAWS = 2 ** 30;

export class TimedRequests {
  /** Milliseconds, in the order in which the requests were due. */
  readonly latencies: number[] = [];
  /** The latencies up to this count are all known. */
  endedInOrder = 0;
  failed = 0;
  lastError = "";
  /** A wait for the requests returns somewhat later than this. */
  lastEndedAt: Micros = 0;
  readonly #rig: Rig;
  readonly #options: TimedOptions;
  readonly #lanes: readonly Lane[];
  readonly #slots: Slot;
  readonly #gapUs: () => number;
  #started = 0;
  #ended = 0;
  #operationsStarted = 0;
  #operationsServed = 0;
  #isArriving = false;
  #isOver = false;
  #replies = 0;
  /** Counts the starts of the open loop, so that a timer of an earlier one does not go on. */
  #openings = 0;
  #isClosed = false;
  #backlog: BacklogWatch | null = null;
  /** The requests served a second, once the open loop has fallen behind. */
  #reached: number | null = null;

  constructor(rig: Rig, options: TimedOptions) {
    const { seat, rate, seed, clients = 1 } = options;
    const random = forkRandom(seed, "arrivals");
    this.#rig = rig;
    this.#options = options;
    this.#slots = createSlotPool(seat.recorder);
    this.#gapUs = () => (-1e6 * Math.log((1 + random.below(DRAWS)) / DRAWS)) / (rate ?? 1);
    this.#lanes = Array.from(
      { length: rate === undefined ? Math.min(clients, CONNECTIONS) : CONNECTIONS },
      () => ({
        session: seat.dial({}),
        inFlight: 0,
      }),
    );
  }

  /** Requests that are only partly done count by their share. */
  get requestsServed(): number {
    return (this.#started * this.#operationsServed) / Math.max(1, this.#operationsStarted);
  }

  /**
   * Starts to make requests. An open loop goes on until `finish` or `close`, since a pause would
   * let its queue drain. A closed loop stops at `count`.
   */
  async start(count = Infinity): Promise<void> {
    if (this.#isArriving) return;
    const isOpen = (): boolean => this.#lanes.every(({ session }) => session.isOpen());
    await untilDone(this.#rig, isOpen, () => 0);
    this.#isArriving = this.#options.rate !== undefined;
    this.#backlog ??= new BacklogWatch(this.#rig.now());
    if (this.#isArriving) this.#openLoop(this.#rig.now(), ++this.#openings);
    else for (let left = this.#options.clients ?? 1; left > 0; left -= 1) this.#closedLoop(count);
  }

  /**
   * Makes requests until the first `count` have ended, including those of earlier calls.
   * @throws Incomplete if the replies stop, or fall too far behind the open loop
   */
  async runTo(count: number): Promise<void> {
    await this.start(count);
    await this.#until(() => this.endedInOrder >= count || this.#isOver);
  }

  /** Ends an open loop, and waits for the requests in flight. */
  async finish(): Promise<void> {
    this.#isArriving = false;
    await this.#until(() => this.#ended === this.#started);
  }

  close(): void {
    this.#isClosed = true;
    for (const { session } of this.#lanes) session.close();
  }

  async #until(isDone: () => boolean): Promise<void> {
    const isBehind = (): boolean => this.#reached !== null;
    await untilDone(
      this.#rig,
      () => isDone() || isBehind(),
      // An open loop that waits for its next arrival has not stalled.
      () => (this.#started === this.#ended ? this.#rig.now() : this.#replies),
    );
    if (this.#reached === null) return;
    this.#isArriving = false;
    await this.#rig.waitFor(() => this.#ended === this.#started, this.#rig.now() + DRAIN_US);
    throw new Backlogged(this.#options.rate ?? 0, this.#reached);
  }

  #closedLoop(count: number): void {
    if (this.#started >= count || this.#isOver) return;
    const start = (): void => this.#start(this.#rig.now(), () => this.#closedLoop(count));
    const paused = this.#options.prepare?.() ?? this.#options.pause?.() ?? null;
    const thinkUs = Math.round(1_000 * (this.#options.thinkMs?.() ?? 0));
    if (paused !== null) void paused.then(start);
    else if (thinkUs > 0) this.#rig.clientClock.after(thinkUs, start);
    else start();
  }

  /** A request is timed from when it was due, so a late start counts against it. */
  #openLoop(from: Micros, opening: number): void {
    if (opening !== this.#openings) return;
    const clock = this.#rig.clientClock;
    let due = from;
    for (; due <= clock.now(); due += Math.round(this.#gapUs())) {
      if (!this.#isArriving || this.#isClosed) return;
      this.#start(due, () => undefined);
      this.#reached ??=
        this.#backlog?.check({
          at: clock.now(),
          started: this.#started,
          ended: this.#ended,
          served: this.requestsServed,
        }) ?? null;
    }
    clock.after(Math.max(0, due - clock.now()), () => this.#openLoop(due, opening));
  }

  #start(due: Micros, done: () => void): void {
    if (this.#isClosed) return;
    const index = this.#started++;
    const chain = this.#options.next();
    this.#operationsStarted += chain.choices.length;
    const lane = this.#lanes.reduce((best, next) => (next.inFlight < best.inFlight ? next : best));
    const end = (ms: number): void => {
      lane.inFlight -= 1;
      this.#ended += 1;
      this.lastEndedAt = this.#rig.now();
      this.latencies[index] = ms;
      while (this.latencies[this.endedInOrder] !== undefined) this.endedInOrder += 1;
      this.#isOver ||= this.#options.isOver?.() === true;
      done();
    };
    const later = (act: () => void): void => this.#rig.clientClock.after(RETRY_US, act);
    let idledUs = 0;
    const advance = (step: number): void => {
      const { idleMs = 0 } = this.#options;
      if (idleMs === 0) {
        perform(step);
        return;
      }
      const from = this.#rig.now();
      this.#rig.clientClock.after(Math.round(1_000 * idleMs), () => {
        idledUs += this.#rig.now() - from;
        perform(step);
      });
    };
    const replied = (step: number, ending: Ending): void => {
      if (this.#isClosed) return;
      chain.ended?.(ending);
      // An abort, such as a failed compare-and-set, is the application's answer.
      const isServed = ending.kind === "ok" || ending.error.startsWith(ABORTED);
      if (isServed || chain.ended !== undefined) this.#replies += 1;
      if (isServed) this.#operationsServed += 1;
      else this.lastError = ending.error;
      if (isServed) advance(step + 1);
      else if (chain.ended === undefined) later(() => perform(step));
      else {
        this.failed += 1;
        later(() => end(FAILED_REQUEST_MS));
      }
    };
    const perform = (step: number): void => {
      const choice = chain.choices[step];
      if (this.#isClosed) return;
      if (choice === undefined) end((this.#rig.now() - due - idledUs) / 1_000);
      else if (!lane.session.isOpen()) later(() => perform(step));
      else this.#slots.start(choice, lane.session, (ending) => replied(step, ending));
    };
    lane.inFlight += 1;
    perform(0);
  }
}
