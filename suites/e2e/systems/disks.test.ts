/**
 * Power losses and disk faults on the nodes of an external system, which an adapter module starts.
 * Tests their effect on the nodes' files, and that no process, mount or loop device is left.
 */
import { existsSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import t, { type Test } from "tap";
import { type FaultSpec, inject } from "../../../chaos/faults/registry.ts";
import { scenarioFrom } from "../../../chaos/plan/scenario.ts";
import { clusterSpec } from "../../../chaos/plan/topology.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import type { StartContext } from "../../../harness/rig/definition.ts";
import { has, type Rig } from "../../../harness/rig/rig.ts";
import type { Adapter } from "../../../harness/servers/adapter/adapter.ts";
import { defineSystem } from "../../../harness/servers/adapter/definition.ts";
import { faultline, waitFor } from "../../support/command.ts";
import { needsMount, sandboxLoops } from "../../support/native.ts";
import { BIN, needs, problemsOf, runIn, userProject } from "../../support/servers.ts";
import { fullSizeTest } from "../../support/size.ts";
import { processesWith } from "../local/fake-bed.ts";

t.setTimeout(600_000);

/** An adapter whose only node syncs a file in a loop, and exits on an I/O error. */
const syncing: Adapter = {
  name: "syncing",
  nodes: ["a"],
  ports: [7_490],
  open(cluster) {
    writeFileSync(join(cluster.node("a").dir, "config"), "from open");
    const client = { role: async () => "primary" as const, read: async () => null };
    return {
      command: () => ["sh", "-ec", "while :; do echo >>log; sync log; sleep 0.01; done"],
      connect: () => ({ ...client, write: async () => undefined, close: () => undefined }),
    };
  },
};

async function start(t: Test, context: Partial<StartContext>, options = {}): Promise<Rig> {
  const steps = [{ atMs: 0, fault: "kill-host", on: "a" }];
  const given = scenarioFrom("disks", { system: "etcd", steps });
  const spec = { ...clusterSpec(given.topology, { ...given, seed: 1 }), options };
  const place = { runDir: userProject(t), scenario: "disks", env: process.env };
  const rig = await defineSystem(syncing).start.local?.(spec, { ...place, ...context });
  if (rig === undefined) throw new Error("an adapter runs in bed local");
  t.teardown(() => rig.teardown());
  return rig;
}

/** The kernel numbers each attachment, so a loop device that was used again counts as another. */
function attachments(): readonly string[] {
  return sandboxLoops().map((name) => readFileSync(`/sys/block/${name}/diskseq`, "utf8"));
}

function attachedSince(before: readonly string[]): readonly string[] {
  return attachments().filter((it) => !before.includes(it));
}

/** A loop device stays attached while any process is in the namespace of its mount. */
function untilDetached(loops: readonly string[]): Promise<boolean> {
  return waitFor(() => !attachments().some((it) => loops.includes(it)));
}

const CUT = { fault: "cut-power", first: "a", forMs: 0, secondAfterMs: 0 } as const;
const BREAK = { fault: "break-disk", on: "a", slowMs: 50 } as const;
const needsEtcd = () => ({ ...needs("etcd"), skip: needs("etcd").skip || needsMount().skip });

await t.test("each fault has its effect on the node's files", needsMount(), async (t) => {
  const before = attachments();
  const rig = await start(t, { diskFaults: ["cut-power"] });
  const path = (name: string): string => join(rig.node?.("a").dir ?? "", name);
  const read = (name: string): string | null =>
    existsSync(path(name)) ? readFileSync(path(name), "utf8") : null;
  const suffer = async (spec: FaultSpec, meanwhile = async (): Promise<unknown> => null) => {
    const fault = await inject(spec, rig, { images: [] });
    await waitFor(() => fault.proof().hasBitten);
    await meanwhile();
    await fault.heal();
    const log = read("log");
    await waitFor(() => read("log") !== log);
  };

  writeFileSync(path("synced"), "kept", { flush: true });
  writeFileSync(path("cached"), "kept");
  await suffer({ fault: "restart-host", on: "a" });
  t.equal(read("cached"), "kept", "a crash leaves the page cache");
  await suffer(CUT);
  t.equal(read("synced"), "kept");
  t.notOk(read("cached"), "a power loss drops it");

  await suffer({ fault: "lose-flushes", on: "a" }, async () =>
    writeFileSync(path("synced"), "lost", { flush: true }),
  );
  t.equal(read("synced"), "kept");

  await suffer({ ...BREAK, how: "stall" }, async () => {
    await rig.pause("a");
    await rig.resume("a");
    await rig.kill("a");
    await rig.start("a");
  });
  await suffer({ ...BREAK, how: "slow" });
  for (const how of ["offline", "full"] as const)
    await suffer({ ...BREAK, how }, () => waitFor(() => !rig.alive("a")));
  t.equal(read("synced"), "kept", "a repaired disk has its data");
  t.notOk(rig.exits().some(({ expected }) => !expected));

  await suffer({ fault: "blank-disk", on: "a" });
  t.same([read("synced"), read("config")], [null, "from open"]);

  const [folder, loops] = [join(path(""), ".."), attachedSince(before)];
  t.same(await rig.teardown(), []);
  t.same([existsSync(folder), processesWith(folder)], [false, []]);
  await t.resolves(untilDetached(loops));
});

await t.test("without a block device, the faults are refused with the reason", async (t) => {
  const asked = { diskFaults: ["cut-power"] };
  await t.rejects(start(t, { ...asked, env: { PATH: "/nonexistent" } }), {
    message: /^missing for the block device of cut-power: nbdfuse/,
    hint: /apt install libnbd-bin/,
  });
  await t.rejects(start(t, asked, { blockDevice: "off" }), { message: /blockDevice is off/ });
  const rig = await start(t, { mayBreakDisks: true }, { blockDevice: "off" });
  await t.rejects(inject(CUT, rig, { images: [] }), {
    code: "BAD_SCENARIO",
    message: "cut-power needs a block device: blockDevice is off",
  });
  t.same([rig.alive("a"), has(rig, "drives")], [true, false]);
});

await t.test("run refuses such a scenario before it starts, and a batch skips it", async (t) => {
  const cwd = userProject(t);
  const run = (words: string) => faultline(`run ${words} --option blockDevice=off`, cwd).ended;
  const why = /etcd\/single-node-power-loss: cut-power needs a block device/;
  const [one, batch] = await Promise.all([
    run("etcd/single-node-power-loss"),
    run("etcd/single-*"),
  ]);
  t.match(one, { exitCode: 4, stderr: why });
  t.match(batch.stdout, /1 skipped/);
});

await t.test("SIGKILL of the harness leaves nothing, even in a stall", needsEtcd(), async (t) => {
  const [cwd, before] = [userProject(t), attachments()];
  const up = faultline("up --system etcd", cwd);
  t.teardown(() => up.stop());
  await up.prints(/is up/);
  for (const words of ["break-disk --on a --how stall", "pause-host --on b"])
    t.match(await faultline(`fault ${words}`, cwd).ended, { exitCode: 0 });
  const dataFolders = (): string[] => readdirSync(cwd).filter((it) => it.startsWith("faultline-"));
  const loops = attachedSince(before);
  t.same([loops.length >= 3, dataFolders().length], [true, 1]);
  up.signal("SIGKILL");
  await untilDetached(loops);
  await waitFor(() => processesWith(cwd).length === 0 && dataFolders().length === 0);
  t.notMatch(readFileSync("/proc/self/mounts", "utf8"), /nbdfuse|faultline-etcd/);
});

t.jobs = 2;
await Promise.all([
  fullSizeTest(
    "three etcd members survive a failed disk and a power loss",
    needsEtcd(),
    async (t) => {
      const cwd = userProject(t);
      const steps = [
        { atMs: 0, fault: "break-disk", on: "active", how: "write-error", forMs: 500 },
        { when: { after: "healed" }, ...CUT },
      ];
      const options = { heartbeatMs: 50, electionMs: 500 };
      writeFileSync(join(cwd, "disks.json"), JSON.stringify({ system: "etcd", options, steps }));
      const run = await runIn(cwd, "disks.json --workload short");
      t.same(problemsOf(run), []);
      t.match(run.system, { notes: [/a power fault drops unflushed writes/] });
    },
  ),

  fullSizeTest("a power loss works without root, and says so", needsEtcd(), async (t) => {
    const cwd = userProject(t);
    const scenario = { system: "etcd", options: { heartbeatMs: 50, electionMs: 500 } };
    const steps = [{ atMs: 0, ...CUT }];
    writeFileSync(join(cwd, "power.json"), JSON.stringify({ ...scenario, steps }));
    const asUser = ["--map-user=1000", "--map-group=1000", "env", "-u", "NODE_OPTIONS"];
    const words = [process.execPath, BIN, ..."run power.json --workload short --json".split(" ")];
    const { stdout, stderr } = await execa("unshare", [...asUser, ...words], {
      cwd,
      reject: false,
    });
    const run = JSON.parse(stdout || JSON.stringify(stderr)) as VerdictDocument;
    t.same(problemsOf(run), []);
    t.match(run.system, { notes: { 1: /fuse2fs/ } });
  }),
]);
