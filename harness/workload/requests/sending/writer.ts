/**
 * Sends the checked writes of a `.http` request file, and remembers each for the read-back. With
 * `# @retry` it sends a write again that was unanswered, or deferred: its reply asks for another
 * attempt. A retry is an operation of its own in the history, so downtime is measured by first
 * attempts alone.
 */
import pMap from "p-map";
import { invariant } from "../../../../node/core/invariant.ts";
import { counted } from "../../../check/shared/wording.ts";
import type { Micros } from "../../../record/types.ts";
import type { Clock, Ending, Endpoint, SystemSession } from "../../../rig/connection.ts";
import { type HttpSender, requestEndpoint } from "../../clients/http.ts";
import type { KeyValueChoice } from "../../history/choice.ts";
import { createSlotPool, type Recorder, type Slot } from "../../history/recorder.ts";
import { withNumbersMasked } from "../ids.ts";
import type { Exchange } from "./exchange.ts";
import { IN_FLIGHT, READ_TIMEOUT_MS, RETRY_MS, type Reader } from "./reader.ts";
import type { Turns } from "./turns.ts";
import type { Submission, Write } from "./write.ts";

/** A client gives up on a write that has failed this often while the application took others. */
const RETRIES_MAX = 5;
/** A 409 to a repeated key means that the first attempt still holds the lock on it. */
const TRY_AGAIN: readonly unknown[] = [408, 409, 425, 429];
const BACK_OFF_MAX_MS = 4_000;

export interface WriterSetting {
  readonly reader: Reader;
  readonly clock: Clock;
  readonly target: Endpoint;
  /** Gets the retries. Without it, none is sent. */
  readonly recorder: Recorder | undefined;
  readonly choiceOf: (id: number) => KeyValueChoice;
  readonly onAcknowledged: () => void;
  readonly onFailed: () => void;
  /** For how long a deferred write is retried. */
  readonly lockMs: number;
}

interface Unacknowledged {
  readonly submission: Submission;
  retriesBesideService: number;
  /** When a reply first asked for another attempt. */
  deferredMs?: number;
  /** An attempt has asked for a retry, so the client does not give the write up before the end. */
  isRetried?: true;
  /** It first failed before the faults began. `refused`: with a reply. */
  beforeFaults?: "refused" | "unanswered";
  /** When the read-back may retry it again. */
  dueMs?: number;
}

export class Writer {
  readonly acknowledged: Write[] = [];
  /** When each attempt that failed has ended. */
  readonly failuresMs: number[] = [];
  /** Set before the first write, if writes must go one at a time. */
  turns: Turns | undefined;
  readonly #setting: WriterSetting;
  readonly #unacknowledged = new Map<number, Unacknowledged>();
  /** The ids that wait for a retry, in order. A deferred one has the time of its next attempt. */
  readonly #due = new Map<number, number | null>();
  readonly #slot: Slot | undefined;
  #session: SystemSession | undefined;
  readonly #running = new Set<Promise<unknown>>();
  readonly #acknowledgedById = new Map<number, Write>();
  /**
   * `finishing` leaves deferred writes waiting, and `outlasting` retries only those. In `reading`,
   * the read-back decides when to retry.
   */
  #state: "running" | "finishing" | "outlasting" | "reading" | "closed" = "running";

  constructor(setting: WriterSetting) {
    this.#setting = setting;
    this.#slot = setting.recorder && createSlotPool(setting.recorder);
  }

  /** The writes without an acknowledgement that may have reached the application. */
  get open(): readonly Write[] {
    return [...this.#unacknowledged.keys()].map((id) => this.writeOf(id));
  }

  get sent(): readonly Write[] {
    return [...this.acknowledged, ...this.open];
  }

  /** The retried writes that still fail, unless such a refusal has also come before the faults. */
  get retriedToEnd(): readonly Write[] {
    const isEarly = ({ id }: Write): boolean =>
      this.#unacknowledged.get(id)?.beforeFaults === "refused";
    const usual = new Set(this.open.filter(isEarly).map(lastRefusalOf));
    return this.open.filter((write) => write.isRetried && !usual.has(lastRefusalOf(write)));
  }

  /** One of `sent`, as it is now. */
  writeOf(id: number): Write {
    const acknowledged = this.#acknowledgedById.get(id);
    if (acknowledged !== undefined) return acknowledged;
    const open = this.#unacknowledged.get(id);
    invariant(open !== undefined, "a write that was sent is acknowledged or open");
    const { picked, drawn, log, done, sent } = open.submission;
    const isRetried = open.isRetried === true && open.beforeFaults === undefined;
    return {
      id,
      picked,
      drawn,
      log,
      isOpen: true,
      progress: { acknowledged: done, sent: Math.max(1, sent) },
      isRetried,
    };
  }

  /** Call it when the faults begin. No fault has caused what has failed until then. */
  beginFaults(): void {
    this.turns?.endBaseline();
    for (const write of this.#unacknowledged.values()) {
      const last = write.submission.log.at(-1);
      if (last?.failure) write.beforeFaults ??= last.reply === null ? "unanswered" : "refused";
    }
  }

  has(id: number): boolean {
    return this.#acknowledgedById.has(id) || this.#unacknowledged.has(id);
  }

  /** Sends a new write, or the rest of one that has failed. */
  send(via: HttpSender, id: number): Promise<Ending> {
    return this.turns?.send(via, id) ?? this.sendNow(via, id);
  }

  /** As `send`, but it does not wait for its turn. */
  async sendNow(via: HttpSender, id: number): Promise<Ending> {
    const { reader } = this.#setting;
    const { application } = reader;
    const earlier = this.#unacknowledged.get(id);
    const write = earlier ?? { submission: application.begin(id), retriesBesideService: 0 };
    const { submission } = write;
    this.#unacknowledged.set(id, write);
    const exchange = await application.submit(via, submission);
    const { failure, picked, doubt } = exchange;
    if (failure === null) {
      this.#unacknowledged.delete(id);
      const { drawn, log } = submission;
      const acknowledged = { id, picked, drawn, doubt, log, atMs: reader.now() };
      this.acknowledged.push(acknowledged);
      this.#acknowledgedById.set(id, acknowledged);
      this.#setting.onAcknowledged();
      return { kind: "ok", value: null };
    }
    this.failuresMs.push(reader.now());
    this.#setting.onFailed();
    const isRefused = earlier === undefined && failure.kind === "fail";
    const dueMs = exchange.request.flags.includes("retry")
      ? this.#nextAttempt(exchange, write, isRefused)
      : undefined;
    if (dueMs !== undefined && this.#slot !== undefined) {
      this.#due.set(id, dueMs);
      write.isRetried = true;
    } else if (isRefused) this.#unacknowledged.delete(id);
    this.#startLanes();
    const progress = { acknowledged: submission.done, sent: submission.sent };
    const { isLoggedOut, reply } = exchange;
    const status = earlier === undefined ? undefined : reply?.status;
    const details = {
      ...(application.file.writes.length > 1 && { progress }),
      ...(isLoggedOut && { isLoggedOut }),
      ...(status && { status }),
    };
    return Object.keys(details).length > 0 ? { ...failure, details } : failure;
  }

  /** Gives each unanswered write one more attempt. No retry is in flight afterwards. */
  async finish(deadline: Micros): Promise<void> {
    if (this.#state !== "running") return;
    this.#state = "finishing";
    const isIdle = (): boolean => this.#running.size === 0;
    if (!isIdle()) await this.#setting.clock.until(isIdle, deadline);
    for (const [id, dueMs] of this.#due) if (dueMs === null) this.#due.delete(id);
    this.#session?.close();
    this.#session = undefined;
  }

  /**
   * Retries each write once more, and a deferred one until it has a final reply or its time is up.
   * Call it before the read-back.
   */
  async outlastLocks(onProgress: (line: string) => void): Promise<void> {
    const { lockMs } = this.#setting;
    if (this.#state === "closed") return;
    this.#state = "outlasting";
    await this.#retryEach(this.open.filter(({ id }) => !this.#due.has(id)));
    if (this.#due.size > 0) {
      const writes = counted(this.#due.size, "write");
      onProgress(`retrying ${writes} that the application defers, for up to ${lockMs / 1_000} s`);
      this.#startLanes();
      await Promise.all(this.#running);
    }
    if (!this.#setting.reader.isClosed()) this.#state = "reading";
  }

  /** Retries those of these writes whose back-off has ended. Resolves to the acknowledged ones. */
  retryDue(writes: readonly Write[]): Promise<readonly Write[]> {
    const nowMs = this.#setting.reader.now();
    return this.#retryEach(
      writes.filter(({ id }) => (this.#unacknowledged.get(id)?.dueMs ?? 0) <= nowMs),
    );
  }

  /** The last retry of each write, after the wait. Resolves to the acknowledged ones. */
  retryAll(): Promise<readonly Write[]> {
    return this.#retryEach(this.open);
  }

  async #retryEach(writes: readonly Write[]): Promise<readonly Write[]> {
    const slot = this.#slot;
    const retried = writes.filter(({ isRetried }) => isRetried);
    const retry = async ({ id }: Write): Promise<void> => {
      if (slot === undefined || this.#state === "closed") return;
      await this.#retry(slot, id);
      const write = this.#unacknowledged.get(id);
      if (write !== undefined) write.dueMs = this.#setting.reader.now() + BACK_OFF_MAX_MS;
    };
    await pMap(retried, retry, { concurrency: IN_FLIGHT });
    return retried.flatMap(({ id }) => this.#acknowledgedById.get(id) ?? []);
  }

  close(): void {
    this.#state = "closed";
    this.#due.clear();
    this.#session?.close();
  }

  /** Null: as soon as a lane is free. Undefined: never. */
  #nextAttempt(
    { reply, isLoggedOut }: Exchange,
    write: Unacknowledged,
    isRefused: boolean,
  ): number | null | undefined {
    const { reader, lockMs } = this.#setting;
    if (this.#state === "closed" || this.#state === "reading") return undefined;
    const askedMs = retryAfterOf(reply);
    if (askedMs !== undefined || TRY_AGAIN.includes(reply?.status)) {
      write.deferredMs ??= reader.now();
      const waitedMs = reader.now() - write.deferredMs;
      const pauseMs = Math.max(askedMs ?? 0, RETRY_MS, Math.min(waitedMs, BACK_OFF_MAX_MS));
      return waitedMs < lockMs && pauseMs <= 2 * lockMs ? reader.now() + pauseMs : undefined;
    }
    const isUnanswered = reply === null || reply.status >= 500 || isLoggedOut === true;
    const hasAttemptsLeft = this.#state === "running" && write.retriesBesideService < RETRIES_MAX;
    if (isUnanswered && !isRefused && this.#slot !== undefined) write.isRetried = true;
    // A write that never arrived is no different from a new one.
    return isUnanswered && hasAttemptsLeft && !isRefused ? null : undefined;
  }

  #startLanes(): void {
    const slot = this.#slot;
    while (slot !== undefined && this.#running.size < Math.min(IN_FLIGHT, this.#waiting().length)) {
      const lane = this.#runLane(slot).finally(() => this.#running.delete(lane));
      this.#running.add(lane);
    }
  }

  #waiting(): readonly (readonly [id: number, dueMs: number | null])[] {
    return [...this.#due].filter(([, dueMs]) => this.#state !== "finishing" || dueMs === null);
  }

  /** Few lanes, which pause after a failure, keep an outage's retries from flooding the restart. */
  async #runLane(slot: Slot): Promise<void> {
    const { reader } = this.#setting;
    let hasFailed = true;
    while (this.#waiting().length > 0) {
      const served = this.acknowledged.length;
      if (hasFailed) await reader.pause(RETRY_MS);
      const [id] = this.#waiting().find(([, dueMs]) => (dueMs ?? 0) <= reader.now()) ?? [];
      hasFailed ||= id === undefined;
      if (id === undefined) continue;
      this.#due.delete(id);
      const write = this.#unacknowledged.get(id);
      const isServing = !hasFailed || this.acknowledged.length > served;
      if (write !== undefined && isServing) write.retriesBesideService += 1;
      hasFailed = (await this.#retry(slot, id)).kind !== "ok";
    }
  }

  #retry(slot: Slot, id: number): Promise<Ending> {
    const { target, choiceOf } = this.#setting;
    this.#session ??= requestEndpoint(target, (via, [, value]) =>
      this.send(via, Number(value)),
    ).dial({ timeoutMs: READ_TIMEOUT_MS });
    const session = this.#session;
    const choice = { ...choiceOf(id), role: "load", isRetry: true } as const;
    return new Promise((ended) => slot.start(choice, session, ended));
  }
}

/** Without its numbers, such as the id and a time. */
function lastRefusalOf({ log }: Write): string {
  const reply = log?.at(-1)?.reply;
  return `${reply?.status} ${withNumbersMasked(reply?.body ?? "")}`;
}

/** The header `Retry-After` of a refusal or a failure, which has seconds or a date. */
function retryAfterOf(reply: Exchange["reply"]): number | undefined {
  const text = reply !== null && reply.status >= 400 ? reply.headers["retry-after"] : undefined;
  if (text === undefined) return undefined;
  const sentAt = Date.parse(reply?.headers.date ?? "") || Date.now();
  const waitMs = /^\s*[\d.]+\s*$/.test(text) ? 1_000 * Number(text) : Date.parse(text) - sentAt;
  return Number.isNaN(waitMs) ? undefined : waitMs;
}
