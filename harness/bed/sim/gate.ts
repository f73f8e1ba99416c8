/**
 * Pauses a simulated process. While a gate is closed, the process's events and timers are queued,
 * and they run when it opens. The process's kernel, disk and clock keep running. A `Standstill` has
 * two gates: one for all events, and one for client input.
 */
import type { Draws } from "./draws.ts";

/** Why a host is paused or accepts no client input. */
export type Standing =
  /** Stopped by a fault. */
  | "paused"
  /** Stopped while idle, so that the disks can be compared. */
  | "frozen"
  /** Only client input is queued. */
  | "quiesced";

/** The reasons for which a host is currently paused. Each is set and cleared independently. */
export type Standstill = Readonly<ReturnType<typeof createStandstill>>;

export function createStandstill(draws: Draws) {
  const holds = new Set<Standing>();
  const all = createGate(draws);
  const clients = createGate(draws);
  const setGates = (): void => {
    all.setClosed(holds.has("paused") || holds.has("frozen"));
    clients.setClosed(holds.has("quiesced"));
  };
  return {
    hold(as: Standing): void {
      holds.add(as);
      setGates();
    },
    /** Delivers the queued events, unless another hold remains. */
    end(as: Standing): void {
      if (holds.delete(as)) setGates();
    },
    is: (as: Standing): boolean => holds.has(as),
    /** Closed while the host processes no events at all. */
    all,
    clients,
    /** The process died: discards everything that is queued. */
    reset(): void {
      holds.clear();
      all.reset();
      clients.reset();
    },
  };
}

function createGate(draws: Draws) {
  let waiting: (() => void)[] = [];
  let timers: (() => void)[] = [];
  let isClosed = false;
  /** Incremented when the process dies, which cancels the actions that are being replayed. */
  let life = 0;
  return {
    /** Runs the action now, or queues it in order until the process resumes. */
    pass(act: () => void): void {
      if (isClosed) waiting.push(act);
      else act();
    },
    /** As `pass` for a timer, which may fire before or after all queued events. */
    passTimer(act: () => void): void {
      if (isClosed) timers.push(act);
      else act();
    },
    isClosed: (): boolean => isClosed,
    /** Opening the gate runs everything that is queued. */
    setClosed(closed: boolean): void {
      const isOpening = isClosed && !closed;
      isClosed = closed;
      if (!isOpening) return;
      const acts = draws.chance(500) ? [...timers, ...waiting] : [...waiting, ...timers];
      waiting = [];
      timers = [];
      const own = life;
      for (const act of acts) if (own === life) act();
    },
    /** The process died: discards everything that is queued. */
    reset(): void {
      life += 1;
      isClosed = false;
      waiting = [];
      timers = [];
    },
  };
}
