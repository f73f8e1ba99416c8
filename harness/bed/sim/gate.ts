/** Queues events for a paused process. Its kernel, disk and clock keep running. */
import type { Draws } from "./draws.ts";

/** Why a host is paused or accepts no client input. */
export type Standing =
  /** Stopped by a fault. */
  | "paused"
  /** Stopped while idle, for the audit. */
  | "frozen"
  /** Clients' data waits. */
  | "quiesced";

/** The ways in which a host can be held; each ends on its own. */
export interface Standstill {
  hold(as: Standing): void;
  /** Delivers the queued events, unless another hold remains. */
  end(as: Standing): void;
  is(as: Standing): boolean;
  /** Closed while the host processes no events at all. */
  readonly all: Gate;
  readonly clients: Gate;
  /** The process died: what waits is never done. */
  reset(): void;
}

export function createStandstill(draws: Draws): Standstill {
  const holds = new Set<Standing>();
  const all = createGate(draws);
  const clients = createGate(draws);
  const setGates = (): void => {
    all.setClosed(holds.has("paused") || holds.has("frozen"));
    clients.setClosed(holds.has("quiesced"));
  };
  return {
    hold(as) {
      holds.add(as);
      setGates();
    },
    end(as) {
      if (holds.delete(as)) setGates();
    },
    is: (as) => holds.has(as),
    all,
    clients,
    reset() {
      holds.clear();
      all.reset();
      clients.reset();
    },
  };
}

interface Gate {
  /** Runs the action now, or queues it in order until the process resumes. */
  pass(act: () => void): void;
  /** As `pass` for a timer, which may fire before or after all queued events. */
  passTimer(act: () => void): void;
  isClosed(): boolean;
  /** Opening does everything that waits. */
  setClosed(isClosed: boolean): void;
  /** The process died: what waits is never done. */
  reset(): void;
}

function createGate(draws: Draws): Gate {
  let waiting: (() => void)[] = [];
  let timers: (() => void)[] = [];
  let isClosed = false;
  /** Grows with each death: what was to be done is not meant any more. */
  let life = 0;
  return {
    pass(act) {
      if (isClosed) waiting.push(act);
      else act();
    },
    passTimer(act) {
      if (isClosed) timers.push(act);
      else act();
    },
    isClosed: () => isClosed,
    setClosed(closed) {
      const isOpening = isClosed && !closed;
      isClosed = closed;
      if (!isOpening) return;
      const acts = draws.chance(500) ? [...timers, ...waiting] : [...waiting, ...timers];
      waiting = [];
      timers = [];
      const own = life;
      for (const act of acts) if (own === life) act();
    },
    reset() {
      life += 1;
      isClosed = false;
      waiting = [];
      timers = [];
    },
  };
}
