/**
 * Code that acts on a check's result reads its `code`, not its message. Rewording a message must
 * therefore change no behaviour.
 */
import t from "tap";
import { reasonOf } from "../../../../chaos/experiments/replay/reason.ts";
import { expectingViolation } from "../../../../chaos/run/verdict/pipeline.ts";
import { checkInvariants } from "../../../../harness/check/invariants.ts";
import { mergeVmChecks } from "../../../../harness/check/merge-vms.ts";
import type { CheckResult } from "../../../../harness/record/types.ts";
import { isExpectedViolation } from "../../../../reports/model/figures.ts";

const reworded = (check: CheckResult): CheckResult => ({ ...check, why: "other words" });

await t.test("a broken invariant keeps its reason when it is reworded", async (t) => {
  const broken = checkInvariants([
    { at: 1_500, source: "invariant", what: "violation", name: "epoch-order", detail: "3 after 4" },
  ]);
  const aborted = checkInvariants([
    { at: 2_000, source: "harness", what: "exit", process: "a", status: 10 },
  ]);
  t.same(reasonOf([broken, aborted].map(reworded)), [
    "invariants: a process aborted",
    "invariants: epoch-order",
  ]);
});

await t.test("an expected violation stays one, reworded or among several VMs", async (t) => {
  const lost = { name: "durability", verdict: "fail", why: "3 lost" } as const;
  const expected = expectingViolation(lost, ["durability"]);
  t.ok(isExpectedViolation(reworded(expected)));
  const held = { name: "durability", verdict: "pass", why: "none lost" } as const;
  t.notOk(isExpectedViolation(held));
  const merged = mergeVmChecks([
    { ...held, vm: "vm1" },
    { ...expected, vm: "vm2" },
  ]);
  t.match(merged, { code: "violated-as-expected", why: /vm2: violated as expected/ });
});
