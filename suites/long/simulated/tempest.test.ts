/**
 * A tempest is a seeded simulation that mixes crashes, pauses, link cuts and lost state
 * (tempest.ts). No tempest may violate an invariant or lose an acknowledged write, and the pair of
 * hosts must be redundant again afterwards. Regression seeds name the bug that they found.
 */
import t from "tap";
import { auditDisks } from "../../../harness/check/disk/divergence.ts";
import { checkDurability } from "../../../harness/check/durability/durability.ts";
import { checkInvariants } from "../../../harness/check/invariants.ts";
import { judgeLinearizability } from "../../../harness/check/linearizability/linearizability.ts";
import { checkOneRunner } from "../../../harness/check/pair/one-runner.ts";
import { operationsOf } from "../../../harness/check/shared/operations.ts";
import type { CheckResult } from "../../../harness/record/types.ts";
import { runTempest, type Tempest } from "./tempest.ts";

const ONCE_FAILED: readonly (readonly [seed: number, found: string])[] = [
  [3_002, "the invariants ignored the policy that permits a split brain"],
  [3_399, "two `open` pages, one from an old generation, were refused for ever"],
  [20_535, "a step waited for ever on a black-holed A-link although the other worked"],
  [61_029, "a ceded active host hung when its elected peer returned without a write"],
  [4_174, "a snapshot of the same incarnation silently lost writes in a warm extent"],
];
const FRESH = Array.from({ length: 12 }, (_, index) => 100 + index);

/**
 * Coverage points (`marks`) are rare branches of the protocol. A dozen runs must reach these, or
 * their faults are too mild to prove anything.
 */
const REACHED = ["reconnect-D7", "copied-and-touched", "peer-suspected", "reconnect-D12"];

function check({ rig, isRedundant, wasSplit }: Tempest): readonly CheckResult[] {
  const [left, right] = rig.disks();
  if (left === undefined || right === undefined) throw new Error("there are not two disks");
  const events = rig.events();
  const always = [
    checkInvariants(events),
    auditDisks(left, right, { mustBeEqual: isRedundant }).check,
  ];
  if (wasSplit) return always;
  return [
    ...always,
    judgeLinearizability(operationsOf(rig.history)).check,
    checkDurability(operationsOf(rig.history), events).check,
    checkOneRunner(events).check,
  ];
}

await t.test("seeds that once failed", async (t) => {
  for (const [seed, found] of ONCE_FAILED) {
    const tempest = await runTempest(seed);
    const failed = check(tempest).filter(({ verdict }) => verdict !== "pass");
    t.same(failed, [], `seed ${seed}: ${found}`, { log: tempest.log });
    t.ok(tempest.isRedundant, `seed ${seed}: redundant again`, { log: tempest.log });
  }
});

await t.test("a dozen tempests", async (t) => {
  const marks = new Set<string>();
  for (const seed of FRESH) {
    const tempest = await runTempest(seed);
    const failed = check(tempest).filter(({ verdict }) => verdict !== "pass");
    t.same(failed, [], `seed ${seed}`, { log: tempest.log });
    t.ok(tempest.isRedundant, `seed ${seed}: redundant again`, { log: tempest.log });
    for (const mark of tempest.rig.marks.keys()) marks.add(mark);
  }
  for (const mark of REACHED) t.ok(marks.has(mark), `they reach ${mark}`);
});
