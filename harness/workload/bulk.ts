/**
 * Runs many operations as fast as the guest replies, pipelined over several connections to one or
 * more sites.
 */
import type { Choice } from "./choice.ts";
import { type Connection, createConnection, type Target } from "./connection.ts";
import { createSlotPool, type Recorder, type Slot } from "./recorder.ts";

export interface Batch {
  /**
   * The choices that ended `ok`, in completion order. Resolves when none is queued or in flight.
   */
  readonly served: Promise<readonly Choice[]>;
  /** Drops the queued operations and stops retrying. */
  abandon(): void;
}

export interface Bulk {
  /**
   * Only one batch may run at a time.
   * @param isRetried retry each choice that does not end `ok`, as a new operation, until the batch
   * is abandoned
   */
  start(choices: readonly Choice[], isRetried: boolean): Batch;
  /** In-flight operations end immediately as lost. */
  close(): void;
}

/** Maximum in-flight commands per connection. */
const WINDOW = 64;
/** Delay before a retry. */
const RETRY_MS = 5;

interface Lane {
  readonly connection: Connection;
  readonly slots: Slot;
  inFlight: number;
}

/** @param connections per place. An operation that fails at one place may be retried at any. */
export function createBulk(
  places: readonly { readonly target: Target; readonly recorder: Recorder }[],
  connections: number,
): Bulk {
  let pump: () => void = () => undefined;
  const lanes = places.flatMap(({ target, recorder }): readonly Lane[] => {
    const slots = createSlotPool(recorder);
    return Array.from({ length: connections }, () => ({
      connection: createConnection(target, { opened: () => pump() }),
      slots,
      inFlight: 0,
    }));
  });
  return {
    start(choices, isRetried) {
      const batch = createBatch(choices, { isRetried, lanes });
      pump = () => batch.pump();
      batch.pump();
      return batch;
    },
    close() {
      for (const lane of lanes) lane.connection.close();
    },
  };
}

function createBatch(
  choices: readonly Choice[],
  by: { readonly isRetried: boolean; readonly lanes: readonly Lane[] },
): Batch & { pump(): void } {
  const served: Choice[] = [];
  let left: Choice[] = [...choices].reverse();
  let unsettled = left.length;
  let isAbandoned = false;
  let isPumpSet = false;
  let resolve: (served: readonly Choice[]) => void = () => undefined;
  const whenServed = new Promise<readonly Choice[]>((settle) => {
    resolve = settle;
  });

  function pump(): void {
    isPumpSet = false;
    for (const lane of by.lanes) {
      while (lane.connection.isOpen() && lane.inFlight < WINDOW) {
        const choice = left.pop();
        if (choice === undefined) break;
        invoke(choice, lane);
      }
    }
    if (unsettled === 0) resolve(served);
  }

  /** Pumps once per event loop turn, so that all replies of a turn lead to one socket write. */
  function pumpSoon(): void {
    if (isPumpSet) return;
    isPumpSet = true;
    setImmediate(pump);
  }

  function invoke(choice: Choice, lane: Lane): void {
    lane.inFlight += 1;
    lane.slots.start(choice, lane.connection, (ending) => {
      lane.inFlight -= 1;
      if (ending.kind === "ok") served.push(choice);
      if (ending.kind === "ok" || !by.isRetried || isAbandoned) settleOne();
      else setTimeout(() => retryUnlessAbandoned(choice), RETRY_MS);
    });
  }

  function settleOne(): void {
    unsettled -= 1;
    pumpSoon();
  }

  function retryUnlessAbandoned(choice: Choice): void {
    if (isAbandoned) {
      settleOne();
      return;
    }
    left.push(choice);
    pumpSoon();
  }

  return {
    served: whenServed,
    abandon() {
      isAbandoned = true;
      unsettled -= left.length;
      left = [];
      pumpSoon();
    },
    pump,
  };
}
