/**
 * The search of `faultline shrink`. It reduces a plan (a run's exact steps, cluster and load) for
 * as long as the caller's `fails` reports the same failure. It tries fewer steps, simpler steps, a
 * smaller cluster, less load and less time, until none helps.
 */
import { canonicalJson } from "../../../harness/record/json.ts";
import type { Plan } from "../../plan/plan.ts";
import { ddmin, firstFailing } from "./ddmin.ts";
import {
  keepSteps,
  shorterTimes,
  simplerLoads,
  simplerSteps,
  simplerTopologies,
  withStep,
} from "./simpler.ts";

/** A run that failed for the reason that is looked for. */
export interface Failure {
  /** When each step ran, counted from the end of the baseline; null if it did not. */
  readonly takenAtMs: readonly (number | null)[];
}

export interface ShrinkOptions {
  /** Runs a plan. Null: it passes, or fails for another reason. */
  readonly fails: (plan: Plan) => Promise<Failure | null>;
  /** For real runs, where shorter faults and less load only make a failure rarer. */
  readonly dropsStepsOnly?: boolean;
  /** Once this returns true, no further run starts. */
  readonly isOver: () => boolean;
  /** Called after each run. */
  readonly onTry: (state: ShrinkState) => void;
}

export interface ShrinkState {
  /** Steps of the smallest plan so far. */
  readonly steps: number;
  /** Runs so far. */
  readonly tries: number;
  readonly phase: "steps" | "fields" | "topology" | "load" | "time";
  /** The run failed, so its plan is the smallest one now. */
  readonly isSmaller: boolean;
}

export interface Shrunk {
  readonly plan: Plan;
  readonly tries: number;
  /** True if no further change keeps the failure. False if `isOver` ended the search. */
  readonly isDone: boolean;
}

/** @param failure the known result of `plan`, which is not run again */
export function shrinkPlan(plan: Plan, failure: Failure, options: ShrinkOptions): Promise<Shrunk> {
  return new Shrinker(plan, failure, options).run();
}

class Shrinker {
  plan: Plan;
  tries = 0;
  #failure: Failure;
  #phase: ShrinkState["phase"] = "steps";
  readonly #options: ShrinkOptions;
  readonly #seen: Set<string>;

  constructor(plan: Plan, failure: Failure, options: ShrinkOptions) {
    this.plan = plan;
    this.#failure = failure;
    this.#options = options;
    this.#seen = new Set([canonicalJson(plan)]);
  }

  async run(): Promise<Shrunk> {
    for (let before: Plan | null = null; before !== this.plan && !this.#options.isOver(); ) {
      before = this.plan;
      await this.#dropSteps();
      if (this.#options.dropsStepsOnly === true) break;
      this.#phase = "fields";
      for (let place = 0; place < this.plan.steps.length; place += 1) await this.#simplify(place);
      await this.#whileAny("topology", simplerTopologies);
      await this.#whileAny("load", simplerLoads);
      await this.#whileAny("time", shorterTimes);
    }
    return { plan: this.plan, tries: this.tries, isDone: !this.#options.isOver() };
  }

  async #dropSteps(): Promise<void> {
    this.#phase = "steps";
    const { takenAtMs } = this.#failure;
    const taken = places(this.plan).filter((place) => takenAtMs[place] !== null);
    // Steps that had not run by the failure cannot be its cause.
    if (taken.length < this.plan.steps.length) await this.#try(keepSteps(this.plan, taken));
    if (this.plan.steps.length > 0) await this.#try(keepSteps(this.plan, []));
    const base = this.plan;
    await ddmin(places(base), (part) => this.#try(keepSteps(base, part)));
  }

  async #simplify(place: number): Promise<void> {
    await this.#whileAny("fields", (plan) => {
      const step = plan.steps[place];
      if (step === undefined) return [];
      const taken = this.#failure.takenAtMs[place] ?? null;
      return simplerSteps(step, taken).map((simpler) => withStep(plan, place, simpler));
    });
  }

  /** Applies the first change that still fails, then starts over. */
  async #whileAny(
    phase: ShrinkState["phase"],
    proposals: (plan: Plan) => readonly Plan[],
  ): Promise<void> {
    this.#phase = phase;
    let kept: Plan | null;
    do kept = await firstFailing(proposals(this.plan), (plan) => this.#try(plan));
    while (kept !== null);
  }

  /** Keeps the plan and returns true if it fails. No plan is run twice. */
  async #try(plan: Plan): Promise<boolean> {
    const { fails, isOver, onTry } = this.#options;
    const key = canonicalJson(plan);
    if (this.#seen.has(key) || isOver()) return false;
    this.#seen.add(key);
    const failure = await fails(plan);
    this.tries += 1;
    if (failure !== null) {
      this.plan = plan;
      this.#failure = failure;
    }
    const steps = this.plan.steps.length;
    const isSmaller = failure !== null;
    onTry({ steps, tries: this.tries, phase: this.#phase, isSmaller });
    return isSmaller;
  }
}

function places(plan: Plan): readonly number[] {
  return plan.steps.map((_, place) => place);
}
