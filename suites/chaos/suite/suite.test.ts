/**
 * A suite is a test that drives a cluster through `startCluster` instead of a scenario file. It
 * gets the same features as a scenario: timed heals, disk snapshots and every check.
 */
import t from "tap";
import { startCluster } from "../../../chaos/index.ts";
import { unwrittenRecord } from "../../../chaos/run/run-record.ts";
import { ScriptedSession } from "../../../chaos/run/scripted-session.ts";
import { RunSession } from "../../../chaos/run/session.ts";
import { planOf } from "../../../chaos/run/suite/options.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import type { Wrongs } from "../fake-parts.ts";
import { createFakeRig } from "../fake-rig.ts";

for (const fault of [
  { fault: "restart-host", on: "active", forMs: 500 },
  { fault: "cut-power", first: "active", forMs: 500, secondAfterMs: 300 },
  { fault: "pause-host", on: "active", forMs: 500 },
] as const) {
  await t.test(`${fault.fault} of a suite ends after its time`, async (t) => {
    const out = t.testdir({});
    const cluster = await startCluster({ name: "suite/span", bed: "sim", seed: 7, out });
    await cluster.load("short");
    await cluster.inject(fault);
    await cluster.run(1_500);
    t.ok(
      cluster.hosts().every(({ alive }) => alive),
      "both hosts live again",
    );
    await cluster.waitFor("redundant");
    await cluster.close();
  });
}

await t.test("old-disk in a suite restores the disk that the cluster began with", async (t) => {
  const cluster = await startCluster({
    name: "suite/image",
    bed: "sim",
    seed: 7,
    out: t.testdir(),
  });
  await cluster.load("short");
  const fault = await cluster.inject({ fault: "old-disk", on: "standby" });
  t.match(fault.proof(), { hasBitten: true });
  await fault.heal();
  await cluster.close();
});

await t.test("a cluster without load has a verdict, too", async (t) => {
  const cluster = await startCluster({ name: "suite/idle", seed: 7, out: t.testdir() });
  const { checks, verdict, broken } = await cluster.finish();
  t.equal(broken, null);
  t.equal(verdict, "unknown", "nothing was written that could be judged");
  t.notOk(checks.some((check) => check.verdict === "fail"));
});

await t.test("an invalid run name is refused before anything is started", async (t) => {
  const started = startCluster({ name: "My suite: host loss", bed: "sim", out: t.testdir() });
  await t.rejects(started, { code: "BAD_SCENARIO", message: /My suite: host loss/ });
});

/** Runs a suite on an in-memory fake cluster. At its end it waits for service, not redundancy. */
async function finishServed(folder: string, wrongs: Wrongs, more: Partial<Rig> = {}) {
  const rig = Object.assign(createFakeRig("a", folder, wrongs), more);
  const plan = planOf({ bed: "sim", seed: 7 });
  const origin = { commit: "", replay: "" };
  const session = new ScriptedSession(rig, { plan, record: unwrittenRecord(), ...origin });
  await session.startLoad();
  const timing = { atMs: 0, when: null, intoWriteUs: null, forMs: 500 };
  await session.injections.inject({ ...timing, fault: "restart-host", on: "active" });
  const { checks } = await session.judge("served");
  const endedAt = rig.events().find(({ what }) => what === "converged")?.at ?? Number.NaN;
  return { endedAt, divergence: checks.find(({ name }) => name === "divergence")?.verdict };
}

await t.test("a pair that reports redundancy at a suite's end must have equal disks", async (t) => {
  const folder = t.testdir({ good: {}, bad: {} });
  t.equal((await finishServed(`${folder}/good`, {})).divergence, "pass");
  t.equal((await finishServed(`${folder}/bad`, { differsWarm: true })).divergence, "fail");
});

await t.test("a server that reports its role has until the deadline to reply", async (t) => {
  const endWith = async (firstReplyAt: number): Promise<number> => {
    const rig = createFakeRig("a", t.testdir({}), {});
    Object.assign(rig, { hasRepliedSince: () => rig.now() >= firstReplyAt });
    const pair = planOf({ bed: "sim", seed: 7 });
    const topology = {
      ...pair.topology,
      system: "etcd",
      options: { heartbeatMs: 100, electionMs: 1_000 },
    };
    const plan = { ...pair, topology, steps: [], deadlineMs: 60_000 };
    const session = new RunSession(rig, { plan, record: unwrittenRecord() });
    await session.startLoad();
    await session.finish();
    return rig.events().find(({ what }) => what === "converged")?.at ?? Number.NaN;
  };
  const [late, never] = [await endWith(30e6), await endWith(Number.POSITIVE_INFINITY)];
  t.ok(late >= 30e6 && late < 60e6, `ends at the reply: ${late}`);
  t.ok(never >= 60e6 && never < 70e6, `ends at the deadline: ${never}`);
});

await t.test("a suite's measurement waits for a last reply", async (t) => {
  const folder = t.testdir({ prompt: {}, stalled: {} });
  const prompt = await finishServed(`${folder}/prompt`, {});
  const stalled = await finishServed(`${folder}/stalled`, {}, { hasRepliedSince: () => false });
  t.ok(stalled.endedAt >= prompt.endedAt + 1_000_000);
});
