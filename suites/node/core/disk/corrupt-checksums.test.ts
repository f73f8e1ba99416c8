/**
 * A corrupt checksum entry of an intact block costs neither the service nor the redundancy.
 *
 * The tests script two host cores, `a` and `b`, on a virtual clock in milliseconds
 * (support/world.ts). Each starts from an in-sync pair in which `a` runs the VM. Without a
 * reachable quorum service, one host is `elected` to continue alone and the other has `ceded`. A
 * standalone host has the right `sole`.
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
import { at, HOSTS, type Host, runTo, type World } from "../support/world-state.ts";
import { trackSlots } from "./two-slots.ts";

/** Corrupts a block's checksum entry, and leaves its bytes intact. */
function corruptEntry(world: World, host: Host, lba: number): void {
  const { disk } = world.hosts[host];
  disk.table.delete(lba);
  disk.corrupt.add(lba);
}

await t.test("the pair recovers from a power failure that corrupts an entry on each host", (t) => {
  // Each host can confirm its block with the checksum that the other holds.
  // The risk: both blocks count as differing, and both hosts stop.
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

await t.test(
  "the active host keeps serving when its standby restarts with a corrupt entry",
  (t) => {
    // 1. The quorum service is down, and the VM moves to `b`.
    // 2. `a` restarts with a corrupt entry.
    // The risk: the equal copies seem to differ, and the VM hangs until the quorum service
    // returns.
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
  },
);

await t.test("a forced boot rewrites a corrupt entry with the block's real checksum", (t) => {
  // 1. `a` is standalone and rewrites block 130. Its entry is corrupted, and `a` restarts.
  // 2. `b` returns with an older version of the block, so `a` refuses to boot.
  // 3. An operator forces the boot.
  // The risk: a wrong checksum is stored, and the resync copies the block for ever.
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

await t.test("a resync repairs an entry even if it has no reason to copy that block", (t) => {
  // 1. `b` dies, and its entry for block 3 is corrupted.
  // 2. `a` writes block 5. The extent now differs, so comparing it cannot confirm block 3.
  // 3. `b` returns and is resynced. Then `a` dies.
  // The risk: only block 5 is copied, and `b` finds the entry when it has no peer to ask.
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

await t.test(
  "a corrupt applied record does not make a standby claim a write that it lacks",
  (t) => {
    // 1. In lockstep, the links are cut. `a` makes writes up to number 18 and dies. `b` takes
    //    over after write 11, and continues the numbering.
    // 2. `a` returns and is resynced, which resets its record of the last applied write to 0.
    // 3. The newest slot of that record is corrupted, and `a` restarts during write 12.
    // The risk: the older slot still says 18, so `a` reports write 12 as durable.
    const world = pairInLockstep();
    const slots = trackSlots(world.hosts.a.disk, "applied");
    world.lbaOf = (number) => (world.now >= 9_000 ? 300 : number % 7);
    at(world, 3_000, () => cutLinks(world));
    inputEvery(world, 3_001, 3_100, 10);
    at(world, 3_110, () => crash(world, "a"));
    at(world, 4_000, () => startHost(world, "a"));
    at(world, 4_005, () => openLinks(world));
    at(world, 6_000, () => sendCommand(world, "b", { op: "level", level: 2 }));
    runTo(world, 8_990);
    assertDuplex(t, world, "b");
    let wasAcknowledgedEarly = false;
    world.afterEach = () => {
      const isOnlyOnB = world.hosts.b.disk.blocks.has(300) && !world.hosts.a.disk.blocks.has(300);
      const { right, acceptsInput, completed } = statusOf(world, "b");
      if (wasAcknowledgedEarly || !acceptsInput || right === "sole" || completed < 12 || !isOnlyOnB)
        return;
      wasAcknowledgedEarly = true;
      crash(world, "b");
    };
    at(world, 9_000, () => input(world));
    at(world, 9_000.3, () => {
      slots.corruptNewest();
      restart(world, "a");
    });
    at(world, 9_005, () => openLinks(world));
    runTo(world, 12_000);
    t.notOk(
      wasAcknowledgedEarly,
      "the write is not acknowledged to the client while only `b` has it",
    );
    t.end();
  },
);
