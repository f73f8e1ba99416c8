/**
 * The checkers and invariants catch real bugs. A mutant is the program with one deliberate bug.
 * Here a few mutants each run random fault plans until one fails; `npm run mutants` runs them all.
 */

import t from "tap";
import { HUNG_AFTER_MS } from "../../../support/hung.ts";
import { sampled } from "../../../support/size.ts";
import { LOCKSTEP_MUTATIONS } from "../../mutants/mutations/lockstep.ts";
import { MUTATIONS } from "../../mutants/mutations.ts";
import { hunt } from "../../mutants/plant.ts";

const ROOT = process.cwd();
const RUNS_MAX = 200;
const FEW = [
  "a write completes without the peer's acknowledgement",
  "an open host becomes standalone without a grant",
  "input is accepted after the lease ended",
  "an output leaves before the standby has its cause",
  "the standby skips a write whose contents the block has had before",
];

t.setTimeout(HUNG_AFTER_MS);

for (const name of sampled(FEW, 1)) {
  await t.test(`found within ${RUNS_MAX} runs: ${name}`, async (t) => {
    const mutation = MUTATIONS.find((one) => one.name === name);
    if (mutation === undefined) throw new Error(`there is no mutation "${name}"`);
    const level = LOCKSTEP_MUTATIONS.includes(mutation) ? 3 : 2;
    const [found] = await hunt(ROOT, mutation, { firstSeeds: [1], runsMax: RUNS_MAX, level });
    t.type(found?.runs, "number", "some seed fails");
    t.ok(found?.isConfirmed, "and passes with the mutant swapped out");
    t.comment(`run ${found?.runs}, seed ${found?.seed} of ${found?.name}: ${found?.why[0]}`);
  });
}
