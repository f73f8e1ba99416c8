/**
 * Tests the candidates of `faultline shrink` on real processes. The same plan need not fail every
 * time there, so each candidate gets several runs.
 */
import { rmSync } from "node:fs";
import { FAULTLINE, quoted, shortPath } from "../../../harness/support/command-line.ts";
import { decodeError, type SentError } from "../../../harness/support/errors.ts";
import type { Plan } from "../../plan/plan.ts";
import type { RunPlan } from "../../uses/ci/plan-runs.ts";
import type { Place } from "../../uses/ci/types.ts";
import { reasonOf } from "../replay/reason.ts";
import type { Failure } from "./shrink-plan.ts";

export interface TrialOptions {
  /** The checks that failed in the recorded run. */
  readonly reason: readonly string[];
  /** Runs of a plan before it counts as passing. */
  readonly times: number;
  readonly runPlan: RunPlan;
  readonly place: Pick<Place, "cwd" | "signal">;
  /** The flags that a replay needs, each after a space. */
  readonly flags: string;
}

/** How often a plan failed as the recorded run did. */
export interface Reproduction {
  readonly failed: number;
  readonly of: number;
}

/** A broken run (the harness failed) is repeated. This many in a row end the search. */
const BROKEN_MAX = 3;

export class RealTrials {
  /** The checks that must fail. Others may fail too. */
  readonly wanted: readonly string[];
  /** The folder of the latest run that failed them. All other records are removed. */
  record: string | null = null;
  readonly #options: TrialOptions;
  #brokenInRow = 0;

  constructor(options: TrialOptions) {
    this.#options = options;
    // Whether a lost write also breaks linearizability depends on what the clients happen to read.
    this.wanted = options.reason.includes("durability") ? ["durability"] : options.reason;
  }

  /** Stops at the first run that fails. */
  async fails(plan: Plan): Promise<Failure | null> {
    for (let run = 0; run < this.#options.times; run += 1) {
      const hasFailed = await this.#run(plan);
      if (hasFailed === null) break;
      // The times of a real run vary, so every step counts as a possible cause.
      if (hasFailed) return { takenAtMs: plan.steps.map(() => 0) };
    }
    return null;
  }

  /**
   * Measures how often the final plan fails. It uses new runs: those of the search are biased,
   * since a failure selected the plan.
   */
  async measure(plan: Plan, onRun: (so: Reproduction) => void): Promise<Reproduction> {
    let count = { failed: 0, of: 0 };
    while (count.of < this.#options.times) {
      const hasFailed = await this.#run(plan);
      if (hasFailed === null) break;
      count = { failed: count.failed + Number(hasFailed), of: count.of + 1 };
      onRun(count);
    }
    return count;
  }

  /**
   * @returns null after Ctrl-C
   * @throws HarnessError of the last broken run, if several in a row are broken
   */
  async #run(plan: Plan): Promise<boolean | null> {
    const { runPlan, place, flags } = this.#options;
    if (place.signal.aborted) return null;
    const { verdict, folder, isInterrupted } = await runPlan(plan, {
      replayOf: (path) => `${FAULTLINE} replay ${quoted(shortPath(path, place.cwd))}${flags}`,
      onProgress: () => undefined,
    });
    this.#brokenInRow = verdict.broken === null ? 0 : this.#brokenInRow + 1;
    if (this.#brokenInRow === BROKEN_MAX) throw decodeError(verdict.broken as SentError);
    const reason = reasonOf(verdict.checks);
    const hasFailed = this.wanted.every((check) => reason.includes(check));
    const surplus = hasFailed ? this.record : folder;
    if (surplus !== null) rmSync(surplus, { recursive: true, force: true });
    if (hasFailed) this.record = folder;
    if (isInterrupted) return null;
    return verdict.broken === null ? hasFailed : this.#run(plan);
  }
}
