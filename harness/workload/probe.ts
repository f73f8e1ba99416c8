/**
 * The probe sends one SET of a new key in each slot of a fixed schedule, regardless of earlier
 * results. It is open-loop because a closed loop would stall along with the system it measures.
 */
import type { Micros } from "../record/types.ts";
import { type AgedQueue, createAgedQueue } from "./aged-queue.ts";
import { type Connection, createConnection, type Target } from "./connection.ts";
import { createSlotPool, type Recorder } from "./recorder.ts";

export interface Probe {
  /** Keys that may exist, oldest first. Excludes keys whose write is in flight or failed. */
  readonly live: AgedQueue<string>;
  /** Stops the schedule and lets in-flight writes finish. */
  stop(): void;
  /** In-flight writes end immediately as lost. */
  close(): void;
}

export interface ProbeOptions {
  readonly target: Target;
  readonly recorder: Recorder;
  readonly now: () => Micros;
  /** Called on each wake-up with its lateness. */
  readonly late: (lateUs: number) => void;
  /** Prefix of every key. Default: none. */
  readonly prefix?: string;
  readonly periodUs?: number;
}

const CONNECTIONS = 4;
export const PROBE_PERIOD_US = 2_000;
const VALUE_SIZE = 8;

/** The schedule starts when the first connection opens. */
export function startProbe(options: ProbeOptions): Probe {
  const { target, recorder, now, late, prefix = "", periodUs = PROBE_PERIOD_US } = options;
  const live = createAgedQueue<string>();
  const slots = createSlotPool(recorder);
  let startedAt: Micros | null = null;
  let isStopped = false;
  let timer: NodeJS.Timeout | null = null;
  let slot = 0;
  const connections = Array.from({ length: CONNECTIONS }, () =>
    createConnection(target, { opened }),
  );

  function opened(): void {
    if (startedAt !== null || isStopped) return;
    startedAt = now();
    wake(startedAt);
  }

  function wake(from: Micros): void {
    const at = now();
    late(at - from - slot * periodUs);
    for (; from + slot * periodUs <= at; slot += 1) issue();
    // Rounded up: a timer that fires too early would only have to be set again.
    const waitMs = Math.ceil((from + slot * periodUs - at) / 1_000);
    timer = setTimeout(() => wake(from), waitMs);
  }

  function issue(): void {
    const key = `${prefix}p${slot}`;
    const value = String(slot % 10 ** VALUE_SIZE).padStart(VALUE_SIZE, "0");
    slots.start(
      { f: "write", key, value, role: "probe" },
      nextOpen(connections, slot),
      (ending) => {
        if (ending.kind !== "fail") live.push(key);
      },
    );
  }

  return {
    live,
    stop() {
      isStopped = true;
      if (timer !== null) clearTimeout(timer);
    },
    close() {
      for (const connection of connections) connection.close();
    },
  };
}

function nextOpen(connections: readonly Connection[], turn: number): Connection | null {
  for (let step = 0; step < connections.length; step += 1) {
    const connection = connections[(turn + step) % connections.length];
    if (connection?.isOpen() === true) return connection;
  }
  return null;
}
