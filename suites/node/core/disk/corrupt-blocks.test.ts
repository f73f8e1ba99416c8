/**
 * A corrupt block or checksum entry costs neither the service nor any other block, as long as one
 * host has the good data. An operator can boot a copy that cannot be repaired.
 *
 * The tests script two host cores, `a` and `b`, on a virtual clock in milliseconds
 * (support/world.ts). Each starts from an in-sync pair in which `a` runs the VM. Without a
 * reachable quorum service, one host is `elected` to continue alone and the other has `ceded`. A
 * standalone host has the right `sole`.
 */
import t from "tap";
import { BLOCK_SIZE, type Lba } from "../../../../node/core/units.ts";
import {
  assertDuplex,
  commandResultsOf,
  crash,
  FORCE,
  pairWithWrites,
  sendCommand,
} from "../support/schedules.ts";
import {
  completedWritesOf,
  cutService,
  healService,
  inputEvery,
  missingOn,
  openLinks,
  startHost,
  statusOf,
} from "../support/world.ts";
import { at, HOSTS, type Host, runTo, type World } from "../support/world-state.ts";

/** Corrupts the bytes of a block on `a`. */
function corruptBlock({ hosts: { a } }: World, lba: Lba, byte = 0): void {
  a.disk.blocks.set(lba, new Uint8Array(BLOCK_SIZE).fill(byte));
  a.disk.corrupt.add(lba);
}

/** Corrupts a block's checksum entry, and leaves its bytes intact. */
function corruptEntry({ hosts }: World, name: Host, lba: Lba): void {
  const { disk } = hosts[name];
  disk.table.delete(lba);
  disk.corrupt.add(lba);
}

/**
 * Both hosts have block 131. `b` dies at 10,000, when no write is recent. `a` serves standalone,
 * and writes other blocks.
 */
function standalone(lbaOf = (number: number): Lba => number % 7): World {
  const world = pairWithWrites();
  world.lbaOf = (number) => (number < 12 ? 128 + number : lbaOf(number));
  at(world, 10_000, () => crash(world, "b"));
  inputEvery(world, 10_500, 11_000, 50);
  return world;
}

/** Like `standalone`. Then `a` loses power at 12,000, and its block 131 is corrupted. */
function withCorruptBlock(): {
  readonly world: World;
  readonly required: Map<number, readonly [number, number]>;
} {
  const world = standalone();
  const required = new Map<number, readonly [number, number]>();
  at(world, 12_000, () => {
    for (const [lba, write] of completedWritesOf(world, "a")) required.set(lba, write);
    crash(world, "a");
    corruptBlock(world, 131);
  });
  return { world, required };
}

await t.test("a standalone host fetches a corrupt block from its returning peer", (t) => {
  // Both hosts return at 13,000. `a` finds the corrupt block when it boots the VM. `b` is out
  // of date, but still has that block.
  // The risk: `a` asks only an in-sync peer for blocks, and never boots.
  const { world, required } = withCorruptBlock();
  at(world, 13_000, () => {
    for (const host of HOSTS) startHost(world, host);
  });
  at(world, 13_005, () => openLinks(world));
  runTo(world, 25_000);
  t.ok(required.has(131), "the write of the block was acknowledged");
  t.match(statusOf(world, "a"), { barred: null, running: true, acceptsInput: true }, "a serves");
  for (const host of HOSTS)
    t.same(missingOn(world, host, required), [], `${host} has every acknowledged write`);
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("an operator can boot the only copy although it has a corrupt block", (t) => {
  // `b` is gone for good, and `a` refuses to boot until an operator decides.
  // The risk: force-boot is refused, because a standalone host normally needs none.
  const { world } = withCorruptBlock();
  at(world, 13_000, () => startHost(world, "a"));
  runTo(world, 14_000);
  t.match(statusOf(world, "a"), { right: "sole", running: false });
  at(world, 14_000, () => sendCommand(world, "a", { op: "force-boot", damaged: true, wallMs: 1 }));
  runTo(world, 16_000);
  t.same(commandResultsOf(world, "a").slice(0, 1), ["force-boot accepted"]);
  t.match(statusOf(world, "a"), { running: true, acceptsInput: true }, "a serves");
  t.end();
});

await t.test("a forced copy keeps new data in a block that was once corrupt", (t) => {
  // 1. `a` restarts standalone, finds block 131 corrupt, and keeps its bytes for a forced boot.
  // 2. `b` returns and supplies the block. The guest later rewrites it.
  // 3. `b` and the quorum service fail, and an operator forces `a` to boot.
  // The risk: the bytes from step 1 overwrite the new data.
  const world = standalone();
  at(world, 12_000, () => {
    crash(world, "a");
    corruptBlock(world, 131);
  });
  at(world, 13_000, () => startHost(world, "a"));
  runTo(world, 13_900);
  t.match(statusOf(world, "a"), { right: "sole", running: false, barred: "bad-block" });
  at(world, 14_000, () => startHost(world, "b"));
  at(world, 14_005, () => openLinks(world));
  runTo(world, 26_000);
  assertDuplex(t, world, "a");
  world.lbaOf = () => 131;
  inputEvery(world, 26_000, 26_200, 50);
  runTo(world, 26_500);
  const required = completedWritesOf(world, "a");
  t.ok(required.has(131), "the block was rewritten");
  at(world, 26_500, () => {
    cutService(world);
    crash(world, "b");
  });
  at(world, 28_000, () => sendCommand(world, "a", FORCE));
  runTo(world, 29_000);
  t.match(statusOf(world, "a"), { right: "sole", running: true, acceptsInput: true });
  t.same(missingOn(world, "a", required), [], "and is there");
  t.equal(world.hosts.a.disk.page?.gen?.kind, "forced", "nothing is damaged");
  t.end();
});

await t.test("a block that the peer has is repaired, even if another needs a forced boot", (t) => {
  // 1. `a` is standalone and writes block 130. Blocks 130 and 131 are corrupted on it.
  // 2. `b` returns. It has block 131, but only an older version of 130, so `a` cannot boot.
  // 3. An operator forces `a` to boot the damaged copy.
  // The risk: `a` ignores the good block 131, and copies its corrupt one to `b`.
  const world = standalone(() => 130);
  runTo(world, 13_000);
  const required = new Map([...completedWritesOf(world, "a")].filter(([lba]) => lba === 131));
  t.equal(required.size, 1, "the write of the block was acknowledged on both");
  crash(world, "a");
  for (const lba of [130, 131]) corruptBlock(world, lba);
  at(world, 14_000, () => {
    for (const host of HOSTS) startHost(world, host);
  });
  at(world, 14_005, () => openLinks(world));
  runTo(world, 17_000);
  t.match(statusOf(world, "a"), { right: "sole", running: false, barred: "bad-block" });
  t.same(missingOn(world, "b", required), [], "b has it");
  sendCommand(world, "a", { op: "force-boot", damaged: true, wallMs: 1 });
  runTo(world, 30_000);
  t.match(statusOf(world, "a"), { running: true, acceptsInput: true });
  for (const host of HOSTS) t.same(missingOn(world, host, required), [], `${host} has block 131`);
  t.end();
});

await t.test(
  "without a quorum service, the peer takes over from an elected host with a corrupt block",
  (t) => {
    // The intact copy is on the host that ceded, so that host must become the elected one.
    const world = pairWithWrites();
    at(world, 1_500, () => cutService(world));
    runTo(world, 9_990);
    t.match(statusOf(world, "a"), { right: "elected", running: true });
    const required = completedWritesOf(world, "a");
    at(world, 10_000, () => {
      crash(world, "a");
      corruptBlock(world, 3, 7);
    });
    at(world, 11_000, () => startHost(world, "a"));
    at(world, 11_005, () => openLinks(world));
    runTo(world, 20_000);
    t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
    for (const host of HOSTS)
      t.same(missingOn(world, host, required), [], `${host} has every acknowledged write`);
    t.end();
  },
);

await t.test("without a quorum service, the elected host repairs a corrupt checksum entry", (t) => {
  // 1. The quorum service is down, and `a` is elected.
  // 2. Both hosts lose power, and a checksum entry of `a` is corrupted.
  // 3. They reconnect with equal data.
  // The risk: `a` cannot verify the block of `b` without its own entry, and neither host boots.
  const world = pairWithWrites();
  at(world, 1_500, () => cutService(world));
  runTo(world, 9_990);
  t.match(statusOf(world, "a"), { right: "elected", running: true });
  const required = completedWritesOf(world, "a");
  t.ok(required.has(3), "the write of the block was acknowledged");
  at(world, 10_000, () => {
    for (const host of HOSTS) crash(world, host);
    corruptEntry(world, "a", 3);
  });
  at(world, 11_000, () => {
    for (const host of HOSTS) startHost(world, host);
  });
  at(world, 11_005, () => openLinks(world));
  at(world, 13_000, () => healService(world));
  runTo(world, 20_000);
  assertDuplex(t, world, "a");
  for (const host of HOSTS)
    t.same(missingOn(world, host, required), [], `${host} has every acknowledged write`);
  t.notOk(world.hosts.a.disk.corrupt.has(3), "the entry is repaired");
  t.end();
});

await t.test("a standalone host with a corrupt checksum entry boots when its peer returns", (t) => {
  // The block itself is intact, and `b` has the same bytes.
  // The risk: `a` resyncs `b`, but still refuses to boot.
  const world = standalone();
  at(world, 12_000, () => {
    crash(world, "a");
    corruptEntry(world, "a", 131);
  });
  at(world, 13_000, () => {
    for (const host of HOSTS) startHost(world, host);
  });
  at(world, 13_005, () => openLinks(world));
  runTo(world, 25_000);
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("the standby can boot although a checksum entry was corrupt when it rejoined", (t) => {
  // 1. `b` dies, and one of its checksum entries is corrupted.
  // 2. It returns. The data is equal, so the resync copies nothing.
  // 3. Ten seconds later `a` dies.
  // The risk: the entry is never repaired, and `b` refuses to boot although its data is intact.
  const world = pairWithWrites();
  at(world, 10_000, () => {
    crash(world, "b");
    corruptEntry(world, "b", 3);
  });
  at(world, 11_000, () => startHost(world, "b"));
  at(world, 11_005, () => openLinks(world));
  runTo(world, 20_000);
  assertDuplex(t, world, "a");
  const required = completedWritesOf(world, "a");
  t.ok(required.has(3), "the write of the block was acknowledged");
  at(world, 20_000, () => crash(world, "a"));
  runTo(world, 25_000);
  t.match(statusOf(world, "b"), { barred: null, running: true, acceptsInput: true }, "b serves");
  t.same(missingOn(world, "b", required), [], "with every acknowledged write");
  t.end();
});
