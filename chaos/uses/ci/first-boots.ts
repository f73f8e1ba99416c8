/**
 * Lets the runs of a batch share the slow first boot of a compose guest. Its first run becomes a
 * trial: it is copied, carries the proof of each request file, and then takes its faults. The runs
 * that count start from the copy.
 *
 * Those runs have a restarted application, whose proof would take for normal what only a first boot
 * does better. So a run boots by itself unless its file's proof learns the same on the copy, and all
 * do if the copy hides a failure of the trial.
 */
import { concernOf } from "../../../harness/check/concerns.ts";
import { counted } from "../../../harness/check/shared/wording.ts";
import { guestOf, isCheckpointed } from "../../../harness/guests/registry.ts";
import { removeRunFolder } from "../../../harness/record/run-folder.ts";
import { HarnessError } from "../../../harness/support/errors.ts";
import { traitsOf } from "../../../harness/workload/traits.ts";
import { groupBy } from "../../../reports/model/lists.ts";
import { faultOf } from "../../faults/registry.ts";
import type { Plan } from "../../plan/plan.ts";
import { isFaultStep } from "../../plan/steps.ts";
import { BootCopy } from "../../run/compose/boot-copy.ts";
import { differenceOf, type ProofOutline } from "../../run/compose/proof-outline.ts";
import type { Booted, BootSteps } from "../../run/compose/remote-run.ts";
import type { RunOutcome } from "../../run/run.ts";

/** A shorter boot is repeated, since the two further proofs of each file would take as long. */
const SLOW_BOOT_MS = 15_000;

export interface Attempt {
  readonly plan: Plan;
  readonly run: (steps?: BootSteps) => Promise<RunOutcome>;
  /** Gets the lines that explain a delay. */
  readonly say: (line: string) => void;
}

/** Equal for plans whose first boots store the same. */
function bootOf({ topology: { guest, options, level }, workload }: Plan): string {
  return JSON.stringify([guest, options, level, traitsOf(workload.name).replacesProbe]);
}

function crashesActiveHost({ steps, topology }: Plan): boolean {
  return steps.filter(isFaultStep).some((step) => {
    const effect = faultOf(step.fault)?.cause?.(step);
    const on = ("on" in step ? step.on : undefined) ?? "all";
    const targets: readonly unknown[] = ["active", "all", topology.preferred];
    return (effect === "crash" || effect === "power") && targets.includes(on);
  });
}

export class FirstBoots {
  readonly #shared = new Map<string, SharedBoot>();

  /**
   * The caller must `remove` it.
   * @param atOnce runs that all start together gain nothing from a copy
   */
  constructor(plans: readonly Plan[], atOnce: number) {
    // At Level 3 the first boot has ended before the guest serves.
    const copyable = plans.filter(
      ({ topology }) => guestOf(topology).source !== undefined && !isCheckpointed(topology),
    );
    for (const [boot, own] of groupBy(copyable, bootOf))
      if (own.length > atOnce) this.#shared.set(boot, new SharedBoot(own));
  }

  /** Only a trial that crashes the active host shows what a first boot leaves unflushed. */
  inOrder<Run>(runs: readonly Run[], planOf: (run: Run) => Plan): readonly Run[] {
    if (this.#shared.size === 0) return runs;
    const leads = (plan: Plan): boolean =>
      this.#shared.has(bootOf(plan)) && crashesActiveHost(plan);
    return [...new Set([...runs.filter((run) => leads(planOf(run))), ...runs])];
  }

  run(attempt: Attempt): Promise<RunOutcome> {
    return this.#shared.get(bootOf(attempt.plan))?.run(attempt) ?? attempt.run();
  }

  async remove(): Promise<void> {
    await Promise.all([...this.#shared.values()].map((boot) => boot.remove()));
  }
}

class SharedBoot {
  /** One for each request file. */
  readonly #loads: ReadonlyMap<string, Plan["workload"]>;
  /** What the first boot has taught each file, until the copy has taught it the same. */
  readonly #lessons = new Map<string, ProofOutline>();
  /** The workloads whose runs boot by themselves. */
  readonly #excluded = new Set<string>();
  #copy: BootCopy | undefined;
  /** Settles once it is known whether the other runs get a copy. */
  #decision: Promise<void> | undefined;

  constructor(plans: readonly Plan[]) {
    const loads = plans.map(({ workload }) => workload).filter((it) => traitsOf(it.name).requests);
    this.#loads = new Map(loads.map((load) => [load.name, load]));
  }

  async run(attempt: Attempt): Promise<RunOutcome> {
    if (this.#decision !== undefined) {
      await this.#decision;
      return (await this.#fromCopy(attempt)) ?? attempt.run();
    }
    let decide = (): void => undefined;
    this.#decision = new Promise((resolve) => {
      decide = resolve;
    });
    const outcome = await this.#runFirst(attempt, decide)
      .catch(async (error: unknown) => {
        await this.remove();
        throw error;
      })
      .finally(decide);
    return outcome ?? (await this.#fromCopy(attempt)) ?? attempt.run();
  }

  async remove(): Promise<void> {
    const copy = this.#copy;
    this.#copy = undefined;
    await copy?.remove();
  }

  /** Undefined if the run has yet to be made. */
  async #runFirst(attempt: Attempt, decide: () => void): Promise<RunOutcome | undefined> {
    const beforeLoad = async (booted: Booted): Promise<void> =>
      booted.tookMs < SLOW_BOOT_MS ? decide() : this.#prepare(booted, attempt);
    const trial = await attempt.run({ beforeLoad });
    if (this.#copy === undefined || trial.isInterrupted) {
      await this.remove();
      return trial;
    }
    const { verdict } = trial.verdict;
    if (verdict === "fail") attempt.say(`repeating the trial on the copy: ${reasonOf(trial)}`);
    const again = verdict === "fail" ? await this.#fromCopy(attempt) : undefined;
    const shown = again === undefined ? ["pass"] : failuresOf(again);
    if (failuresOf(trial).every((it) => shown.includes(it))) {
      discard(trial);
      return again;
    }
    if (again !== undefined) discard(again);
    attempt.say(`the trial on the first boot did not pass (${trial.folder}): ${reasonOf(trial)}`);
    attempt.say("each run boots by itself");
    await this.remove();
    // A repeat may miss the damage.
    return hasWrongData(trial) || again?.isInterrupted === true ? trial : undefined;
  }

  async #prepare(booted: Booted, { plan, say }: Attempt): Promise<void> {
    say(`the first boot took ${Math.round(booted.tookMs / 1_000)} s; copying it for all runs`);
    this.#copy = new BootCopy(booted.deployed.project);
    await this.#copy.take(booted.deployed, booted.host);
    const own = this.#loads.get(plan.workload.name);
    if (own !== undefined) say(`proving ${counted(this.#loads.size, "request file")} on it`);
    if (own !== undefined) this.#lessons.set(own.name, await booted.prove(own));
    for (const load of this.#loads.values()) {
      if (load === own) continue;
      // The file's own run reports why its proof fails.
      const outline = await booted.prove(load).catch(() => undefined);
      if (outline === undefined) this.#excluded.add(load.name);
      else this.#lessons.set(load.name, outline);
    }
  }

  /** Undefined if the run must boot by itself. */
  async #fromCopy({ plan, run, say }: Attempt): Promise<RunOutcome | undefined> {
    const { name } = plan.workload;
    const copy = this.#copy;
    if (copy === undefined || this.#excluded.has(name)) return undefined;
    const outcome = await run({
      onCreated: (created) => copy.giveTo(created),
      beforeLoad: (booted) => this.#requireSameProof(booted, name),
    });
    if (outcome.verdict.verdict !== "broken" || outcome.isInterrupted) return outcome;
    say(`booting again, without the copy: ${reasonOf(outcome)}`);
    this.#excluded.add(name);
    discard(outcome);
    return undefined;
  }

  async #requireSameProof(booted: Booted, name: string): Promise<void> {
    const [first, load] = [this.#lessons.get(name), this.#loads.get(name)];
    if (first === undefined || load === undefined) return;
    const difference = differenceOf(first, await booted.prove(load));
    if (difference !== undefined)
      throw new HarnessError(
        "WORKLOAD_FAILED",
        `after a restart, a write differs at ${difference}`,
        {
          hint: "Run this file alone.",
        },
      );
    this.#lessons.delete(name);
  }
}

/** The verdict and the failed checks. */
function failuresOf({ verdict: { verdict, checks } }: RunOutcome): readonly string[] {
  return [verdict, ...checks.filter((check) => check.verdict === "fail").map(({ name }) => name)];
}

/** The pause for the copy can explain any other failure. */
function hasWrongData({ verdict }: RunOutcome): boolean {
  return verdict.checks.some((check) => check.verdict === "fail" && concernOf(check) === "data");
}

function reasonOf({ verdict: { verdict, broken, checks } }: RunOutcome): string {
  const check = checks.find((it) => it.verdict === verdict);
  const reason = broken?.message ?? (check === undefined ? verdict : `${check.name}: ${check.why}`);
  return reason.split("\n")[0] ?? verdict;
}

function discard({ folder }: RunOutcome): void {
  removeRunFolder(folder);
}
