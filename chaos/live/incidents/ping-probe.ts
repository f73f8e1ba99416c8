/**
 * Measures a live cluster's downtime with `PING`, which reads and changes no key. It takes the
 * clients' path through a switch and the guest, and its reply waits behind their unfinished writes.
 */

import type { SystemSession } from "../../../harness/rig/connection.ts";

/** Enough to keep the rate on a long link, without piling requests on a VM that hangs. */
const PENDING_MAX = 16;

export interface PingOptions {
  readonly periodMs: number;
  readonly connect: () => SystemSession;
  /** While the switch is down, the probe does not redial it. */
  readonly isSwitchUp: () => boolean;
  readonly onReply: () => void;
}

/** Returns a function that stops the probe. */
export function startPings({ periodMs, connect, isSwitchUp, onReply }: PingOptions): () => void {
  let session: SystemSession | null = null;
  let pending = 0;
  const ping = (): void => {
    if (!isSwitchUp()) {
      session?.close();
      session = null;
      return;
    }
    session ??= connect();
    if (!session.isOpen() || pending >= PENDING_MAX) return;
    pending += 1;
    session.invoke("ping", [], ({ kind }) => {
      pending -= 1;
      if (kind === "ok") onReply();
    });
  };
  const timer = setInterval(ping, periodMs);
  return () => {
    clearInterval(timer);
    session?.close();
  };
}
