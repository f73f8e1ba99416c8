/**
 * Runs the jobs that a `faultline worker` takes from the queue. A job is either a range of
 * simulated seeds, or the plan of one run. Run folders are sent back as part of the result.
 */

import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import * as v from "valibot";
import { type Job, UnrecoverableError, WaitingError } from "#bullmq";
import { type PackedFile, packFiles } from "../../../harness/bed/compose/packed-files.ts";
import { messageOf } from "../../../harness/support/errors.ts";
import type { RunOutcome } from "../../run/run.ts";
import { type Jobs, openJobs } from "../../uses/ci/jobs.ts";
import { planRunner } from "../../uses/ci/plan-runs.ts";
import type { Place } from "../../uses/ci/types.ts";
import { type Admitted, admit, type OwnSystems } from "./admit.ts";
import { type PlanResult, resultsSchema, type SeedResult, seedsIn } from "./messages.ts";

/** The largest run folder to send, in characters of Base64. Redis accepts values up to 512 MB. */
const RECORD_MAX = 200_000_000;

type Of<Kind> = Extract<Admitted, { readonly kind: Kind }>;

/** Simulations run on other threads, which leaves this one free to renew the jobs' locks. */
export class JobRunner {
  readonly #systems: OwnSystems;
  readonly #threads: number;
  readonly #place: Place;
  readonly #turns = new Turns();
  readonly #out = mkdtempSync(join(tmpdir(), "faultline-worker-"));
  #pool: Jobs | null = null;

  constructor(systems: OwnSystems, threads: number, place: Place) {
    this.#systems = systems;
    this.#threads = threads;
    this.#place = place;
  }

  /** Waits for the runs in progress. A real cluster takes a while to stop. */
  idle(): Promise<void> {
    return this.#turns.alone(() => Promise.resolve());
  }

  async close(): Promise<void> {
    await this.#pool?.close();
    rmSync(this.#out, { recursive: true, force: true });
  }

  /** @param onStart called when it is the job's turn */
  async run(job: Job<unknown>, onStart: () => void): Promise<unknown> {
    const admitted = this.#admit(job.data);
    const act = async (): Promise<unknown> => {
      if (this.#place.signal.aborted) return null;
      onStart();
      return admitted.kind === "plan" ? this.#runPlan(admitted) : this.#runRange(admitted);
    };
    const isReal = admitted.kind === "plan" && admitted.isReal;
    const result = await (isReal ? this.#turns.alone(act) : this.#turns.shared(act));
    if (result !== null) return result;
    await job.moveToWait(job.token);
    throw new WaitingError();
  }

  #admit(data: unknown): Admitted {
    try {
      return admit(data, this.#systems);
    } catch (error: unknown) {
      throw new UnrecoverableError(`refused: ${messageOf(error)}`);
    }
  }

  /** Null if it was interrupted. */
  async #runRange({ job }: Of<"range">): Promise<SeedResult[] | null> {
    const { profile, level, guest, workload, commit, ...range } = job;
    const settings = { level: level === 2 ? undefined : level, guest, workload };
    const asked = { ...settings, name: `swarm/${profile}`, commit, out: this.#out, isLean: true };
    const results: unknown[] = [];
    for (const seed of seedsIn(range)) {
      const began = performance.now();
      const outcome = await this.#simulate(asked, seed);
      if (outcome.isInterrupted) return null;
      const { verdict, covered, folder } = outcome;
      const files = takeRecord(folder);
      results.push({ seed, busyMs: performance.now() - began, verdict, covered, files });
    }
    // Parsing drops the fields of the verdict that a campaign does not need.
    return v.parse(resultsSchema, results);
  }

  /** Null if it was interrupted. */
  async #runPlan({ plan, commit, isReal }: Of<"plan">): Promise<PlanResult | null> {
    const asked = { name: plan.scenario, commit, out: this.#out };
    const how = { replayOf: () => "", onProgress: () => undefined };
    const began = performance.now();
    const { folder, isInterrupted } = await (isReal
      ? planRunner(asked, this.#place)(plan, how)
      : this.#simulate(asked, plan.seed, plan));
    const tookMs = Math.round(performance.now() - began);
    return isInterrupted ? null : { tookMs, files: takeRecord(folder) };
  }

  #simulate(...run: Parameters<Jobs["runners"][number]>): Promise<RunOutcome> {
    this.#pool ??= openJobs(this.#threads, this.#place);
    return this.#pool.runners[0]?.(...run) ?? Promise.reject(new Error("there is no thread"));
  }
}

/** Packs a run's folder and removes it. A record that is too large to send loses its disks. */
function takeRecord(folder: string): readonly PackedFile[] {
  if (folder === "") return [];
  const files = packFiles(folder, "");
  rmSync(folder, { recursive: true });
  const size = files
    .flatMap(({ pieces }) => pieces)
    .reduce((sum, [, text]) => sum + text.length, 0);
  return size <= RECORD_MAX ? files : files.filter(({ path }) => !path.endsWith(".disk"));
}

/**
 * Lets simulated runs share a worker, and gives a real run the whole of it, in order of arrival.
 */
export class Turns {
  #lastAlone: Promise<unknown> = Promise.resolve();
  readonly #sharing = new Set<Promise<unknown>>();

  shared<Value>(act: () => Promise<Value>): Promise<Value> {
    const result = this.#lastAlone.then(act);
    const ended: Promise<unknown> = Promise.allSettled([result]).then(() =>
      this.#sharing.delete(ended),
    );
    this.#sharing.add(ended);
    return result;
  }

  alone<Value>(act: () => Promise<Value>): Promise<Value> {
    const result = Promise.all([this.#lastAlone, ...this.#sharing]).then(act);
    this.#lastAlone = Promise.allSettled([result]);
    return result;
  }
}
