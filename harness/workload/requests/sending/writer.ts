/**
 * Sends the checked writes of a `.http` request file, and remembers each for the read-back. With
 * `# @retry` it sends an unanswered write again. A retry is an operation of its own in the history,
 * so downtime is measured by first attempts alone.
 */
import type { Micros } from "../../../record/types.ts";
import type { Clock, Ending, Endpoint, SystemSession } from "../../../rig/connection.ts";
import { type HttpSender, requestEndpoint } from "../../clients/http.ts";
import type { KeyValueChoice } from "../../history/choice.ts";
import { createSlotPool, type Recorder, type Slot } from "../../history/recorder.ts";
import type { Exchange, Submission, Write } from "./application.ts";
import { IN_FLIGHT, READ_TIMEOUT_MS, RETRY_MS, type Reader } from "./search.ts";

/** A client gives up on a write that has failed this often while the application took others. */
const RETRIES_MAX = 5;

export interface WriterSetting {
  readonly reader: Reader;
  readonly clock: Clock;
  readonly target: Endpoint;
  /** Gets the retries. Without it, none is sent. */
  readonly recorder: Recorder | undefined;
  readonly choiceOf: (id: number) => KeyValueChoice;
  readonly onAcknowledged: () => void;
}

interface Unacknowledged {
  readonly submission: Submission;
  retriesBesideService: number;
}

export class Writer {
  readonly acknowledged: Write[] = [];
  /** Every id, also of writes that were refused. */
  readonly ids: number[] = [];
  readonly #setting: WriterSetting;
  readonly #unacknowledged = new Map<number, Unacknowledged>();
  /** The ids that wait for a retry, in order. */
  readonly #due = new Set<number>();
  readonly #slot: Slot | undefined;
  #session: SystemSession | undefined;
  #lanes = 0;
  #state: "running" | "finishing" | "closed" = "running";

  constructor(setting: WriterSetting) {
    this.#setting = setting;
    this.#slot = setting.recorder && createSlotPool(setting.recorder);
  }

  /** The writes without an acknowledgement that may be stored in full. */
  get open(): readonly Write[] {
    return [...this.#unacknowledged.values()]
      .filter(({ submission }) => submission.mayBeComplete)
      .map(({ submission: { id, picked } }) => ({ id, picked, isOpen: true }));
  }

  /** Sends a new write, or the rest of one that has failed. */
  async send(via: HttpSender, id: number): Promise<Ending> {
    const { application } = this.#setting.reader;
    const earlier = this.#unacknowledged.get(id);
    const write = earlier ?? { submission: application.begin(id), retriesBesideService: 0 };
    const { submission } = write;
    if (earlier === undefined) this.ids.push(id);
    this.#unacknowledged.set(id, write);
    const exchange = await application.submit(via, submission);
    const { failure, picked, doubt } = exchange;
    if (failure === null) {
      this.#unacknowledged.delete(id);
      this.acknowledged.push({ id, picked, doubt, isRetried: earlier !== undefined });
      this.#setting.onAcknowledged();
      return { kind: "ok", value: null };
    }
    // A write that never arrived is no different from a new one.
    if (earlier === undefined && failure.kind === "fail") this.#unacknowledged.delete(id);
    else if (this.#state === "running" && isRetried(exchange, write)) this.#retryLater(id);
    const isCut = failure.kind === "info" && !submission.mayBeComplete;
    return isCut ? { ...failure, details: { isCut } } : failure;
  }

  /** Gives each waiting write one more attempt. No retry is in flight afterwards. */
  async finish(deadline: Micros): Promise<void> {
    if (this.#state !== "running") return;
    this.#state = "finishing";
    if (this.#lanes > 0) await this.#setting.clock.until(() => this.#lanes === 0, deadline);
    this.close();
  }

  close(): void {
    this.#state = "closed";
    this.#due.clear();
    this.#session?.close();
  }

  #retryLater(id: number): void {
    if (this.#slot === undefined) return;
    this.#due.add(id);
    if (this.#lanes < IN_FLIGHT) void this.#runLane(this.#slot);
  }

  /** Few lanes, which pause after a failure, keep an outage's retries from flooding the restart. */
  async #runLane(slot: Slot): Promise<void> {
    const { reader } = this.#setting;
    this.#lanes += 1;
    let hasFailed = true;
    while (this.#due.size > 0) {
      const served = this.acknowledged.length;
      if (hasFailed) await reader.pause(RETRY_MS);
      const [id] = this.#due;
      if (id === undefined) break;
      this.#due.delete(id);
      const write = this.#unacknowledged.get(id);
      const isServing = !hasFailed || this.acknowledged.length > served;
      if (write !== undefined && isServing) write.retriesBesideService += 1;
      hasFailed = (await this.#retry(slot, id)).kind !== "ok";
    }
    this.#lanes -= 1;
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

function isRetried({ request, reply }: Exchange, write: Unacknowledged): boolean {
  const isUnanswered = reply === null || reply.status >= 500;
  return (
    request.flags.includes("retry") && isUnanswered && write.retriesBesideService < RETRIES_MAX
  );
}
