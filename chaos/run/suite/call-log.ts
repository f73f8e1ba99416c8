/** Times the calls of `Cluster.measure` in the user's process, and hands their figures to the run. */
import { pause } from "../../../harness/bed/process/deadline.ts";
import {
  callPeriods,
  ownCallFigures,
  type TimedCall,
} from "../../../harness/check/recovery/own-calls.ts";
import { messageOf } from "../../../harness/support/errors.ts";
import { HIDDEN } from "../../../harness/support/secrets.ts";
import { clipped } from "../../../reports/model/format.ts";
import type { ClusterDriver, MeasureOptions } from "./contract.ts";

/** How long a client may take to reconnect once the cluster has recovered. */
const RECONNECT_WITHIN_US = 10_000_000;
const SERVER_ERRORS_FROM = 500;
const POLL_MS = 10;
const ERROR_LENGTH_MAX = 200;

const nowUs = (): number => Math.round(performance.now() * 1_000);

export class CallLog {
  readonly #calls: TimedCall[] = [];
  #inFlight = 0;
  #hasLastFailed = false;
  #isOpen = true;

  get isEmpty(): boolean {
    return this.#calls.length === 0;
  }

  async measure<Result>(
    call: () => Result,
    options: MeasureOptions<Awaited<Result>> = {},
  ): Promise<Awaited<Result>> {
    if (!this.#isOpen) return await call();
    const from = nowUs();
    const index = this.#calls.push({ from, to: Number.POSITIVE_INFINITY, end: "unanswered" }) - 1;
    this.#inFlight += 1;
    try {
      const result = await call();
      const to = nowUs();
      const error = await failureIn(result, options);
      this.#calls[index] =
        error === null ? { from, to, end: "ok" } : { from, to, end: "failed", error };
      this.#hasLastFailed = error !== null;
      return result;
    } catch (error: unknown) {
      this.#calls[index] = { from, to: nowUs(), end: "failed", error: describe(error) };
      this.#hasLastFailed = true;
      throw error;
    } finally {
      this.#inFlight -= 1;
    }
  }

  /** Call this once the cluster has recovered, and before the audit pauses it. */
  async end(driver: Pick<ClusterDriver, "now" | "events" | "recordCalls">): Promise<void> {
    const offset = driver.now() - nowUs();
    const deadline = nowUs() + RECONNECT_WITHIN_US;
    while (this.#hasLastFailed && nowUs() < deadline) await pause(POLL_MS);
    this.#isOpen = false;
    while (this.#inFlight > 0 && nowUs() < deadline) await pause(POLL_MS);
    const endedAt = nowUs();
    const calls = this.#calls.map((call) => ({
      ...call,
      from: call.from + offset,
      to: Math.min(call.to, endedAt) + offset,
    }));
    await driver.recordCalls(ownCallFigures(calls, driver.events()), callPeriods(calls));
  }
}

/** Null for a success. The result itself is never quoted, since it may hold the user's data. */
async function failureIn<Result>(
  result: Result,
  { isSuccess }: MeasureOptions<Result>,
): Promise<string | null> {
  const status = isResponse(result) ? result.status : null;
  const isOk =
    isSuccess === undefined ? (status ?? 0) < SERVER_ERRORS_FROM : await isSuccess(result);
  if (isOk) return null;
  return status === null ? "isSuccess rejected the result" : `HTTP ${status}`;
}

/** The packages undici and node-fetch have classes of their own, which `instanceof` would miss. */
function isResponse(value: unknown): value is Pick<Response, "status"> {
  return Object.prototype.toString.call(value) === "[object Response]";
}

/** A client's error may quote its URL, with the password. A failed connect may have no message. */
function describe(error: unknown): string {
  const message = messageOf(error) || String(error);
  return clipped(message.replace(/(?<=:\/\/)[^\s/]*@/g, `${HIDDEN}@`), ERROR_LENGTH_MAX);
}
