/** Times whole requests, each a chain of operations, in a closed or an open loop. */
import { ABORTED, type Micros } from "../../../harness/record/types.ts";
import type { Ending, SystemSession } from "../../../harness/rig/connection.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import type { Choice } from "../../../harness/workload/choice.ts";
import { forkRandom } from "../../../harness/workload/forked-random.ts";
import type { Seat } from "../../../harness/workload/loops.ts";
import { createSlotPool, type Slot } from "../../../harness/workload/recorder.ts";
import { FAILED_REQUEST_MS } from "../../../reports/limits/sweep.ts";
import { Incomplete, untilDone } from "./load.ts";

/** The operations of one request. Each starts when the one before has ended. */
export interface Chain {
  readonly choices: readonly Choice[];
  /** Told how the request ended. If given, a failed operation fails the request without a retry. */
  ended?(ending: Ending): void;
}

export interface TimedOptions {
  readonly seat: Seat;
  next(): Chain;
  /** Requests a second, arriving at random. Undefined: one at a time. */
  readonly rate: number | undefined;
  readonly seed: number;
  /** Asked before each request of a closed loop, which waits for the promise. */
  readonly pause?: (() => Promise<void> | null) | undefined;
}

interface Lane {
  readonly session: SystemSession;
  inFlight: number;
}

const CONNECTIONS = 32;
const BACKLOG_MAX = 4_096;
const RETRY_US = 1_000;
const DRAWS = 2 ** 30;

export class TimedRequests {
  /** Milliseconds, in the order in which the requests were due. */
  readonly latencies: number[] = [];
  ended = 0;
  failed = 0;
  lastError = "";
  readonly #rig: Rig;
  readonly #options: TimedOptions;
  readonly #lanes: readonly Lane[];
  readonly #slots: Slot;
  readonly #gapUs: () => number;
  #started = 0;
  #replies = 0;
  #isClosed = false;

  constructor(rig: Rig, options: TimedOptions) {
    const { seat, rate, seed } = options;
    const random = forkRandom(seed, "arrivals");
    this.#rig = rig;
    this.#options = options;
    this.#slots = createSlotPool(seat.recorder);
    this.#gapUs = () => (-1e6 * Math.log((1 + random.below(DRAWS)) / DRAWS)) / (rate ?? 1);
    this.#lanes = Array.from({ length: rate === undefined ? 1 : CONNECTIONS }, () => ({
      session: seat.dial({}),
      inFlight: 0,
    }));
  }

  /**
   * Makes requests until `count` have ended, including those of earlier calls.
   * @throws Incomplete if the replies stop, or fall too far behind the open loop
   */
  async runTo(count: number): Promise<void> {
    const rig = this.#rig;
    const isOpen = (): boolean => this.#lanes.every(({ session }) => session.isOpen());
    await untilDone(rig, isOpen, () => 0);
    if (this.#options.rate === undefined) this.#closedLoop(count);
    else this.#openLoop(count, rig.now());
    const isBehind = (): boolean => this.#started - this.ended > BACKLOG_MAX;
    await untilDone(
      rig,
      () => this.ended >= count || isBehind(),
      // An open loop that waits for its next arrival has not stalled.
      () => (this.#started === this.ended ? rig.now() : this.#replies),
    );
    if (isBehind()) throw new Incomplete(`it cannot serve ${this.#options.rate} requests a second`);
  }

  close(): void {
    this.#isClosed = true;
    for (const { session } of this.#lanes) session.close();
  }

  #closedLoop(count: number): void {
    if (this.#started >= count) return;
    const start = (): void => this.#start(this.#rig.now(), () => this.#closedLoop(count));
    const paused = this.#options.pause?.() ?? null;
    if (paused === null) start();
    else void paused.then(start);
  }

  /** A request is timed from when it was due, so a late start counts against it. */
  #openLoop(count: number, from: Micros): void {
    const clock = this.#rig.clientClock;
    let due = from;
    for (; due <= clock.now(); due += Math.round(this.#gapUs())) {
      if (this.#started >= count || this.#isClosed) return;
      this.#start(due, () => undefined);
    }
    clock.after(Math.max(0, due - clock.now()), () => this.#openLoop(count, due));
  }

  #start(due: Micros, done: () => void): void {
    if (this.#isClosed) return;
    const index = this.#started++;
    const chain = this.#options.next();
    const lane = this.#lanes.reduce((best, it) => (it.inFlight < best.inFlight ? it : best));
    const end = (ms: number): void => {
      lane.inFlight -= 1;
      this.ended += 1;
      this.latencies[index] = ms;
      done();
    };
    const later = (act: () => void): void => this.#rig.clientClock.after(RETRY_US, act);
    const replied = (step: number, ending: Ending): void => {
      if (this.#isClosed) return;
      chain.ended?.(ending);
      // An abort, such as a failed compare-and-set, is the application's answer.
      const isServed = ending.kind === "ok" || ending.error.startsWith(ABORTED);
      if (isServed || chain.ended !== undefined) this.#replies += 1;
      if (!isServed) this.lastError = ending.error;
      if (isServed) perform(step + 1);
      else if (chain.ended === undefined) later(() => perform(step));
      else {
        this.failed += 1;
        later(() => end(FAILED_REQUEST_MS));
      }
    };
    const perform = (step: number): void => {
      const choice = chain.choices[step];
      if (this.#isClosed) return;
      if (choice === undefined) end((this.#rig.now() - due) / 1_000);
      else if (!lane.session.isOpen()) later(() => perform(step));
      else this.#slots.start(choice, lane.session, (ending) => replied(step, ending));
    };
    lane.inFlight += 1;
    perform(0);
  }
}
