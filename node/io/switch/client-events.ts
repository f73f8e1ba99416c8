/**
 * Batches the events of client sockets in a switch, the process that forwards clients to the active
 * host, so that it sends that host fewer packets. client-sockets.ts passes every event through here
 * on its way to the switch's state machine.
 */

import type { Position, SessionId } from "../../core/machine/entry.ts";
import type { SwitchEvent } from "../../core/switch/contract.ts";
import type { Unstamped } from "../shared/process/clock.ts";

export type SwitchInput = Unstamped<SwitchEvent>;

/**
 * How long a `client-drained` event, which reports output as delivered, may wait. As with TCP's
 * delayed ACK, the only cost is that the VM retains those bytes a little longer.
 */
const DRAINED_DELAY_MS = 40;
/** A fast download is reported sooner, so that the VM can free its output. */
const DRAINED_BYTES_MAX = 256 * 1024;

/** @param step passes one event to the state machine */
export function batchEvents(step: (input: SwitchInput) => void) {
  const queue: SwitchInput[] = [];
  const positions = new Map<SessionId, Position>();
  let unreportedBytes = 0;

  function stepAll(): void {
    for (const input of queue.splice(0)) step(input);
  }

  /** Events of one pass of the event loop are handled together, in order. */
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
    /** A socket accepted `length` more bytes. Only each session's newest position is reported. */
    drained: (session: SessionId, upTo: Position, length: number): void => {
      if (positions.size === 0) setTimeout(reportDrained, DRAINED_DELAY_MS);
      positions.set(session, upTo);
      unreportedBytes += length;
      if (unreportedBytes > DRAINED_BYTES_MAX) reportDrained();
    },
  };
}
