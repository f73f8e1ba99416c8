/**
 * The two ways to pace clients. In a closed loop each client waits for its reply, so the load falls
 * when the system stalls. An open loop keeps to a timetable, so queueing shows as latency.
 */
import type { Micros } from "../../record/types.ts";
import type { Clock, DialOptions, SystemSession } from "../../rig/connection.ts";
import type { Ending } from "../contract.ts";
import type { Choice } from "../history/choice.ts";
import type { Recorder, Slot } from "../history/recorder.ts";

export interface Loop {
  /** Stops invoking operations and lets those in flight finish. */
  stop(): void;
  /** Operations in flight end immediately as indeterminate. */
  close(): void;
}

/** One client's share of a generator. Calls alternate: `next`, then `ended`. */
export interface Script {
  /** Null once the workload has failed. */
  next(): Choice | null;
  /** Returns the pause before the next operation of a closed loop. */
  ended(ending: Ending): Micros;
}

/** Where a client connects, and where its operations are recorded. */
export interface Seat {
  readonly recorder: Recorder;
  readonly dial: (events: Pick<DialOptions, "opened">) => SystemSession;
}

/** One operation in flight. Waiting for a connection does not count as an operation. */
export function startClosedLoop(clock: Clock, seat: Seat, script: Script): Loop {
  const slot = seat.recorder.slot();
  let isStopped = false;
  let isWaiting = true;
  const session = seat.dial({
    opened() {
      if (isWaiting) go();
    },
  });
  function go(): void {
    isWaiting = !session.isOpen();
    const choice = isStopped || isWaiting ? null : script.next();
    if (choice !== null)
      slot.start(choice, session, (ending) => clock.after(script.ended(ending), go));
  }
  return {
    stop() {
      isStopped = true;
    },
    close: () => session.close(),
  };
}

/**
 * Starts one operation each period. If every client is busy, a new one is added, which shares a
 * connection. Without a connection the operation fails, as a user's request would.
 */
export function startOpenLoop(
  clock: Clock,
  by: {
    readonly seats: readonly Seat[];
    readonly periodUs: number;
    script(index: number): Script;
  },
): Loop {
  let unopened = by.seats.length;
  const lanes = by.seats.map(({ recorder, dial }) => {
    let hasOpened = false;
    const opened = (): void => {
      if (!hasOpened) unopened -= 1;
      hasOpened = true;
    };
    return { recorder, session: dial({ opened }) };
  });
  const idle: { readonly slot: Slot; readonly session: SystemSession; readonly script: Script }[] =
    [];
  let clients = 0;
  const add = (): void => {
    const lane = lanes[clients % lanes.length];
    if (lane === undefined) return;
    idle.push({ slot: lane.recorder.slot(), session: lane.session, script: by.script(clients) });
    clients += 1;
  };
  while (clients < lanes.length) add();
  const stop = startTimetable(clock, by.periodUs, () => {
    // Connections open within the warm-up. Until then a failure would be the harness's own.
    if (unopened === lanes.length) return;
    if (idle.length === 0) add();
    const client = idle.shift();
    const choice = client?.script.next() ?? null;
    if (client === undefined || choice === null) return;
    const { slot, session, script } = client;
    slot.start(choice, session.isOpen() ? session : null, (ending) => {
      script.ended(ending);
      idle.push(client);
    });
  });
  return {
    stop,
    close() {
      for (const { session } of lanes) session.close();
    },
  };
}

/**
 * Calls `tick` once for each period, and makes up for periods that a late timer missed.
 *
 * @param late told the lateness of each wake-up
 * @returns a function that stops it
 */
export function startTimetable(
  clock: Pick<Clock, "now" | "after">,
  periodUs: number,
  tick: () => void,
  late?: (lateUs: Micros) => void,
): () => void {
  const from = clock.now();
  let isStopped = false;
  let next = 1;
  const due = (): Micros => from + Math.round(next * periodUs);
  const wake = (): void => {
    if (isStopped) return;
    const at = clock.now();
    const first = next;
    late?.(at - due());
    while (due() <= at) next += 1;
    clock.after(due() - at, wake);
    for (let slot = first; slot < next; slot += 1) tick();
  };
  clock.after(due() - from, wake);
  return () => {
    isStopped = true;
  };
}
