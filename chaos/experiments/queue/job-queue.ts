/**
 * Submits one command's jobs to BullMQ and collects their results. It covers one lane: the queue of
 * one system's simulated or real runs. Several commands can share a lane and its workers.
 */
import { Queue } from "#bullmq";
import { type Lane, queueName } from "./lanes.ts";
import type { QueueServer } from "./server.ts";

/** Seconds for which results are kept, so that a killed command can collect them on `--resume`. */
const KEEP = { age: 7 * 24 * 3_600 };
const JOB_OPTIONS = { attempts: 3, removeOnComplete: KEEP, removeOnFail: KEEP };
/** BullMQ copies every result into a stream of events, which nothing here reads. */
const STREAMS = { events: { maxLen: 0 } };
/**
 * Only a window of the jobs is queued at a time. Commands therefore take turns, and the jobs of a
 * killed command soon run out.
 */
const WINDOW = { min: 16, perThread: 4 };

export interface QueuedJob {
  readonly id: string;
  /** For the worker's output. */
  readonly name: string;
  readonly data: object;
}

export interface Finished<Job> {
  readonly job: Job;
  /** What the worker returned. It crossed the network, so it must be validated. */
  readonly value: unknown;
  /** Why there is no valid value. */
  readonly why: string;
}

export class JobQueue<Job extends QueuedJob> {
  readonly #server: QueueServer;
  readonly #queue: Queue<object, unknown>;
  /** By id: the jobs whose results have not been collected. */
  readonly #pending = new Map<string, Job>();

  constructor(server: QueueServer, lane: Lane) {
    this.#server = server;
    const options = { ...server.options, defaultJobOptions: JOB_OPTIONS, streams: STREAMS };
    this.#queue = new Queue(queueName(server.build, lane), options);
    // The request that runs into a connection error reports it.
    this.#queue.on("error", () => undefined);
  }

  get size(): number {
    return this.#pending.size;
  }

  /** How many more jobs to add, for this many parallel runs. */
  roomFor(threads: number): number {
    return Math.max(0, Math.max(WINDOW.min, WINDOW.perThread * threads) - this.size);
  }

  /** Idempotent: BullMQ ignores a job whose id it already has, even a finished one. */
  async add(jobs: readonly Job[]): Promise<void> {
    for (const job of jobs) this.#pending.set(job.id, job);
    const bulk = jobs.map(({ id, name, data }) => ({ name, data, opts: { jobId: id } }));
    if (bulk.length > 0) await this.#server.reply(this.#queue.addBulk(bulk));
  }

  /** Adds again the jobs that the server has lost, as it does in a restart without persistence. */
  async restore(): Promise<void> {
    const known = await this.#idsIn(["waiting", "active", "completed", "failed"]);
    await this.add([...this.#pending.values()].filter(({ id }) => !known.has(id)));
  }

  /** Removes the jobs that no worker has started. */
  async withdraw(): Promise<void> {
    const started = await this.#idsIn(["active", "completed", "failed"]);
    await this.#remove([...this.#pending.keys()].filter((id) => !started.has(id)));
  }

  /** Passes finished jobs to `store`, and removes them from the server only afterwards. */
  async collect(
    store: (finished: readonly Finished<Job>[]) => Promise<void> | void,
  ): Promise<void> {
    const ids = await this.#idsIn(["completed", "failed"]);
    const own = [...this.#pending.values()].filter(({ id }) => ids.has(id));
    if (own.length === 0) return;
    await store(await Promise.all(own.map((job) => this.#finished(job))));
    await this.#remove(own.map(({ id }) => id));
  }

  async #finished(job: Job): Promise<Finished<Job>> {
    const stored = await this.#server.reply(this.#queue.getJob(job.id));
    const why = stored?.failedReason ?? "the result is missing or malformed";
    return { job, value: stored?.returnvalue, why };
  }

  async #idsIn(states: Parameters<Queue["getRanges"]>[0]): Promise<ReadonlySet<string>> {
    return new Set(await this.#server.reply(this.#queue.getRanges(states, 0, -1)));
  }

  /** A job that a worker has just locked cannot be removed, and stays pending. */
  async #remove(ids: readonly string[]): Promise<void> {
    const removed = await this.#server.reply(Promise.all(ids.map((id) => this.#queue.remove(id))));
    for (const [index, id] of ids.entries()) if (removed[index] === 1) this.#pending.delete(id);
    // BullMQ trims only approximately, and only before it adds the next event.
    await this.#server.reply(this.#server.redis.xtrim(this.#queue.toKey("events"), "MAXLEN", 0));
  }
}
