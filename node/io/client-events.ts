/** Batches the events of client sockets, so that the switch sends its host fewer packets. */

import type { Position, SessionId } from "../core/machine/entry.ts";
import type { SwitchEvent } from "../core/switch/contract.ts";
import type { Unstamped } from "./clock.ts";

export type SwitchInput = Unstamped<SwitchEvent>;

/** Like TCP's delayed ACK. The delay only makes the VM retain delivered bytes a little longer. */
const DRAINED_DELAY_MS = 40;
const DRAINED_BYTES_MAX = 256 * 1024;

export interface ClientEvents {
  /** Events of one pass of the event loop are handled together, in order. */
  readonly dispatch: (input: SwitchInput) => void;
  /** A socket accepted `length` more bytes. Only each session's newest position is reported. */
  readonly drained: (session: SessionId, upTo: Position, length: number) => void;
}

export function createClientEvents(step: (input: SwitchInput) => void): ClientEvents {
  const queue: SwitchInput[] = [];
  const positions = new Map<SessionId, Position>();
  let unreportedBytes = 0;

  function stepAll(): void {
    for (const input of queue.splice(0)) step(input);
  }

  function dispatch(input: SwitchInput): void {
    if (queue.push(input) === 1) setImmediate(stepAll);
  }

  function reportDrained(): void {
    for (const [session, upTo] of positions) dispatch({ kind: "client-drained", session, upTo });
    positions.clear();
    unreportedBytes = 0;
  }

  return {
    dispatch,
    drained(session, upTo, length) {
      if (positions.size === 0) setTimeout(reportDrained, DRAINED_DELAY_MS);
      positions.set(session, upTo);
      unreportedBytes += length;
      if (unreportedBytes > DRAINED_BYTES_MAX) reportDrained();
    },
  };
}
