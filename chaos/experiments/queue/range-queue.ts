/** One campaign's jobs in the queue. Several campaigns can share a queue and its workers. */
import { Queue } from "bullmq";
import * as v from "valibot";
import type { CampaignState } from "../../../harness/record/campaign-file.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import type { SeedRange } from "../batch/types.ts";
import { resultsSchema, type SeedResult, seedsIn } from "./messages.ts";
import type { QueueServer } from "./server.ts";

/** How long results wait for a killed campaign to be resumed, in seconds. */
const KEEP = { age: 7 * 24 * 3_600 };
const JOB_OPTIONS = { attempts: 3, removeOnComplete: KEEP, removeOnFail: KEEP };

export class RangeQueue {
  readonly #server: QueueServer;
  readonly #queue: Queue<object, unknown>;
  readonly #campaignId: string;
  readonly #settings: Pick<CampaignState, "profile" | "level" | "guest" | "workload" | "commit">;
  /** By job id: the ranges whose results have not been collected. */
  readonly #pending = new Map<string, SeedRange>();

  constructor(server: QueueServer, campaignId: string, state: CampaignState) {
    const { profile, level, guest, workload, commit } = state;
    this.#server = server;
    this.#campaignId = campaignId;
    this.#settings = { profile, level, guest, workload, commit };
    this.#queue = new Queue(server.build, { ...server.options, defaultJobOptions: JOB_OPTIONS });
    // The request that runs into a connection error reports it.
    this.#queue.on("error", () => undefined);
  }

  get size(): number {
    return this.#pending.size;
  }

  /** Idempotent: BullMQ ignores a job whose id it already has, even a finished one. */
  async add(ranges: readonly SeedRange[]): Promise<void> {
    const jobs = ranges.map((range) => {
      const jobId = `${this.#campaignId}-${range.first}`;
      this.#pending.set(jobId, range);
      const name = `swarm/${this.#settings.profile}, seeds ${range.first}..${range.last}`;
      return { name, data: { ...this.#settings, ...range }, opts: { jobId } };
    });
    if (jobs.length > 0) await this.#server.reply(this.#queue.addBulk(jobs));
  }

  /** Adds again the jobs that the server has lost, as it does in a restart without persistence. */
  async restore(): Promise<void> {
    const known = await this.#idsIn(["waiting", "active", "completed", "failed"]);
    await this.add([...this.#pending].flatMap(([id, range]) => (known.has(id) ? [] : range)));
  }

  /** Removes the jobs that no worker has started. */
  async withdraw(): Promise<void> {
    const started = await this.#idsIn(["active", "completed", "failed"]);
    await this.#remove([...this.#pending.keys()].filter((id) => !started.has(id)));
  }

  /**
   * Passes finished results to `store`, and removes them from the server only afterwards.
   *
   * @throws HarnessError WORKER_FAILED
   */
  async collect(store: (results: readonly SeedResult[]) => void): Promise<void> {
    const finished = await this.#idsIn(["completed", "failed"]);
    const own = [...this.#pending].filter(([id]) => finished.has(id));
    if (own.length === 0) return;
    const results = await Promise.all(own.map(([id, range]) => this.#resultsOf(id, range)));
    store(results.flat());
    await this.#remove(own.map(([id]) => id));
  }

  async #resultsOf(id: string, range: SeedRange): Promise<readonly SeedResult[]> {
    const job = await this.#server.reply(this.#queue.getJob(id));
    const { success, output } = v.safeParse(resultsSchema, job?.returnvalue);
    if (success && output.map(({ seed }) => seed).join() === seedsIn(range).join()) return output;
    await this.#remove([id]);
    const why = job?.failedReason ?? "the result is missing or malformed";
    throw new HarnessError("WORKER_FAILED", `seeds ${range.first}..${range.last}: ${why}`, {
      hint: "Read the workers' output, then continue with --resume.",
    });
  }

  async #idsIn(states: Parameters<Queue["getRanges"]>[0]): Promise<ReadonlySet<string>> {
    return new Set(await this.#server.reply(this.#queue.getRanges(states, 0, -1)));
  }

  /** A job that a worker has just locked cannot be removed, and stays pending. */
  async #remove(ids: readonly string[]): Promise<void> {
    const removed = await this.#server.reply(Promise.all(ids.map((id) => this.#queue.remove(id))));
    for (const [index, id] of ids.entries()) if (removed[index] === 1) this.#pending.delete(id);
  }
}
