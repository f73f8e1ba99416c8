/**
 * The `partition` fault cuts exactly the links between its groups of nodes, for explicit groups and
 * for the shapes majority, bridge and ring. `a>b` is the link that node a opens to node b.
 */
import t from "tap";
import { partition, reachOf } from "../../../chaos/faults/partition.ts";
import { inject } from "../../../chaos/faults/registry.ts";
import { planRun } from "../../../chaos/plan/plan.ts";
import { scenarioFrom } from "../../../chaos/plan/scenario.ts";
import { isFaultStep } from "../../../chaos/plan/steps.ts";
import { systemOf } from "../../../harness/systems/registry.ts";
import { createFakeRig } from "../fake-rig.ts";

function planOf(fields: object, system = "etcd") {
  const steps = [{ atMs: 0, fault: "partition", ...fields }];
  return planRun(scenarioFrom("mine", { system, steps }), { seed: 1, bed: "local" });
}

/** The links that a step cuts in three-node etcd, without their channel. */
function cutBy(fields: object): string {
  const { steps, topology } = planOf(fields);
  const [step] = steps.filter(isFaultStep);
  if (step?.fault !== "partition") throw new Error("the plan has no partition");
  const places = { topology: systemOf(topology).topology(topology), resolve: (it: string) => it };
  return partition
    .impairs(step, places)
    .map((id) => id.replace("/peer", ""))
    .join(" ");
}

await t.test("each shape cuts only the links between its groups", async (t) => {
  t.equal(cutBy({ on: "b" }), "a>b b>a b>c c>b");
  t.equal(cutBy({ on: "b", groups: "bridge" }), "a>c c>a");
  t.equal(cutBy({ groups: [["a"], ["c"]] }), "a>c c>a", "a node in no group keeps its links");
  t.equal(cutBy({ groups: "a,b/c" }), "a>c b>c c>a c>b", "the form of the command line");
});

await t.test("in a ring every node reaches a majority of its own", async (t) => {
  for (let count = 3; count <= 9; count += 1) {
    const nodes = Array.from({ length: count }, (_, index) => `n${index}`);
    const { reaches } = reachOf("ring", nodes, "both");
    const seen = nodes.map((from) => nodes.filter((to) => reaches(from, to)));
    t.ok(
      seen.every(({ length }) => length > count / 2 && length < count),
      `${count} nodes`,
    );
    t.equal(new Set(seen.map(String)).size, count);
  }
});

await t.test("a one-way partition follows the sender, whichever end connected", async (t) => {
  const rig = createFakeRig("a", t.testdir(), {});
  const spec = { fault: "partition", on: "a", groups: "majority", cut: "blackhole" } as const;
  const { target } = await inject({ ...spec, way: "out" }, rig, { images: [] });
  t.equal(target, "a (a | q1 b, out only)");
  t.strictSame(rig.calls, [
    "cut a>b/alink0 a>b/alink1 a>q1/quorum blackhole forward",
    "cut b>a/mgmt blackhole backward",
  ]);
});

await t.test("a partition that cannot be made is refused with the scenario", async (t) => {
  t.throws(() => planOf({ groups: [["a"], ["x"]] }), /"x" is not a node: use a, b, c/);
  t.throws(() => planOf({ groups: [["a", "b"]] }), /at least two groups/);
  t.throws(() => planOf({ groups: "halves" }), /majority/);
  t.throws(() => planOf({ groups: "a/b", on: "c" }), /`on` needs a shape/);
  t.throws(() => planOf({ groups: "ring", way: "in" }), /a ring takes no `way`/);
  t.throws(() => planOf({ way: "in", cut: "refuse" }), /is one-way/);
  t.throws(() => planOf({ groups: "bridge" }, "postgres"), /cuts no link/);
});
