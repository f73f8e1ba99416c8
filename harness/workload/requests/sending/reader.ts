/** What the proof and the read-back of a `.http` request file need to send requests of their own. */
import type { HttpSender } from "../../clients/http.ts";
import type { Application, Write } from "./application.ts";
import { nextId } from "./ids.ts";

/** An application to read from, with the connection and clock to use. */
export interface Reader {
  readonly application: Application;
  readonly via: HttpSender;
  /** How long a write may take to appear if no fault has hit it. */
  readonly lagMs: number;
  /** The application is in an emulated VM, where requests are slow and a crowd is slower. */
  readonly isEmulated?: boolean;
  /** The most writes a second that the load will send. */
  readonly rate: number;
  /** Milliseconds. */
  now(): number;
  /** Ends early if the load is closed. */
  pause(ms: number): Promise<unknown>;
  isClosed(): boolean;
  /** Waits until the cluster has traffic after that time. False if it has none. */
  hasReached(sentAtMs: number, withinMs: number): Promise<boolean>;
  /** Hides the secrets of the file and of the system. Call it before a text is cut or wrapped. */
  hideSecrets(text: string): string;
}

/** Generous, because these reads measure no downtime, and a long listing is slow. */
export const READ_TIMEOUT_MS = 10_000;
/** The pause before another write, after one that failed. */
export const RETRY_MS = 500;
/** Few enough for an application with a small connection pool. */
export const IN_FLIGHT = 8;

export async function inParallel<Item>(
  items: readonly Item[],
  act: (item: Item) => Promise<void>,
  lanes = IN_FLIGHT,
): Promise<void> {
  const left = items.values();
  const lane = async (): Promise<void> => {
    for (const item of left) await act(item);
  };
  await Promise.all(Array.from({ length: lanes }, lane));
}

/** Writes in turn until `count` are acknowledged, or none has been for the reader's `lagMs`. */
export async function writeSome(
  reader: Reader,
  count: number,
  until = Number.POSITIVE_INFINITY,
): Promise<readonly Write[]> {
  const { application, via, lagMs } = reader;
  const writes: Write[] = [];
  let deadline = reader.now() + lagMs;
  while (writes.length < count && !reader.isClosed()) {
    const write = await application.write(via, nextId());
    if (write.failure === null) {
      writes.push(write);
      deadline = reader.now() + lagMs;
    }
    if (reader.now() > Math.min(deadline, until)) break;
    if (write.failure !== null) await reader.pause(RETRY_MS);
  }
  return writes;
}
