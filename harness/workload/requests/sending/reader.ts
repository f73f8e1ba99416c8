/** What the proof and the read-back of a `.http` request file need to send requests of their own. */
import pMap from "p-map";
import type { HttpSender } from "../../clients/http.ts";
import { nextId } from "../ids.ts";
import type { Application } from "./application.ts";
import type { Write } from "./write.ts";

/** An application to read from, with the connection and clock to use. */
export interface Reader {
  readonly application: Application;
  readonly via: HttpSender;
  /** Its time limit allows for a `COUNT` of a large database. */
  readonly countVia: HttpSender;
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
  readonly hideSecrets: (text: string) => string;
}

/** How long a write may take to appear without a fault, unless the user has set `drainMs`. */
export const LAG_MS = 10_000;
/** Generous, because these reads measure no downtime, and a long listing is slow. */
export const READ_TIMEOUT_MS = 10_000;
/** The pause before another write, after one that failed. */
export const RETRY_MS = 500;
/** Few enough for an application with a small connection pool. */
export const IN_FLIGHT = 8;

/** Sends each of these new writes once, several at a time unless the application is emulated. */
export async function writeTogether(
  reader: Reader,
  count: number,
  untilMs = Number.POSITIVE_INFINITY,
): Promise<readonly Write[]> {
  const writeOne = async (): Promise<readonly Write[]> =>
    reader.now() < untilMs ? writeSome(reader, 1, Number.NEGATIVE_INFINITY) : [];
  const concurrency = reader.isEmulated === true ? 1 : IN_FLIGHT;
  return (await pMap(Array.from({ length: count }), writeOne, { concurrency })).flat();
}

/**
 * Writes in turn until `count` are acknowledged, or none has been for the reader's `lagMs`.
 * @param stage how many of a write's requests are sent. Default: all
 */
export async function writeSome(
  reader: Reader,
  count: number,
  until = Number.POSITIVE_INFINITY,
  stage = reader.application.file.writes.length,
): Promise<readonly Write[]> {
  const { application, via, lagMs } = reader;
  const cut = stage < application.file.writes.length && {
    progress: { acknowledged: stage, sent: stage },
  };
  const writes: Write[] = [];
  let deadline = reader.now() + lagMs;
  while (writes.length < count && !reader.isClosed()) {
    const submission = application.begin(nextId());
    const { id, picked, drawn, doubt, failure } = await application.submit(via, submission, stage);
    if (failure === null) {
      writes.push({ id, picked, drawn, doubt, log: submission.log, ...cut });
      deadline = reader.now() + lagMs;
    }
    if (reader.now() > Math.min(deadline, until)) break;
    if (failure !== null) await reader.pause(RETRY_MS);
  }
  return writes;
}
