/**
 * A native guest is an ordinary program, such as Redis, that runs on the mirrored disk. These tests
 * start none. They cover refused settings, defaults, and the checks' verdicts on hand-built events.
 */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import type { Plan } from "../../../chaos/plan/plan.ts";
import { parseClusterSpec } from "../../../chaos/plan/topology.ts";
import { prepareRuns } from "../../../chaos/uses/ci/scenario-runs.ts";
import { withSystemFolders } from "../../../harness/bed/process/mount-tools.ts";
import { describeBridges } from "../../../harness/check/native/bridges.ts";
import { commitCost } from "../../../harness/check/native/commit-cost.ts";
import { fsckCopy } from "../../../harness/check/native/e2fsck.ts";
import { checkFileSystem } from "../../../harness/check/native/file-system.ts";
import { checkGuestExits, stoppedByVolumeAt } from "../../../harness/check/native/guest-exits.ts";
import { stagesOf } from "../../../harness/check/recovery/stages.ts";
import type { AnyOperation } from "../../../harness/check/shared/operations.ts";
import { asRunEvent } from "../../../harness/record/events.ts";
import type { RunEvent } from "../../../harness/record/types.ts";
import { eventsFromSchema1 } from "../../../harness/record/upgrade/events.ts";
import { BLOCKS, buildDisk, dataOffset, putBlock } from "../../harness/quick/check/disk-builder.ts";
import { needsMount } from "../../support/native.ts";
import { commandHere } from "../cli/here.ts";

const event = (ms: number, what: string, fields = {}, source = "host b"): RunEvent =>
  asRunEvent({ at: 1_000 * ms, source, what, ...fields });

await t.test("what a native guest cannot do is refused with the reason", async (t) => {
  const module = (members: string): string => `export default { port: 8080, ${members} }`;
  const cwd = t.testdir({
    "half.mjs": module("name: 'half', ready: 'OK', connect() {}"),
    "kv.mjs": module("name: 'kv', command: () => ['true'], connect() {}"),
    "both.mjs": module("command: () => ['true'], client: 'redis://vm', connect() {}"),
    "port.mjs": module("command: () => ['true'], client: 'redis://vm:1'"),
    "secret.mjs": module("command: () => ['true'], client: 'mysql://root:pw@vm'"),
    "move.yaml": "guest: redis\nsteps: [{ atMs: 0, operator: migrate, on: active }]",
    "small.yaml":
      "guest: redis\ntopology: { volumeBlocks: 100 }\nsteps: [{ atMs: 0, fault: kill-host, on: a }]",
  });
  const refusals = {
    "run level3/kill-active --guest postgres": /at Level 3: .* not deterministic/,
    "run level2/kill-active --guest redis --level 3": /at Level 3/,
    "run level2/kill-active --guest redis --bed sim": /bed sim: .* real kernel/,
    "run level2/kill-active --guest redis --bed compose": /bed compose: .* containers/,
    "run level2/late-frames --guest redis": /needs bed sim.* leave --guest out/,
    "sim --guest postgres --seeds 1..2": /bed sim/,
    "limits --guest postgres --level 2,3 --distance 0..9mi": /at Level 3/,
    "run level1/two-hosts --guest redis": /several VMs/,
    "up --guest redis --vms 2": /several VMs/,
    "run dr/site-loss --guest postgres --workload set": /recovery site/,
    "run level2/kill-active --guest ./both.mjs": /leave connect out/,
    "run level2/kill-active --guest ./port.mjs": /the guest's port 8080/,
    "run level2/kill-active --guest ./secret.mjs": /client must hold no password/,
    "run move.yaml": /redis does not support migrate/,
    "run small.yaml": /room for its journal/,
    "run level2/kill-active --guest redis --option appendfsync=often": /appendfsync/,
    "run level2/kill-active --guest postgres --option appendfsync=no": /options of postgres: none/,
    "run level2/kill-active --guest ./half.mjs": /command is missing; ready/,
    "run level2/kill-active --guest ./kv.mjs": /kv belongs to a built-in guest/,
  };
  for (const [line, reason] of Object.entries(refusals)) {
    const { status, err } = await commandHere(cwd, ...line.split(" "));
    t.match({ status, err: err.replaceAll(/\s+/g, " ") }, { status: 4, err: reason }, line);
  }
});

await t.test("the guest's defaults yield to the user's settings", async (t) => {
  const spec = (topology: object) =>
    parseClusterSpec(topology, { seed: 1, level: 2, guest: "redis" });
  t.has(spec({}), { volumeBlocks: 4_194_368, failureTimeout: 600 });
  t.has(spec({ volumeBlocks: 16_384, failureTimeout: 200 }), {
    volumeBlocks: 16_384,
    failureTimeout: 200,
  });
  t.equal(spec({ lease: 300 }).failureTimeout, undefined);
  t.equal(spec({ rtt: "400ms" }).failureTimeout, undefined, "the distance needs a longer one");
});

function planOf(name: string, settings: object): Plan {
  const place = {
    cwd: ".",
    env: {},
    packageRoot: process.cwd(),
    signal: new AbortController().signal,
  };
  return prepareRuns({ name, out: ".", commit: "test", ...settings }, place).planFor(1);
}

await t.test("a built-in scenario loses only its time limit", async (t) => {
  for (const name of ["level2/lose-lan", "level2/disk-error-active", "level2/disk-repaired"]) {
    const { interruptionMaxMs, ...written } = planOf(name, {}).expect;
    const { expect, omittedLimitMs } = planOf(name, { guest: "redis" });
    t.same(expect, written, name);
    t.equal(omittedLimitMs === undefined, interruptionMaxMs === undefined);
  }
});

await t.test("a random plan has the guest's bed and options", async (t) => {
  const usual = planOf("swarm/everything", { guest: "redis" });
  t.has(usual, { bed: "local", topology: { options: { appendfsync: "always" } } });
  const unsynced = planOf("swarm/everything", { guest: "redis", option: { appendfsync: "no" } });
  t.same(unsynced.topology.options, { appendfsync: "no" });
});

await t.test("the delay of a bridge is reported for the site that used it", async (t) => {
  const write = (site: string, fromMs: number, toMs: number): AnyOperation =>
    ({
      role: "probe",
      site,
      invokedAt: 1_000 * fromMs,
      end: { kind: "ok", at: 1_000 * toMs },
    }) as AnyOperation;
  const writes = ["s1", "s2"].flatMap((site) => [
    write(site, 10, 30),
    write(site, 110, 260),
    write(site, 210, 270),
  ]);
  const events = [event(100, "fault"), event(200, "way", { via: "bridge" }, "switch s2")];
  t.match(describeBridges(events, writes, 0), [/site b .* 60.0 ms, against 20.0 ms/]);
  t.same(describeBridges(events.slice(0, 1), writes, 0), []);
});

await t.test("a native boot has three stages, which add up", async (t) => {
  const events = [
    event(10, "suspect"),
    event(30, "page", { right: "sole" }),
    event(70, "vm", { state: "ready" }),
    event(150, "guest-mounted"),
    event(310, "vm", { state: "announced" }),
  ];
  const fault = { fault: "kill-host", target: "a", at: 0 } as Parameters<typeof stagesOf>[1];
  const gap = { from: 0, to: 320_000 };
  t.has(stagesOf(gap, fault, events), { startMs: 280, loadMs: 40, mountMs: 80, recoverMs: 160 });
  t.notOk("mountMs" in stagesOf(gap, fault, events.toSpliced(3, 1)));
});

await t.test("the cost of a commit counts whole periods before the first fault", async (t) => {
  const io = (ms: number, flushes: number): RunEvent =>
    event(ms, "guest-io", { spanUs: 100_000, flushes, bytes: 4_096 * flushes });
  const events = [io(100, 99), io(200, 4), event(250, "fault"), io(300, 99)];
  const ok = (f: string, ms: number) =>
    ({ f, end: { kind: "ok", at: 1_000 * ms, value: null } }) as Parameters<
      typeof commitCost
    >[1][number];
  const operations = [ok("write", 50), ok("write", 120), ok("read", 130), ok("transfer", 190)];
  t.same(commitCost(events, operations), { flushesPerCommit: 2, mirroredBytesPerCommit: 8_192 });
  t.same(commitCost(events, []), { flushesPerCommit: null, mirroredBytesPerCommit: null });
});

await t.test("file-system needs one clean copy, and no damaged one", async (t) => {
  const verdict = (...results: readonly string[]): string | undefined =>
    checkFileSystem(results.map((result) => event(1, "fsck", { result })))[0]?.verdict;
  t.equal(verdict("clean", "skipped"), "pass");
  t.equal(verdict("clean", "errors"), "fail");
  t.equal(verdict("clean", "failed"), "unknown");
  t.equal(verdict("skipped", "skipped"), "unknown");
});

await t.test("a full volume and the guest's exits are named instead of a fault", async (t) => {
  const full = event(2_000, "alert", { code: "volume-full", detail: "the volume is full" });
  const trap = (ms: number, why = "redis ended (exit status 1)") =>
    eventsFromSchema1([event(ms, "vm", { state: "trapped", why })])[0] as RunEvent;
  const writes = (kind: string) =>
    [{ f: "write", invokedAt: 5_000_000, end: { kind } }] as Parameters<typeof checkGuestExits>[1];
  t.match(checkGuestExits([full, trap(2_001), trap(3_000)], writes("ok")).checks, [
    { name: "volume", verdict: "fail", why: /is full, since 2.0 s; the guest exited 2 times/ },
  ]);
  t.equal(stoppedByVolumeAt([full], writes("fail")), full.at);
  t.equal(stoppedByVolumeAt([full], writes("ok")), null);
  t.match(checkGuestExits([full], writes("fail")).checks, [{ name: "volume", verdict: "fail" }]);
  t.same(checkGuestExits([full], writes("ok")), {
    checks: [],
    warnings: ["the volume is full, since 2.0 s"],
  });
  t.same(checkGuestExits([trap(1_000)], writes("fail")), {
    checks: [],
    warnings: ["the guest exited once, at 1.0 s: redis ended (exit status 1)"],
  });
  const exited = { at: 999, source: "host a", what: "guest-exited", why: "other words" } as const;
  t.match(checkGuestExits([exited, trap(1_000, "other words")], writes("ok")).warnings, [
    /exited once/,
  ]);
  const killed = checkGuestExits([trap(1_000, "crashed by a fault")], writes("fail"));
  t.same(killed, { checks: [], warnings: [] });
});

await t.test("e2fsck tells a damaged file system from a clean one", needsMount(), async (t) => {
  const folder = t.testdir();
  const [image, path] = [join(folder, "image"), withSystemFolders(process.env["PATH"])];
  const tool = (name: string, ...args: string[]) => execa(name, args, { env: { PATH: path } });
  const check = (copy = "in-sync", change = (_disk: Buffer): void => undefined) => {
    const [disk, bytes] = [buildDisk({ host: "a", copy }), readFileSync(image)];
    for (let lba = 0; lba < BLOCKS; lba += 1) putBlock(disk, lba, bytes.subarray(4_096 * lba));
    change(disk);
    const read = (at: number, length: number): Buffer => disk.subarray(at, at + length);
    const options = { scratch: join(folder, "scratch"), path, isUnjournaled: false };
    return fsckCopy({ size: disk.length, read }, options);
  };
  writeFileSync(image, Buffer.alloc(4_096 * BLOCKS));
  t.match(await check(), { result: "errors" }, "no file system at all");
  await tool("mkfs.ext4", "-qF", "-b", "4096", image);
  t.match(await check(), { result: "clean" });
  t.match(await check("in-sync", (disk) => void disk.fill(7, dataOffset(9), dataOffset(10))), {
    result: "skipped",
  });
  await tool("debugfs", "-w", "-R", "clri lost+found", image);
  t.match(await check(), { result: "errors", why: /lost\+found/ });
  t.match(await check("inconsistent"), { result: "skipped" });
});
