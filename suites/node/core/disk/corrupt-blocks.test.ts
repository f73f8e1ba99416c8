/**
 * A corrupt block or checksum entry costs neither the service nor any other block, as long as one
 * host has the good data. An operator can boot a copy that cannot be repaired. Scripted on two host
 * cores (support/world.ts); times are virtual milliseconds.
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
 * Both hosts have block 131. `b` dies at 10,000, when every extent is cold. `a` serves standalone,
 * and writes other blocks.
 */
function alone(lbaOf = (number: number): Lba => number % 7): World {
  const world = pairWithWrites();
  world.lbaOf = (number) => (number < 12 ? 128 + number : lbaOf(number));
  at(world, 10_000, () => crash(world, "b"));
  inputEvery(world, 10_500, 11_000, 50);
  return world;
}

/** Like `alone`. Then `a` loses power at 12,000, and its block 131 is corrupted. */
function withCorruptBlock(): {
  readonly world: World;
  readonly required: Map<number, readonly [number, number]>;
} {
  const world = alone();
  const required = new Map<number, readonly [number, number]>();
  at(world, 12_000, () => {
    for (const [lba, write] of completedWritesOf(world, "a")) required.set(lba, write);
    crash(world, "a");
    corruptBlock(world, 131);
  });
  return { world, required };
}

await t.test("a standalone host fetches a corrupt block from its returning peer", (t) => {
  // Both return at 13,000: `a` is standalone, and `b` its resync target. `a` finds the block at
  // boot.
  // Bug: it fetched blocks only from an in-sync peer, so it withdrew for ever although `b` had that
  // block.
  const { world, required } = withCorruptBlock();
  at(world, 13_000, () => {
    for (const host of HOSTS) startHost(world, host);
  });
  at(world, 13_005, () => openLinks(world));
  runTo(world, 25_000);
  t.ok(required.has(131), "the block was complete");
  t.match(statusOf(world, "a"), { barred: null, running: true, acceptsInput: true }, "a serves");
  for (const host of HOSTS) t.same(missingOn(world, host, required), [], `all of it is on ${host}`);
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("an operator can boot the only copy although it has a corrupt block", (t) => {
  // `b` is gone for good, and the block bars `a` until an operator decides.
  // Bug: every command was refused, because a standalone host "boots without force".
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
  // 1. Standalone `a` restarts, finds block 131 corrupt, and keeps its bytes for an operator.
  // 2. `b` returns with the block. `a` boots, and the pair is in sync. 3. The guest rewrites block
  // 131. 4. The peer and the quorum service fail, and `a` is forced.
  // Bug: the bytes from step 1 overwrote the new data, and the intact copy was marked damaged.
  const world = alone();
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
  // 1. Standalone `a` writes block 130. Both hosts have 131. Both blocks are corrupted on `a`,
  // which restarts. 2. `b` returns, and `a` requests both from it. 3. `b`'s 130 is an older
  // version, so `a` abandons the boot. 4. The operator has to boot the damaged copy.
  // Bug: `a` had ignored the reply for 131. The corrupt 131 got a new checksum, and was copied over
  // the only good one.
  const world = alone(() => 130);
  runTo(world, 13_000);
  const required = new Map([...completedWritesOf(world, "a")].filter(([lba]) => lba === 131));
  t.equal(required.size, 1, "the block was complete on both");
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
  for (const host of HOSTS) t.same(missingOn(world, host, required), [], `it is on ${host}`);
  t.end();
});

await t.test("without a quorum service, a cold block of the elected host is corrupted", (t) => {
  // The intact copy is on the host that ceded, so the election moves to it without a service.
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
  for (const host of HOSTS) t.same(missingOn(world, host, required), [], `all of it is on ${host}`);
  t.end();
});

await t.test("without a quorum service, a checksum entry of the elected host is corrupted", (t) => {
  // 1. The quorum service is down, and `a` is elected. 2. Both hosts lose power, and one of `a`'s
  // checksum entries is corrupted. 3. They reconnect with equal bytes. At boot, `a` requests the
  // block from `b`.
  // Bug: with the expected checksum unknown, no reply was accepted. `a` withdrew for ever and `b`
  // had ceded, even after the service returned.
  const world = pairWithWrites();
  at(world, 1_500, () => cutService(world));
  runTo(world, 9_990);
  t.match(statusOf(world, "a"), { right: "elected", running: true });
  const required = completedWritesOf(world, "a");
  t.ok(required.has(3), "the block was complete");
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
  for (const host of HOSTS) t.same(missingOn(world, host, required), [], `all of it is on ${host}`);
  t.notOk(world.hosts.a.disk.corrupt.has(3), "the entry is repaired");
  t.end();
});

await t.test("a standalone host has a corrupt checksum entry, and its peer returns", (t) => {
  // As above, but the entry is corrupt, not the block.
  // Bug: the bar from the handshake lasted until the next session, which never came. `b` was
  // resynced, but the barred host neither booted nor armed.
  const world = alone();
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
  // 1. `b` dies, and one of its checksum entries is corrupted. 2. It returns and notices. The bytes
  // are equal, so nothing is copied. 3. The pair is duplex for ten seconds. 4. `a` dies, and `b` is
  // granted.
  // Bug: the entry was never repaired. `b` had no peer to ask and barred itself, although its data
  // was intact.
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
  t.ok(required.has(3), "the block was complete");
  at(world, 20_000, () => crash(world, "a"));
  runTo(world, 25_000);
  t.match(statusOf(world, "b"), { barred: null, running: true, acceptsInput: true }, "b serves");
  t.same(missingOn(world, "b", required), [], "with every acknowledged write");
  t.end();
});
