/**
 * A run whose faults are chosen by code, as in a test suite or a parameter sweep. The caller ends
 * it with `judge`, which runs the checkers, or with `abandon`. Either writes the steps that were
 * taken into the plan, so that the record can be checked again like a scenario's.
 */
import type { VerdictDocument } from "../../harness/record/types.ts";
import { has, type Rig } from "../../harness/rig/rig.ts";
import type { Plan } from "../plan/plan.ts";
import { allowForStarvation, conclude, type EndedRun } from "./conclude.ts";
import { Interrupted } from "./interruptible-rig.ts";
import { RunSession, type SessionOptions } from "./session.ts";

type Origin = Pick<EndedRun, "commit" | "replay" | "checkers">;

export class ScriptedSession extends RunSession {
  readonly #origin: Origin;
  #isEnded = false;

  constructor(rig: Rig, { commit, replay, checkers, ...options }: SessionOptions & Origin) {
    super(rig, options);
    this.#origin = { commit, replay, checkers };
  }

  /** The `atMs` of a step that is taken now. */
  elapsedMs(): number {
    return Math.round(this.rig.now() / 1_000);
  }

  /** Ends the fault phase once the cluster is in this state. Idempotent. */
  async recover(state: "redundant" | "served"): Promise<void> {
    this.#completePlan(state === "served" ? "service" : this.#redundantState());
    await this.endFaultPhase();
  }

  /**
   * Finishes the run once the cluster is in this state, stops it and stores the verdict.
   * @param afterChecks uses the cluster once more, after its clients have stopped
   * @throws HarnessError LEFTOVERS
   */
  async judge(
    state: "redundant" | "served",
    afterChecks?: () => Promise<void>,
  ): Promise<VerdictDocument> {
    await this.recover(state);
    await this.finish(this.#origin.checkers);
    if (afterChecks !== undefined) {
      // The last audit has left the hosts paused.
      await this.rig.release();
      await afterChecks();
    }
    return this.#end(null);
  }

  /**
   * Stops the cluster without checking it. Does nothing after `judge`.
   * @param failure why the run cannot go on, for its stored verdict
   * @throws HarnessError LEFTOVERS
   */
  async abandon(failure: unknown = new Interrupted("interrupted")): Promise<void> {
    if (this.#isEnded) return;
    try {
      this.#completePlan(this.plan.converge);
    } finally {
      await this.#end(failure);
    }
  }

  /** For `afterChecks`. It is not stored, and a starved machine may yet excuse a failure. */
  verdictSoFar(): VerdictDocument {
    const { plan, record, unguardedRig: rig } = this;
    return conclude({ ...this.#origin, plan, record, rig, failure: null });
  }

  async #end(failure: unknown): Promise<VerdictDocument> {
    this.#isEnded = true;
    const { plan, record, unguardedRig: rig } = this;
    const store = async (cause: unknown): Promise<VerdictDocument> => {
      const run = { ...this.#origin, plan, record, rig, failure: cause };
      const verdict = await allowForStarvation(conclude(run), run, this.machine);
      record.close(verdict, {});
      return verdict;
    };
    try {
      await this.stop();
    } catch (error: unknown) {
      await store(failure ?? error);
      throw error;
    }
    return store(failure);
  }

  #completePlan(converge: Plan["converge"]): void {
    this.plan = { ...this.plan, steps: this.injections.all.map(({ step }) => step), converge };
    this.record.rewritePlan(this.plan);
  }

  #redundantState(): Plan["converge"] {
    if (!has(this.rig, "pair")) return "redundant";
    const { quorum, peerLoss } = this.plan.topology;
    return quorum === "none" && peerLoss === "preferred" ? "pre-elected" : "duplex";
  }
}
