/**
 * The periodic health checks find a failed component even while the VM is idle, and `faultline
 * status` explains it. The tests simulate a pair without clients. `rig` controls the simulated
 * cluster. `alink1` is a replication link, `s1` the network switch and `q1` the quorum service.
 * Level 2 mirrors the disk, and Level 3 adds lockstep.
 */
import t from "tap";
import { healthLines } from "../../../../../chaos/cli/cluster/vm-text.ts";
import { parseClusterSpec } from "../../../../../chaos/plan/topology.ts";
import { healthAlerts } from "../../../../../chaos/uses/cluster/alerts/alerts.ts";
import { healthOf, runningLevelOf } from "../../../../../chaos/uses/cluster/status.ts";
import type { MakeCore } from "../../../../../harness/systems/pair/sim/core.ts";
import { startSim } from "../../../../../harness/systems/pair/sim/start-sim.ts";
import { createHost } from "../../../../../node/core/pair/host/host.ts";
import { Eligibility } from "../../../../../node/core/pair/state/eligibility.ts";

const SECOND = 1e6;

async function idlePair(makeCore: MakeCore = createHost) {
  const spec = parseClusterSpec({ volumeBlocks: 4_096 }, { seed: 1, level: 2 });
  const rig = await startSim(spec, {
    runDir: null,
    scenario: "test/idle",
    probePeriodMs: 10,
    makeCore,
  });
  await rig.until(5 * SECOND);
  const problems = () =>
    healthOf(rig).flatMap(({ host, components }) =>
      components.filter(({ state }) => state !== "ok").map(({ name }) => `${host} ${name}`),
    );
  return { rig, problems };
}

await t.test("a failed link of an idle pair is named within 2 s, and clears", async (t) => {
  const { rig, problems } = await idlePair();
  t.same(problems(), []);
  for (const [link, expected] of [
    ["a>b/alink1", ["a alink1"]],
    ["b>s1/lan", ["b nic"]],
    ["b>q1/quorum", ["a redundancy", "b q1", "b redundancy"]],
  ] as const) {
    for (const direction of ["forward", "backward"] as const) {
      await rig.cut([link], "blackhole", direction);
      await rig.until(rig.now() + 2 * SECOND);
      // The standby notices only the direction in which it receives heartbeats.
      t.same(
        problems().filter((problem) => problem !== "b alink1"),
        expected,
        `${link} ${direction}`,
      );
      await rig.mend([link]);
      t.ok(await rig.waitFor(() => problems().length === 0, rig.now() + 5 * SECOND));
    }
  }
});

await t.test(
  "an idle standby finds that its disk rejects writes, and status explains it",
  async (t) => {
    const { rig, problems } = await idlePair();
    await rig.brokenDisks.set("b", { kind: "error", on: ["write"], code: "EROFS" });
    await rig.until(rig.now() + 3 * SECOND);
    t.same(problems(), ["a redundancy", "b disk", "b redundancy"]);
    const vm = {
      vm: "vm1",
      level: 2,
      active: "a",
      redundant: false,
      serving: true,
      resyncPercent: null,
      clients: [],
      hosts: [],
      health: healthOf(rig),
    };
    const text = healthLines([vm], { width: 80, isTty: false, colour: false }).join("\n");
    t.match(text, /^ {2}disk +ok +failed$/m);
    t.match(
      healthAlerts({ vms: [vm] }, null).find(({ code }) => code === "disk-dead"),
      { details: [/^host b: .*EROFS/], hint: /^Repair or replace.*`faultline logs b`/ },
    );
  },
);

await t.test("both hosts report settings that differ", async (t) => {
  const { rig, problems } = await idlePair((config) =>
    createHost(config.host === "b" ? { ...config, mismatch: "stop" } : config),
  );
  t.same(problems(), ["a config", "b config"]);
  t.ok(rig.events().some(({ detail }) => detail === "mismatch is keep-active here and stop on b"));
});

await t.test("a guest stays down after guestCrashLimit reboots in quick succession", async (t) => {
  const leftDown = (times: number[]) => {
    const eligibility = new Eligibility(2);
    return times.map((now) => eligibility.vmFailed(null, now, 1_000));
  };
  t.same(leftDown([0, 2_000, 5_000]), [false, false, true]);
  t.same(leftDown([0, 2_000, 70_000]), [false, false, false]);
});

await t.test("a level set by command survives a restart of both hosts", async (t) => {
  const { rig } = await idlePair();
  const settle = () => rig.until(rig.now() + 4 * SECOND);
  const restartBoth = async (): Promise<number | undefined> => {
    await rig.kill("a", "b");
    for (const host of ["a", "b"]) await rig.start(host);
    await settle();
    t.ok(rig.isRedundant());
    return runningLevelOf(rig);
  };
  for (const level of [3, 2] as const) {
    await rig.operator(rig.resolve("active"), { op: "level", level });
    await settle();
    t.equal(await restartBoth(), level);
  }
  for (const level of [3, 2] as const) {
    await rig.kill(rig.resolve("standby"));
    await settle();
    await rig.operator(rig.resolve("active"), { op: "level", level });
    await settle();
    t.equal(await restartBoth(), level, "the host that missed the command does not undo it");
  }
  await rig.operator(rig.resolve("active"), { op: "level", level: 3 });
  await settle();
  const standby = rig.resolve("standby");
  await rig.kill("a", "b");
  await rig.start(standby);
  await settle();
  t.equal(runningLevelOf(rig), 3, "the standby has stored it too");
});
