/**
 * Random fault plans on two simulated VMs. Between the faults, an operator protects and unprotects
 * one of them, that is, adds and removes its second copy.
 */

import t from "tap";
import { damagesData } from "../../../chaos/faults/registry.ts";
import { completePlan, type Plan } from "../../../chaos/plan/plan.ts";
import { nameOfStep } from "../../../chaos/plan/steps.ts";
import { planSwarm } from "../../../chaos/random/draw-plan.ts";
import { forkRandom } from "../../../harness/workload/random/forked-random.ts";
import { passes } from "../../chaos/passes.ts";

const SEEDS = 30;
t.setTimeout(600_000);

function randomPlan(seed: number): Plan {
  const plan = planSwarm("everything", { seed, bed: "sim", level: seed % 2 === 0 ? 2 : 3 });
  const random = forkRandom(seed, "vms");
  const steps = plan.steps
    // An unprotected VM has only one copy, which cannot survive faults that damage its data.
    .filter((step) => !damagesData(nameOfStep(step)) && nameOfStep(step) !== "memory-bitflip")
    .flatMap((step, index) => {
      const change =
        index % 2 === 0
          ? { operator: "protect", level: 2 + random.below(2) }
          : { operator: "unprotect" };
      const { atMs, when } = step;
      const soon = { after: "calm", plusMs: random.below(2 ** random.below(11)) };
      return [
        { ...change, on: "active", vm: "vm2", atMs, when },
        { ...step, vm: `vm${1 + random.below(2)}`, atMs: null, when: soon },
      ];
    });
  const vms = [{}, { protected: random.below(3) === 0, preferred: "b" }];
  return completePlan({ ...plan, steps, topology: { ...plan.topology, vms } });
}

await t.test("no fault around a change of protection loses a write or blocks a VM", async (t) => {
  for (let seed = 1; seed <= SEEDS; seed += 1) await passes(t, randomPlan(seed), `seed ${seed}`);
});
