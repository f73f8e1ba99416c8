/**
 * One stack of a service table: the running services of a compose file. Starting them takes longer
 * the more there are, so cells share a stack for as long as they pass.
 */
import { counted } from "../../../../harness/check/shared/wording.ts";
import { usesDisks } from "../../../../harness/record/cells.ts";
import type { Spare } from "../../../../harness/rig/definition.ts";
import { HarnessError } from "../../../../harness/support/errors.ts";
import { traitsOf } from "../../../../harness/workload/traits.ts";
import type { CellPlan } from "../../../plan/cells.ts";
import { withChosenRate } from "../../../plan/rate.ts";
import type { Task } from "../plan-batch.ts";
import { entryOf, longWaitsOf } from "../run-batch.ts";
import { KnownServices } from "../skipped-cells.ts";
import { type Attempt, isClean } from "./repeats.ts";

export interface CellTask extends Task {
  readonly cell: CellPlan | undefined;
}

/** What the stacks of one table have in common. */
export class TableFacts {
  readonly services = new KnownServices();
  readonly progress: (line: string) => void;
  /** The request rate that the first healthy cell chose. Later cells reuse it to be comparable. */
  rate: number | undefined;

  constructor(progress: (line: string) => void) {
    this.progress = progress;
  }

  learnRate(rate: number | undefined): void {
    if (rate === undefined || this.rate !== undefined) return;
    this.rate = rate;
    this.progress(`load: ${counted(rate, "request")} a second (--rate sets another)`);
  }
}

export class SharedStack {
  /** The next cell can use the running services. Otherwise it starts new ones. */
  isReusable = false;
  readonly #facts: TableFacts;
  /** Holds the running services between two cells, in `parked`. */
  readonly #spare: Spare = { parked: null };
  /** The cells that they have been through. */
  #served: readonly CellTask[] = [];

  constructor(facts: TableFacts) {
    this.#facts = facts;
  }

  /** Null if it was interrupted. On simulated disks, which are slower, a run chooses its own rate. */
  async run(task: CellTask): Promise<Attempt<CellTask> | null> {
    const { scenario, seed, cell } = task;
    const facts = this.#facts;
    const hasDisks = usesDisks(cell?.fault);
    if (hasDisks || !this.isReusable) await this.discard();
    const plan = withChosenRate(scenario.planFor(seed), hasDisks ? undefined : facts.rate);
    const setsRate = !hasDisks && plan.workload.choosesRate === true;
    const onProgress = longWaitsOf(scenario.name, facts.progress);
    const began = performance.now();
    const outcome = await scenario.run(plan, onProgress, { spare: this.#spare });
    const run = entryOf(scenario.title, plan, outcome, began);
    if (setsRate) facts.learnRate(run.verdict.rate);
    facts.services.learn(run.verdict, this.#spare.parked);
    const before = this.#served;
    this.#served = [...before, task];
    // Other workloads reuse their keys, so an earlier cell's data could hide a lost write.
    this.isReusable =
      isClean(run) && traitsOf(plan.workload.name).replacesProbe && this.#spare.parked !== null;
    return outcome.isInterrupted && outcome.verdict.verdict !== "fail" ? null : { run, before };
  }

  /** @throws HarnessError LEFTOVERS */
  async discard(): Promise<void> {
    const { parked } = this.#spare;
    this.#spare.parked = null;
    this.#served = [];
    this.isReusable = false;
    const left = (await parked?.teardown()) ?? [];
    if (left.length === 0) return;
    throw new HarnessError("LEFTOVERS", `still running: ${left.join("; ")}`, {
      hint: "Remove these manually before the next run.",
    });
  }
}
