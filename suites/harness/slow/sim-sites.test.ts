/**
 * Simulated runs of a pair of hosts at two sites, with load at both, and checked afterwards. Each
 * site has a switch (s1, s2), which forwards its clients to the active host. The two switches serve
 * their clients like one LAN.
 *
 * A site that loses its link to the active host uses the trunk, the link between the switches, and
 * each byte is delivered once. In a split brain, each site uses its own host. The tests also cover
 * failover between quorum services, and a service that needs confirmation after a restart.
 *
 * A `rig` is the handle that controls a simulated cluster. The probe is a client that writes at a
 * fixed rate, so its acknowledged writes show whether a site is served. The cut `jam` holds a
 * link's bytes and delivers them after the heal.
 */

import t, { type Test } from "tap";
import { checkDurability } from "../../../harness/check/durability/durability.ts";
import { checkInvariants } from "../../../harness/check/invariants.ts";
import { judgeLinearizability } from "../../../harness/check/linearizability/linearizability.ts";
import { checkOneRunner } from "../../../harness/check/pair/one-runner.ts";
import { type Operation, operationsOf } from "../../../harness/check/shared/operations.ts";
import type { Micros } from "../../../harness/record/types.ts";
import type { ClusterSpec, Workload, WorkloadSpec } from "../../../harness/rig/rig.ts";
import { distanceOf } from "../../../harness/rig/sites.ts";
import type { SimPairRig } from "../../../harness/systems/pair/sim/sim-rig.ts";
import { startSim } from "../../../harness/systems/pair/sim/start-sim.ts";
import { sampled } from "../../support/size.ts";
import { BASE_SPEC } from "../../support/spec.ts";

const MS = 1_000;
const SPEC = { ...BASE_SPEC, switches: "two", volumeBlocks: 16_384 } as const satisfies ClusterSpec;
const LOAD = { kind: "reference", clients: 4, thinkMs: 100, warmUpMs: 0, calmMs: 0 } as const;

interface Scene {
  readonly rig: SimPairRig;
  readonly workload: Workload;
}

/** Starts a redundant pair with host a running the VM, and clients at both sites. */
async function scene(
  seed: number,
  spec: Partial<ClusterSpec> = {},
  load: Partial<WorkloadSpec> = {},
): Promise<Scene> {
  const rig = await startSim(
    { ...SPEC, ...spec, seed },
    { scenario: "sites", runDir: null, isEncoded: seed % 2 === 0 },
  );
  await until(rig, () => isServedBy(rig, "a"), "host a runs the VM");
  const workload = await rig.startWorkload({ ...LOAD, sites: ["a", "b"], seed, ...load });
  await pass(rig, 500);
  return { rig, workload };
}

async function until(rig: SimPairRig, holds: () => boolean, what: string): Promise<void> {
  if (await rig.waitFor(holds, rig.now() + 5_000 * MS)) return;
  throw new Error(`not within 5 s: ${what}; last events ${JSON.stringify(rig.events().slice(-5))}`);
}

const pass = (rig: SimPairRig, ms: number): Promise<void> => rig.until(rig.now() + ms * MS);

function isServedBy(rig: SimPairRig, host: string): boolean {
  const quorum = rig.topology.services.length > 0;
  return rig.hosts().some((view) => {
    const isReady = quorum ? view.derived !== "pre-elected" : true;
    return view.host === host && view.runs && isReady && view.derived !== "starting";
  });
}

/** Writes acknowledged at a site inside a window. */
function acksAt(rig: SimPairRig, site: string, from: Micros, to: Micros): number {
  const isAck = (it: Operation): boolean =>
    it.site === site && it.role === "probe" && it.end.kind === "ok" && it.invokedAt >= from;
  return operationsOf(rig.history).filter((it) => isAck(it) && it.invokedAt < to).length;
}

/** The paths to the active host (`lan` or `trunk`) that a switch reported since then, in order. */
function pathsTo(rig: SimPairRig, name: string, since: Micros): readonly unknown[] {
  return rig
    .events()
    .filter(({ at, source, what }) => at >= since && source === `switch ${name}` && what === "way")
    .map(({ via }) => via);
}

async function end({ rig, workload }: Scene): Promise<void> {
  await workload.finish(rig.now() + 5_000 * MS);
  await rig.quiesce();
}

/** Asserts the invariants, linearizability, durability, and that one host served at a time. */
function assertCorrect(t: Test, rig: SimPairRig, what: string): void {
  const events = rig.events();
  const operations = operationsOf(rig.history);
  const checks = [
    checkInvariants(events),
    judgeLinearizability(operationsOf(rig.history)).check,
    checkDurability(operations, events).check,
    checkOneRunner(events).check,
  ];
  t.same(
    checks.filter(({ verdict }) => verdict !== "pass"),
    [],
    what,
  );
}

const CUTS = [
  ["refuse", "both"],
  ["blackhole", "both"],
  ["blackhole", "forward"],
  ["blackhole", "backward"],
  ["jam", "both"],
  ["jam", "forward"],
  ["jam", "backward"],
] as const;

await t.test("a site whose link to the VM's host is cut is served over the trunk", async (t) => {
  for (const [index, [kind, direction]] of sampled([...CUTS.entries()], 2)) {
    const what = `${kind}, ${direction}`;
    const it = await scene(index + 1);
    const { rig } = it;
    await it.workload.phase("fault");
    const at = await rig.cut(["a>s1/lan"], kind, direction);
    await pass(rig, 600);
    t.same(pathsTo(rig, "s1", at), ["trunk"], what);
    await pass(rig, 1_000);
    const served = acksAt(rig, "s1", at + 500 * MS, rig.now() - 50 * MS);
    t.ok(served >= 95, `${what}: ${served} of 105 probe writes`);
    t.ok(
      acksAt(rig, "s2", at, rig.now() - 50 * MS) >= 150,
      `${what}: the other site is unaffected`,
    );
    await rig.mend(["a>s1/lan"]);
    await pass(rig, 500);
    t.same(pathsTo(rig, "s1", at), ["trunk", "lan"], `${what}: back on its own link`);
    await end(it);
    assertCorrect(t, rig, what);
  }
});

await t.test("a cut trunk does not affect clients while the direct links work", async (t) => {
  for (const [index, [kind, direction]] of sampled([...CUTS.entries()], 2)) {
    const it = await scene(index + 20);
    const { rig } = it;
    const at = await rig.cut(["s1>s2/trunk"], kind, direction);
    await pass(rig, 1_000);
    await rig.mend(["s1>s2/trunk"]);
    await pass(rig, 500);
    for (const site of ["s1", "s2"]) {
      const served = acksAt(rig, site, at, at + 1_450 * MS);
      t.ok(served >= 140, `${kind}, ${direction}: ${served} of 145 at ${site}`);
      t.same(pathsTo(rig, site, at), []);
    }
    await end(it);
    assertCorrect(t, rig, `${kind}, ${direction}`);
  }
});

await t.test(
  "both sites survive link failures and the death of a host behind the trunk",
  async (t) => {
    for (const seed of [31, 32, 33]) {
      const it = await scene(seed);
      const { rig } = it;
      await it.workload.phase("fault");
      const begin = rig.now();
      // Host a has no switch for less than 150 ms, so the VM does not move.
      for (const [link, kind, lasts] of [
        ["a>s1/lan", "jam", 450],
        ["s1>s2/trunk", "jam", 450],
        ["a>s2/lan", "blackhole", 70],
      ] as const) {
        await rig.cut([link], kind, "both");
        await pass(rig, lasts);
      }
      await rig.mend(["s1>s2/trunk", "a>s1/lan"]);
      await pass(rig, 700);
      t.equal(pathsTo(rig, "s2", begin).at(-1), "trunk", "site b reaches host a through site a");
      const at = await rig.kill("a");
      await until(rig, () => isServedBy(rig, "b"), "host b took over");
      await pass(rig, 500);
      for (const site of ["s1", "s2"])
        t.ok(acksAt(rig, site, at, rig.now()) >= 30, `${site} is served`);
      await end(it);
      assertCorrect(t, rig, `seed ${seed}`);
    }
  },
);

await t.test("a switch that comes back serves its site again", async (t) => {
  const it = await scene(41);
  const { rig } = it;
  await rig.kill("s1");
  await pass(rig, 300);
  const from = rig.now();
  t.equal(acksAt(rig, "s1", from - 250 * MS, from), 0, "its clients are cut off");
  await rig.start("s1");
  await pass(rig, 1_000);
  const served = acksAt(rig, "s1", from + 300 * MS, rig.now() - 50 * MS);
  t.ok(served >= 60, `${served} of 65 probe writes`);
  t.ok(
    acksAt(rig, "s2", from, rig.now() - 50 * MS) >= 90,
    "the other site's clients are unaffected",
  );
  await end(it);
  assertCorrect(t, rig, "after a restart of s1");
});

/** Whether a link crosses between the sites. */
const isWan = ({ dialler, listener }: { dialler: string; listener: string }): boolean =>
  ["a", "s1"].includes(dialler) !== ["a", "s1"].includes(listener);

await t.test(
  "in a split brain each site writes to its own host, and both sides are durable",
  async (t) => {
    for (const kind of ["refuse", "blackhole"] as const) {
      const split = { quorum: "none", peerLoss: "continue" } as const;
      const it = await scene(kind === "refuse" ? 51 : 52, split, { keys: "disjoint" });
      const { rig } = it;
      await it.workload.phase("fault");
      const wan = rig.topology.links.filter(isWan).map(({ id }) => id);
      t.equal(wan.length, 6, "A-links, mgmt, both crossing lan links, trunk");
      await rig.cut(wan, kind, "both");
      await pass(rig, 1_200);
      const from = rig.now();
      await pass(rig, 1_000);
      const to = rig.now();
      for (const site of ["s1", "s2"]) {
        const taken = acksAt(rig, site, from, to - 50 * MS);
        t.ok(taken >= 85, `${kind}: ${taken} of 95 writes at ${site}`);
      }
      await rig.mend(wan);
      await pass(rig, 1_000);
      for (const [site, host] of [
        ["s1", "a"],
        ["s2", "b"],
      ] as const) {
        const last = rig
          .events()
          .filter(({ source, what, state }) => {
            return source === `switch ${site}` && what === "announce" && state === "accepted";
          })
          .at(-1);
        t.equal(last?.["host"], host, `${kind}: ${site} keeps its own host after the links heal`);
      }
      await end(it);
      const { lost, checked } = checkDurability(operationsOf(rig.history), rig.events());
      t.ok(checked > 200, "each side is read back where it was written");
      t.equal(lost.acknowledged, 0);
    }
  },
);

const quorumServiceOf = (rig: SimPairRig, host: string): string | undefined =>
  rig.peek(host)?.page.arbiter?.service;

await t.test("the second quorum service arbitrates when the first is gone", async (t) => {
  for (const seed of [61, 62]) {
    const it = await scene(seed, { quorum: "two" });
    const { rig } = it;
    t.same(
      [quorumServiceOf(rig, "a"), quorumServiceOf(rig, "b")],
      ["q1", "q1"],
      "the preferred one",
    );
    await rig.kill("q1");
    const isArmed = (): boolean =>
      ["a", "b"].every(
        (host) => quorumServiceOf(rig, host) === "q2" && rig.peek(host)?.right === "open",
      );
    await until(rig, isArmed, "armed with q2");
    await it.workload.phase("fault");
    await rig.kill("a");
    await until(rig, () => isServedBy(rig, "b"), "host b took over");
    const grants = rig.events().filter(({ what }) => what === "granted");
    t.same(
      grants.map(({ source, holder }) => [source, holder]),
      [["quorum q2", "b"]],
    );
    await pass(rig, 500);
    await end(it);
    assertCorrect(t, rig, `seed ${seed}`);
  }
});

await t.test("a restarted quorum service grants again once both hosts confirm it", async (t) => {
  const it = await scene(71, { confirmAfterRestart: true });
  const { rig } = it;
  await rig.kill("q1");
  await pass(rig, 100);
  await rig.start("q1");
  await pass(rig, 500);
  await it.workload.phase("fault");
  await rig.kill("a");
  await until(rig, () => isServedBy(rig, "b"), "host b took over");
  await pass(rig, 500);
  await end(it);
  assertCorrect(t, rig, "confirmed by both");
});

await t.test(
  "an unconfirmed quorum service grants nothing until the dead host returns",
  async (t) => {
    const it = await scene(72, { confirmAfterRestart: true });
    const { rig } = it;
    await it.workload.phase("fault");
    await rig.kill("q1", "a");
    await pass(rig, 100);
    await rig.start("q1");
    await pass(rig, 3_000);
    t.notOk(isServedBy(rig, "b"), "no host serves meanwhile");
    const refused = rig
      .events()
      .filter(({ source, what }) => source === "quorum q1" && what === "behind");
    t.ok(refused.length > 0, "the service refuses b's claims");
    await rig.start("a");
    await until(rig, () => isServedBy(rig, "a") || isServedBy(rig, "b"), "somebody serves");
    await pass(rig, 500);
    await end(it);
    assertCorrect(t, rig, "both are back");
  },
);

await t.test("distance applies between sites, not within one", async (t) => {
  const delays = async (switches: ClusterSpec["switches"]): Promise<Record<string, number>> => {
    const { topology } = await startSim(
      { ...SPEC, switches, seed: 81 },
      { runDir: null, scenario: "t" },
    );
    return Object.fromEntries(
      topology.links.map((it) => [it.id, distanceOf(it, topology, { linkDelayMs: 5 })]),
    );
  };
  t.match(await delays("two"), {
    ...{ "a>s1/lan": 0, "b>s2/lan": 0, "a>s2/lan": 5, "b>s1/lan": 5, "s1>s2/trunk": 5 },
    ...{ "a>b/alink0": 5, "b>a/mgmt": 5, "a>q1/quorum": 5, "b>q1/quorum": 5 },
  });
  t.same(
    [...new Set(Object.values(await delays("one")))],
    [5],
    "with one switch, every link has the delay",
  );
});
