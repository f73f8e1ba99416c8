/**
 * An idle client sends one ping when its connection opens, and nothing more until the run ends.
 * The value of each ping is the number of its connection, so the history shows every reconnect.
 */
import type { Connection, ConnectionEvents } from "./connection.ts";
import { createSlotPool, type Recorder } from "./recorder.ts";

export interface IdleClient {
  /** Pings until there is a reply, then calls `done`. */
  wake(done: () => void): void;
  close(): void;
}

export function startIdleClient(
  key: string,
  recorder: Recorder,
  dial: (events: ConnectionEvents) => Connection,
): IdleClient {
  const slots = createSlotPool(recorder);
  let connections = 0;
  let onReply: (() => void) | null = null;
  const ping = (): void => {
    const done = onReply;
    const role = done === null ? "load" : "readback";
    slots.start({ f: "ping", key, value: String(connections), role }, connection, ({ kind }) => {
      if (kind !== "ok" || done === null || onReply === null) return;
      onReply = null;
      done();
    });
  };
  const connection = dial({
    opened() {
      connections += 1;
      ping();
    },
  });
  return {
    wake(done) {
      onReply = done;
      if (connection.isOpen()) ping();
    },
    close: () => connection.close(),
  };
}
