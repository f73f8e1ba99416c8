/**
 * A corrupt checksum entry for an intact block costs neither the service nor redundancy. Scripted
 * on two host cores (support/world.ts); times are virtual milliseconds.
 */
import t from "tap";
import { sumOfBlock } from "../../../../node/core/block-sum.ts";
import {
  assertDuplex,
  crash,
  cutLinks,
  pairInLockstep,
  pairWithWrites,
  sendCommand,
} from "../support/schedules.ts";
import {
  completedWritesOf,
  cutService,
  input,
  inputEvery,
  missingOn,
  openLinks,
  restart,
  startHost,
  statusOf,
} from "../support/world.ts";
import { at, type Disk, HOSTS, type Host, runTo, type World } from "../support/world-state.ts";

function corruptEntry(world: World, host: Host, lba: number): void {
  const { disk } = world.hosts[host];
  disk.table.delete(lba);
  disk.corrupt.add(lba);
}

await t.test("one entry on each host, after a power failure of both", (t) => {
  // Bug: each block was reported as different, so both hosts stopped with `silent-divergence`. Each
  // could have confirmed its block with the other's checksum.
  const world = pairWithWrites();
  at(world, 10_000, () => {
    for (const host of HOSTS) crash(world, host);
    corruptEntry(world, "a", 3);
    corruptEntry(world, "b", 4);
  });
  at(world, 11_000, () => {
    for (const host of HOSTS) startHost(world, host);
  });
  at(world, 11_005, () => openLinks(world));
  runTo(world, 25_000);
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("one entry on the elected host, after the VM moved to its peer", (t) => {
  // 1. The quorum service is down, and `a` is elected. 2. The VM moves to `b`, which has ceded and
  // cannot go standalone. 3. `a` restarts with a corrupt entry.
  // Bug: the equal copies seemed to differ, so `a` acknowledged no heartbeat. The VM hung until the
  // service returned.
  const world = pairWithWrites();
  at(world, 1_500, () => cutService(world));
  at(world, 4_000, () => sendCommand(world, "a", { op: "switch-over" }));
  runTo(world, 9_990);
  t.match(statusOf(world, "a"), { right: "ceded", running: false });
  t.match(statusOf(world, "b"), { right: "elected", running: true, acceptsInput: true });
  at(world, 10_000, () => {
    crash(world, "a");
    corruptEntry(world, "a", 3);
  });
  at(world, 10_050, () => startHost(world, "a"));
  at(world, 10_055, () => openLinks(world));
  runTo(world, 15_000);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b keeps serving");
  t.end();
});

await t.test("a forced boot rewrites a corrupt entry with the block's real checksum", (t) => {
  // 1. Standalone `a` rewrites block 130. 2. Its entry is corrupted. `a` restarts, and marks the
  // block in memory with the complement of its checksum. 3. `b` returns with an older version, so
  // `a` bars itself. 4. The operator forces the copy.
  // Bug: the complement was written to disk. A real disk would fail that block again at once; here
  // it was copied to `b` for ever.
  const world = pairWithWrites();
  world.lbaOf = (number) => (number < 12 ? 128 + number : 130);
  at(world, 10_000, () => crash(world, "b"));
  inputEvery(world, 10_500, 11_000, 50);
  runTo(world, 13_000);
  crash(world, "a");
  const { disk } = world.hosts.a;
  disk.table.delete(130);
  disk.corrupt.add(130);
  at(world, 14_000, () => {
    for (const host of HOSTS) startHost(world, host);
  });
  at(world, 14_005, () => openLinks(world));
  runTo(world, 17_000);
  t.match(statusOf(world, "a"), { right: "sole", running: false, barred: "bad-block" });
  sendCommand(world, "a", { op: "force-boot", damaged: true, wallMs: 1 });
  runTo(world, 30_000);
  const block = disk.blocks.get(130);
  t.ok(
    block !== undefined && disk.table.get(130) === sumOfBlock(block),
    "the entry matches the bytes",
  );
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("the active host wrote to the same extent while the standby was down", (t) => {
  // 1. `b` dies, and its entry for block 3 is corrupted. 2. Standalone `a` writes block 5 of the
  // same extent. 3. `b` returns. The extent's digests differ, so they confirm nothing, and only
  // block 5 is copied. 4. The pair is duplex. 5. `a` dies, and `b` is granted.
  // Bug: `b` found the entry, had no peer to ask, and barred itself.
  const world = pairWithWrites();
  world.lbaOf = (number) => (number < 12 ? number % 7 : 5);
  at(world, 10_000, () => {
    crash(world, "b");
    const { disk } = world.hosts.b;
    disk.table.delete(3);
    disk.corrupt.add(3);
  });
  inputEvery(world, 10_500, 10_700, 50);
  at(world, 11_000, () => startHost(world, "b"));
  at(world, 11_005, () => openLinks(world));
  runTo(world, 20_000);
  assertDuplex(t, world, "a");
  t.notOk(world.hosts.b.disk.corrupt.has(3), "the entry was rewritten");
  const required = completedWritesOf(world, "a");
  t.ok(required.has(3), "the block was complete");
  at(world, 20_000, () => crash(world, "a"));
  runTo(world, 25_000);
  t.match(statusOf(world, "b"), { barred: null, running: true, acceptsInput: true }, "b serves");
  t.same(missingOn(world, "b", required), [], "with every acknowledged write");
  t.end();
});

/** Each applied record overwrites the older slot (docs/internals/protocol/disk-format.md). */
function appliedOf(disk: Disk): { readonly corruptNewest: () => void } {
  let [older, newest]: Disk["applied"][] = [null, disk.applied];
  Object.defineProperty(disk, "applied", {
    enumerable: true,
    get: () => newest,
    set: (applied: Disk["applied"]) => {
      [older, newest] = [newest ?? null, applied];
    },
  });
  return {
    corruptNewest: () => {
      newest = older;
    },
  };
}

await t.test(
  "a former active host rejoins, has a sector corrupted, and restarts during a write",
  (t) => {
    // 1. The links are cut. `a` makes writes up to 18 that `b` never gets, and dies. `b` takes over
    // the same boot from memory, at write 11. 2. `a` returns and is resynced. One slot of its
    // applied record says 0, the other 18. 3. The slot with 0 is corrupted, and `a` restarts during
    // write 12.
    // Bug: it reported that write as applied.
    const world = pairInLockstep();
    const slots = appliedOf(world.hosts.a.disk);
    world.lbaOf = (number) => (world.now >= 9_000 ? 300 : number % 7);
    at(world, 3_000, () => cutLinks(world));
    inputEvery(world, 3_001, 3_100, 10);
    at(world, 3_110, () => crash(world, "a"));
    at(world, 4_000, () => startHost(world, "a"));
    at(world, 4_005, () => openLinks(world));
    at(world, 6_000, () => sendCommand(world, "b", { op: "level", level: 2 }));
    runTo(world, 8_990);
    assertDuplex(t, world, "b");
    let isUnproven = false;
    world.afterEach = () => {
      const [own, other] = [world.hosts.b, world.hosts.a].map((it) => it.disk.blocks.has(300));
      const { right, acceptsInput, completed } = statusOf(world, "b");
      if (isUnproven || !acceptsInput || right === "sole" || completed < 12 || !own || other)
        return;
      isUnproven = true;
      crash(world, "b");
    };
    at(world, 9_000, () => input(world));
    at(world, 9_000.3, () => {
      slots.corruptNewest();
      restart(world, "a");
    });
    at(world, 9_005, () => openLinks(world));
    runTo(world, 12_000);
    t.notOk(isUnproven, "the write is not acknowledged to the client while only `b` has it");
    t.end();
  },
);
