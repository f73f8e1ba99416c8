/** Clients that only hold a connection open, to show whether it survives the faults. */
import type { Micros } from "../../record/types.ts";
import type { Clock } from "../../rig/connection.ts";
import { createSlotPool } from "../history/recorder.ts";
import type { Seat } from "./loops.ts";

export interface IdleClient {
  /** Sends the last ping, and again after each reconnect until it has a reply. */
  wake(): void;
  hasReplied(): boolean;
  close(): void;
}

/**
 * An idle client sends one ping when its connection opens, and nothing more until the run ends.
 * The value of each ping is the number of its connection, so the history shows every reconnect.
 */
export function startIdleClient(key: string, { recorder, dial }: Seat): IdleClient {
  const slots = createSlotPool(recorder);
  let connections = 0;
  let role: "load" | "readback" = "load";
  let hasReplied = false;
  const ping = (): void => {
    const choice = { f: "ping", key, value: String(connections), role } as const;
    slots.start(choice, session, ({ kind }) => {
      hasReplied ||= kind === "ok" && choice.role === "readback";
    });
  };
  const session = dial({
    opened() {
      connections += 1;
      if (!hasReplied) ping();
    },
  });
  return {
    wake() {
      role = "readback";
      if (session.isOpen()) ping();
    },
    hasReplied: () => hasReplied,
    close: () => session.close(),
  };
}

/** Waits for the last reply to each, and closes them. */
export async function endIdleClients(
  clock: Clock,
  clients: readonly IdleClient[],
  deadline: Micros,
  isClosed: () => boolean,
): Promise<void> {
  if (!isClosed()) for (const client of clients) client.wake();
  await clock.until(() => isClosed() || clients.every((client) => client.hasReplied()), deadline);
  for (const client of clients) client.close();
}
