/**
 * Tests the pool (protection Level 1): hosts that restart each other's VMs from shared storage. It
 * runs in the simulator, through the public API.
 */
import t, { type Test } from "tap";
import { type Cluster, type ClusterOptions, startCluster } from "../../../../chaos/index.ts";
import { commandHere } from "../../../chaos/cli/here.ts";
import { passes } from "../../../chaos/passes.ts";
import { planOf } from "../../../tools/mutants/one-plan.ts";

const out = t.testdir();

async function startPool(t: Test, options: ClusterOptions["options"] = {}): Promise<Cluster> {
  const cluster = await startCluster({ bed: "sim", seed: 1, level: 1, options, out });
  t.teardown(() => cluster.close());
  return cluster;
}

function boots(cluster: Cluster): readonly string[] {
  const booted = cluster.events().filter(({ what, state }) => what === "vm" && state === "booting");
  return booted.map(({ vm, source }) => `${String(vm)} on ${source}`);
}

const fenced = (cluster: Cluster): readonly string[] =>
  cluster
    .hosts()
    .filter(({ derived }) => derived === "fenced")
    .map(({ host }) => host);

await t.test("the smaller partition fences itself, and rejoins after the heal", async (t) => {
  const cluster = await startPool(t, { hosts: 5 });
  await cluster.load("short");
  for (const link of ["c>a", "d>a", "e>a", "c>b", "d>b", "e>b"]) {
    await cluster.inject({ fault: "blackhole-link", on: `${link}/mgmt`, forMs: 2_500 });
  }
  await cluster.run(2_000);
  t.same(fenced(cluster), ["a", "b"]);
  t.match(await cluster.finish(), {
    verdict: "pass",
    level: 1,
    lost: { acknowledged: 0 },
    system: { figures: { vmReboots: 1 } },
  });
  t.same(boots(cluster), ["vm1 on host a", "vm1 on host c"]);
});

await t.test("the storage rejects the delayed write of a host that hung", async (t) => {
  const cluster = await startPool(t);
  await cluster.load("short");
  await cluster.inject({ fault: "jam-link", on: "a>storage/storage", way: "out", forMs: 2_000 });
  await cluster.run(50);
  await cluster.inject({ fault: "pause-host", on: "a", forMs: 1_800 });
  t.equal((await cluster.finish()).verdict, "pass");
  t.match(
    cluster.events().find(({ state }) => state === "rejected"),
    { host: "a", token: 1 },
  );
});

await t.test("a dead guest network is unavailable by design, and proves no restart", async (t) => {
  const cluster = await startPool(t);
  await cluster.load("short");
  await cluster.inject({ fault: "blackhole-link", on: "active", channels: ["lan"], forMs: 1_000 });
  await cluster.run(1_500);
  const result = await cluster.finish();
  t.match(result, {
    verdict: "pass",
    notJudged: [{ name: "restart-bound" }],
    unavailableByDesign: [{ durationMs: 1_000, why: /guest network/ }],
    system: { figures: { vmReboots: 0 } },
  });
  const names = result.checks.map(({ name }) => name);
  t.same([names.includes("liveness"), names.includes("restart-bound")], [true, false]);
});

await t.test("short of memory, high priority restarts and the rest waits for a host", async (t) => {
  const vms = [{ priority: "best-effort" }, { priority: "high" }];
  const cluster = await startPool(t, { hosts: 3, hostMemoryMiB: 4, vms });
  t.same(boots(cluster), ["vm2 on host a", "vm1 on host b"]);
  await cluster.inject({ fault: "kill-host", on: "a" });
  const restart = await cluster.inject({ fault: "restart-host", on: "b" });
  await cluster.run(3_000);
  t.same(boots(cluster).slice(2), ["vm2 on host c"]);
  await restart.heal();
  await cluster.run(1_000);
  t.same(boots(cluster).slice(3), ["vm1 on host b"]);
});

await t.test("brief faults and the loss of another host restart nothing", async (t) => {
  const cluster = await startPool(t, { hosts: 2 });
  await cluster.inject({ fault: "kill-storage", forMs: 100 });
  await cluster.run(1_000);
  await cluster.inject({ fault: "pause-host", on: "a", forMs: 300 });
  await cluster.run(1_000);
  await cluster.inject({ fault: "kill-host", on: "b" });
  await cluster.run(2_000);
  t.same(boots(cluster), ["vm1 on host a"]);
  await cluster.inject({ fault: "kill-storage" });
  await cluster.run(650);
  t.match(cluster.hosts()[0], { derived: "suspended" }, "without its storage the pool waits");
});

await t.test("invalid pools and unsupported faults are refused by name", async (t) => {
  await t.rejects(startPool(t, { hosts: 17 }), /hosts.*from 2 to 16/);
  await t.rejects(startPool(t, { hosts: 2, tolerate: 2 }), /tolerate must be less than the 2/);
  await t.rejects(startPool(t, { hostMemoryMiB: 4, vms: [{}, {}, {}] }), /vm3 is refused/);
  await t.rejects(startCluster({ bed: "sim", level: 1, system: "pair", out }), /Level 1/);
  await t.rejects(startCluster({ bed: "sim", level: 1, lease: 300, out }), /lease/);
  const cluster = await startPool(t);
  await t.rejects(cluster.inject({ fault: "blank-disk", on: "a" }), /not support blank-disk/);
  await t.rejects(cluster.inject({ fault: "kill-quorum" }), /quorum/);
});

await t.test("sim, replay and shrink work on a pool", async (t) => {
  const run = (line: string): Promise<unknown> => commandHere(out, ...line.split(" "));
  t.match(await run("sim --level 1 --seeds 5..5 --jobs 1"), {
    status: 0,
    out: /swarm.pool.*level 1/,
  });
  t.match(await run("run level1/kill-host --level 3"), { status: 4, err: /needs Level 1/ });
  t.match(await run("sim swarm/pool --level 3 --seeds 1..2"), { status: 4 });
  const slow =
    "run level1/kill-host --level 1 --bed sim --seed 1 --workload short --max-downtime 100ms";
  t.match(await run(`${slow} --verbose`), { status: 1, out: /VM reboots +1\n/ });
  t.match(await run("check .faultline/runs/latest"), {
    status: 1,
    out: /same verdict and figures/,
  });
  t.match(await run("replay .faultline/runs/latest --until 1500ms"), { out: /member/ });
  t.match(await run("shrink .faultline/runs/latest --time-limit 1s"), { status: 0 });
});

await t.test("random plans pass", async (t) => {
  // With seed 122, a host is briefly alone on the restarted storage and must correct its report.
  for (const seed of [2, 4, 122])
    await passes(t, planOf({ name: "swarm/pool", seed }, 1), `seed ${seed}`);
});
