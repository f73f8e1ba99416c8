/** Torn writes, damaged files, clock jumps and stops, as a real process and its files see them. */
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import t, { type Test } from "tap";
import { type FaultSpec, inject } from "../../../chaos/faults/registry.ts";
import { scenarioFrom } from "../../../chaos/plan/scenario.ts";
import { clusterSpec } from "../../../chaos/plan/topology.ts";
import { eventsNamed } from "../../../harness/record/events.ts";
import type { StartContext } from "../../../harness/rig/definition.ts";
import type { Adapter } from "../../../harness/servers/adapter/adapter.ts";
import { defineSystem } from "../../../harness/servers/adapter/definition.ts";
import { strictnessOfTears } from "../../../harness/servers/adapter/devices/choice.ts";
import { waitFor } from "../../support/command.ts";
import { needsMount } from "../../support/native.ts";
import { needs, userProject } from "../../support/servers.ts";

t.setTimeout(600_000);

const WRITER = [process.execPath, fileURLToPath(new URL("./mock/writer.js", import.meta.url))];
const IS_ROOT = process.getuid?.() === 0;
const CUT = { fault: "cut-power", first: "a", forMs: 0, secondAfterMs: 0 } as const;
const DEVICES = { diskFaults: ["cut-power"] };
const asRoot = () => ({ skip: needsMount().skip || (!IS_ROOT && "needs root") });

async function start(
  t: Test,
  command: readonly string[],
  given: Partial<StartContext> & { adapter?: Partial<Adapter>; options?: Record<string, string> },
) {
  const adapter: Adapter = {
    name: "writer",
    nodes: ["a"],
    ports: [7_490],
    ...given.adapter,
    open(cluster) {
      for (const { dir } of cluster.nodes) {
        mkdirSync(join(dir, "etc"));
        writeFileSync(join(dir, "etc/config"), "x".repeat(100_000));
      }
      const client = { read: async () => null, write: async () => null, close: () => undefined };
      return {
        command: () => command,
        connect: ({ name }) => ({
          ...client,
          role: async () => (name === "a" ? "primary" : "standby"),
        }),
      };
    },
  };
  const steps = [{ atMs: 0, fault: "kill-host", on: "a" }];
  const scenario = scenarioFrom("faults", { system: "etcd", steps });
  const { options = {} } = given;
  const spec = { ...clusterSpec(scenario.topology, { ...scenario, seed: 1 }), options };
  const runDir = userProject(t);
  const context = { runDir, scenario: "faults", env: process.env, ...given };
  const rig = await defineSystem(adapter).start.local?.(spec, context);
  if (rig === undefined) throw new Error("an adapter runs in bed local");
  t.teardown(() => rig.teardown());
  const path = (name: string, node = "a"): string => join(rig.node?.(node).dir ?? "", name);
  /** The round and the time that the writer last printed. */
  const last = (): readonly number[] =>
    (/(\d+) (\d+)\n$/.exec(readFileSync(join(runDir, "a.stderr"), "utf8")) ?? [0, 0, 0])
      .slice(1)
      .map(Number);
  return {
    rig,
    path,
    last,
    read: (name: string) => (existsSync(path(name)) ? readFileSync(path(name), "utf8") : ""),
    strike: (spec: FaultSpec) => inject(spec, rig, { images: [] }),
    untilRounds: async (count: number) => {
      const [from = 0] = last();
      await waitFor(() => (last()[0] ?? 0) >= from + count);
    },
  };
}

/** Cuts the power under the writer, and returns with its disk mounted again. */
async function afterLoss(t: Test, mode: string, options = {}) {
  const server = await start(t, [...WRITER, mode], { ...DEVICES, options });
  await server.untilRounds(25);
  await server.strike(CUT);
  await waitFor(() => existsSync(server.path("etc")));
  const [synced = 0] = server.last();
  const segment = `segment-${10 * Math.floor(synced / 10)}`;
  return { ...server, synced, hasSegment: existsSync(server.path(segment)) };
}

await t.test(
  "a power loss keeps what was synced and undoes unsynced renames",
  asRoot(),
  async (t) => {
    const { rig, read, synced, hasSegment } = await afterLoss(t, "careful");
    t.ok(Number(read("synced/state")) >= synced, "a rename stays once its folder is synced");
    t.ok(Number(read("unsynced/state")) < synced - 20, "other renames do not");
    t.ok(hasSegment, "a new file stays once it is synced");
    const log = read("log");
    t.ok(log.length >= 100 * synced, "every synced record stays");
    const records = Array.from({ length: synced + 2 }, (_, n) => `${String(n + 1).padStart(99)}\n`);
    t.ok(records.join("").startsWith(log), "the log is a prefix of what was written");
    t.ok(log.length % 100 === 0 || log.length % 512 === 0, "sectors are atomic");
    t.match(eventsNamed(rig.events(), "torn")[0]?.changes?.join(), /undid the rename to unsynced/);
    t.match(strictnessOfTears(eventsNamed(rig.events(), "torn")), [/stricter than ext4/]);
  },
);

await t.test("a power loss lands in a write and tears its record", asRoot(), async (t) => {
  const { rig, strike, read, path, untilRounds } = await start(t, [...WRITER, "log"], {
    ...DEVICES,
    options: { tornWrites: "data" },
  });
  await untilRounds(3);
  const isTorn = (): boolean => /unsynced bytes of log/.test(JSON.stringify(rig.events()));
  // A cut misses only if the machine is too slow to write one sector while it waits.
  for (let cuts = 0; cuts < 10 && !isTorn(); cuts += 1) {
    await rig.start("a");
    const { length } = read("log");
    await waitFor(() => read("log").length > length);
    await strike(CUT);
    await waitFor(() => existsSync(path("etc")));
  }
  t.ok(isTorn());
  t.equal(read("log").length % 512, 0, "the log ends at a sector boundary, inside a record");
});

await t.test("a server that never syncs a folder also loses new files", asRoot(), async (t) => {
  t.notOk((await afterLoss(t, "careless")).hasSegment);
});

await t.test("tornWrites=data keeps the names that ext4 keeps", asRoot(), async (t) => {
  const { rig, read, synced, hasSegment } = await afterLoss(t, "careless", { tornWrites: "data" });
  t.ok(hasSegment);
  t.ok(Number(read("unsynced/state")) >= synced - 1);
  t.same(strictnessOfTears(eventsNamed(rig.events(), "torn")), []);
});

await t.test("tornWrites=off returns the disk to its last flush", needsMount(), async (t) => {
  const { read, synced, hasSegment } = await afterLoss(t, "careless", { tornWrites: "off" });
  t.same([hasSegment, read("log").length % 100], [true, 0]);
  t.ok(Number(read("unsynced/state")) >= synced - 1);
});

await t.test("disk errors hit all nodes at once, and all recover", needsMount(), async (t) => {
  const loop = ["sh", "-c", "while :; do echo >>log; sync log; sleep 0.02; done 2>/dev/null"];
  const { rig, strike, path } = await start(t, loop, {
    ...DEVICES,
    adapter: { nodes: ["a", "b"] },
  });
  const fault = await strike({ fault: "break-disk", on: "all", how: "write-error", slowMs: 1 });
  const disks = "brokenDisks" in rig ? (rig.brokenDisks as { bitten(host: string): number }) : null;
  await waitFor(() => ["a", "b"].every((node) => disks?.bitten(node) !== 0));
  await fault.heal();
  for (const node of ["a", "b"]) {
    const { size } = statSync(path("log", node));
    await t.resolves(waitFor(() => statSync(path("log", node)).size > size));
  }
});

await t.test("damage changes the server's data, and only on a minority", async (t) => {
  const fill = "[ -e log ] || { sleep 0.1; seq 2000 >log; truncate -s 9M log empty; }";
  const adapter = { nodes: ["a", "b", "c"] };
  const { strike, path } = await start(t, ["sh", "-c", `${fill}; exec sleep 600`], { adapter });
  await waitFor(() => existsSync(path("empty")));
  const damage = { ...CUT, fault: "damage-disk", first: "random", on: "a", part: "data" } as const;
  const suffer = async (fields: { how: "flip" | "truncate"; place: number; file?: string }) => {
    const fault = await strike({ ...damage, ...fields });
    await fault.heal();
    return fault.proof();
  };
  const before = readFileSync(path("log"));
  const flipped = await suffer({ how: "flip", place: 0 });
  t.same(flipped, { hasBitten: true, why: "a: flipped a bit in log at byte 0" });
  t.ok(readFileSync(path("log")).equals(before.fill("0", 0, 1)));
  await suffer({ how: "truncate", place: 500 });
  t.equal(statSync(path("log")).size, 9 * 512, "half of the 18 sectors that hold data stay");
  t.match(await suffer({ how: "flip", place: 0, file: "conf*" }), { why: /etc\/config/ });
  t.match(await suffer({ how: "flip", place: 0, file: "empty" }), { hasBitten: false });
  await t.rejects(strike({ ...damage, how: "flip", on: "b" }), {
    message: "damage-disk: a, b would not be a minority of 3 data nodes",
  });
  await t.rejects(strike({ ...damage, how: "flip", part: "headers" }), { message: /for a pair/ });
});

await t.test("a process sees its clock jump both ways", needs("libfaketime"), async (t) => {
  const shared = (): readonly string[] =>
    readdirSync("/dev/shm").filter((it) => /faketime/.test(it));
  const before = shared();
  const { rig, strike, last, untilRounds } = await start(t, WRITER, { clockJumps: "needed" });
  const own = shared().filter((it) => !before.includes(it));
  const hoursAhead = async (): Promise<number> => {
    await untilRounds(2);
    return Math.round(((last()[1] ?? 0) - Date.now()) / 3_600_000) + 0;
  };
  for (const hours of [2, -3]) {
    const fault = await strike({ fault: "jump-clock", on: "a", byMs: hours * 3_600_000 });
    t.equal(await hoursAhead(), hours);
    t.match(fault.proof(), { hasBitten: true });
    await fault.heal();
    t.equal(await hoursAhead(), 0);
  }
  await rig.pause("a");
  const unseen = await strike({ fault: "jump-clock", on: "a", byMs: 1_000 });
  t.match(unseen.proof(), { hasBitten: false }, "a process that reads no clock proves nothing");
  await rig.teardown();
  t.notOk(own.length > 0 && own.every((it) => shared().includes(it)), "no shared memory is left");
});

await t.test("a Go program's clock is refused by name", needs("etcd"), async (t) => {
  const adapter = { requires: { programs: ["etcd"], install: "" } };
  const message = /^jump-clock: (etcd is a Go program|libfaketime is not installed)/;
  const idle = ["sleep", "600"];
  await t.rejects(
    start(t, idle, { adapter, clockJumps: "wanted", options: { libfaketime: "on" } }),
    {
      message: /etcd is a Go program|libfaketime is not installed/,
    },
  );
  const { strike } = await start(t, idle, { adapter, clockJumps: "wanted" });
  await t.rejects(strike({ fault: "jump-clock", on: "a", byMs: 1 }), {
    code: "BAD_SCENARIO",
    message,
  });
});

await t.test("a stop kills only the server that ignores SIGTERM", async (t) => {
  const script = `case $PWD in */a) trap "exit 3" TERM;; *) trap "" TERM;; esac
    : >etc/ready; while :; do sleep 0.02; done`;
  const adapter = { nodes: ["a", "b"], unprivileged: true };
  const { rig, strike, path } = await start(t, ["sh", "-c", script], { adapter });
  await t.resolves(
    waitFor(() => ["a", "b"].every((node) => existsSync(path("etc/ready", node)))),
    "an unprivileged node owns the subfolders that its adapter made",
  );
  const patient = await strike({ fault: "stop-host", on: "a", graceMs: 60_000 });
  t.equal(patient.proof().why, "a stopped on SIGTERM with status 3");
  const late = await strike({ fault: "stop-host", on: "b", graceMs: 100 });
  t.equal(late.proof().why, "b still ran 100 ms after SIGTERM and was killed");
  t.ok(rig.exits().every(({ expected }) => expected));
});
