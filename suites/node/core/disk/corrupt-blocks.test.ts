/**
 * Goal: a rotten block, or a rotten entry of the checksum table, costs neither service nor any other block, wherever one of the hosts holds what it was; and an
 * operator can boot a copy that nobody can mend.
 * Method: host cores in the small world of world.ts. Times are milliseconds of virtual time.
 */
import t from "tap";
import { BLOCK_SIZE, type Lba } from "../../../../node/core/units.ts";
import { answersOf, ask, die, FORCE, isDuplex, written } from "../support/courses.ts";
import {
  boot,
  completeOf,
  cutService,
  healService,
  inputEvery,
  lackedBy,
  openAll,
  stand,
} from "../support/world.ts";
import { at, HOSTS, type Host, runTo, type World } from "../support/world-state.ts";

/** The block of `a` has other bytes. */
function rotBlock({ hosts: { a } }: World, lba: Lba, byte = 0): void {
  a.disk.blocks.set(lba, new Uint8Array(BLOCK_SIZE).fill(byte));
  a.disk.rotten.add(lba);
}

/** The entry does not match itself any more; the bytes of the block are as they were. */
function rotEntry({ hosts }: World, name: Host, lba: Lba): void {
  const { disk } = hosts[name];
  disk.table.delete(lba);
  disk.rotten.add(lba);
}

/** Both have block 131. `b` dies at 10,000, when every extent is cold; `a` serves alone, and writes to others. */
function alone(lbaOf = (number: number): Lba => number % 7): World {
  const world = written();
  world.lbaOf = (number) => (number < 12 ? 128 + number : lbaOf(number));
  at(world, 10_000, () => die(world, "b"));
  inputEvery(world, 10_500, 11_000, 50);
  return world;
}

/** As `alone`; `a` loses its power at 12,000, and block 131, which both had, rots there. */
function rotted(): {
  readonly world: World;
  readonly owed: Map<number, readonly [number, number]>;
} {
  const world = alone();
  const owed = new Map<number, readonly [number, number]>();
  at(world, 12_000, () => {
    for (const [lba, write] of completeOf(world, "a")) owed.set(lba, write);
    die(world, "a");
    rotBlock(world, 131);
  });
  return { world, owed };
}

await t.test("a host that was alone takes a rotten block from the peer that is back", (t) => {
  // Both are back at 13,000 and meet: `a` is alone, `b` its target. `a` is to boot, finds the block, asks nobody, for they are not at par, and was silent for ever: beside a `b` that holds
  // that very block, has stepped down, and waits.
  const { world, owed } = rotted();
  at(world, 13_000, () => {
    for (const host of HOSTS) boot(world, host);
  });
  at(world, 13_005, () => openAll(world));
  runTo(world, 25_000);
  t.ok(owed.has(131), "the block was complete");
  t.match(stand(world, "a"), { barred: null, running: true, intake: true }, "a serves");
  for (const host of HOSTS) t.same(lackedBy(world, host, owed), [], `all of it is on ${host}`);
  isDuplex(t, world, "a");
  t.end();
});

await t.test("an operator can boot a lone copy with a rotten block", (t) => {
  // `b` is gone for good. "It bars that host until an operator decides", but every command was refused: "this host is alone and boots without force".
  const { world } = rotted();
  at(world, 13_000, () => boot(world, "a"));
  runTo(world, 14_000);
  t.match(stand(world, "a"), { right: "sole", running: false });
  at(world, 14_000, () => ask(world, "a", { op: "force-boot", damaged: true, wallMs: 1 }));
  runTo(world, 16_000);
  t.same(answersOf(world, "a").slice(0, 1), ["force-boot accepted"]);
  t.match(stand(world, "a"), { running: true, intake: true }, "a serves");
  t.end();
});

await t.test("a forced copy keeps what was written over a block that had rotted once", (t) => {
  // 1. `a` is alone, restarts, finds that block 131 has rotted, and keeps its bytes for an operator. 2. `b` returns and has the block; `a` boots, the pair is whole. 3. The guest writes
  // block 131 anew. 4. Peer and service are lost, `a` is forced: the bytes of 1. were written over the newest ones, and an undamaged copy was called a damaged one.
  const world = alone();
  at(world, 12_000, () => {
    die(world, "a");
    rotBlock(world, 131);
  });
  at(world, 13_000, () => boot(world, "a"));
  runTo(world, 13_900);
  t.match(stand(world, "a"), { right: "sole", running: false, barred: "bad-block" });
  at(world, 14_000, () => boot(world, "b"));
  at(world, 14_005, () => openAll(world));
  runTo(world, 26_000);
  isDuplex(t, world, "a");
  world.lbaOf = () => 131;
  inputEvery(world, 26_000, 26_200, 50);
  runTo(world, 26_500);
  const owed = completeOf(world, "a");
  t.ok(owed.has(131), "the block was written anew");
  at(world, 26_500, () => {
    cutService(world);
    die(world, "b");
  });
  at(world, 28_000, () => ask(world, "a", FORCE));
  runTo(world, 29_000);
  t.match(stand(world, "a"), { right: "sole", running: true, intake: true });
  t.same(lackedBy(world, "a", owed), [], "and is there");
  t.equal(world.hosts.a.disk.page?.gen?.kind, "forced", "nothing is damaged");
  t.end();
});

await t.test("a block that the peer holds outlives the force for one that it lacks", (t) => {
  // 1. `a` is alone and writes block 130; 131 both have. Both rot on `a`, which restarts. 2. `b` is back; `a` asks it for both. 3. The answer for 130 is an older version: `a` gave
  // up the boot, and ignored the answer for 131. 4. The operator, who has no other way, boots the damaged copy: the rotten 131 was sealed too, and copied over the only good one.
  const world = alone(() => 130);
  runTo(world, 13_000);
  const owed = new Map([...completeOf(world, "a")].filter(([lba]) => lba === 131));
  t.equal(owed.size, 1, "the block was complete on both");
  die(world, "a");
  for (const lba of [130, 131]) rotBlock(world, lba);
  at(world, 14_000, () => {
    for (const host of HOSTS) boot(world, host);
  });
  at(world, 14_005, () => openAll(world));
  runTo(world, 17_000);
  t.match(stand(world, "a"), { right: "sole", running: false, barred: "bad-block" });
  t.same(lackedBy(world, "b", owed), [], "b has it");
  ask(world, "a", { op: "force-boot", damaged: true, wallMs: 1 });
  runTo(world, 30_000);
  t.match(stand(world, "a"), { running: true, intake: true });
  for (const host of HOSTS) t.same(lackedBy(world, host, owed), [], `it is on ${host}`);
  t.end();
});

await t.test("the service is away, and a cold block of the elected host rots", (t) => {
  // The intact copy is on the host that ceded, so the election moves to it without a service.
  const world = written();
  at(world, 1_500, () => cutService(world));
  runTo(world, 9_990);
  t.match(stand(world, "a"), { right: "elected", running: true });
  const owed = completeOf(world, "a");
  at(world, 10_000, () => {
    die(world, "a");
    rotBlock(world, 3, 7);
  });
  at(world, 11_000, () => boot(world, "a"));
  at(world, 11_005, () => openAll(world));
  runTo(world, 20_000);
  t.match(stand(world, "b"), { running: true, intake: true }, "b serves");
  for (const host of HOSTS) t.same(lackedBy(world, host, owed), [], `all of it is on ${host}`);
  t.end();
});

await t.test("a rotten entry of the elected host, while the service is away", (t) => {
  // 1. The service is away: `a` is elected. 2. Both hosts lose their power, and an entry of `a`'s table rots. 3. They meet: by their bytes the copies are equal. `a` is to boot, and asks
  // `b` for the block: it has the very same one, but nobody knows which sum the entry had, and none was good enough. `a` fell silent for ever, `b` has ceded. The service came back in vain.
  const world = written();
  at(world, 1_500, () => cutService(world));
  runTo(world, 9_990);
  t.match(stand(world, "a"), { right: "elected", running: true });
  const owed = completeOf(world, "a");
  t.ok(owed.has(3), "the block was complete");
  at(world, 10_000, () => {
    for (const host of HOSTS) die(world, host);
    rotEntry(world, "a", 3);
  });
  at(world, 11_000, () => {
    for (const host of HOSTS) boot(world, host);
  });
  at(world, 11_005, () => openAll(world));
  at(world, 13_000, () => healService(world));
  runTo(world, 20_000);
  isDuplex(t, world, "a");
  for (const host of HOSTS) t.same(lackedBy(world, host, owed), [], `all of it is on ${host}`);
  t.notOk(world.hosts.a.disk.rotten.has(3), "the entry is whole again");
  t.end();
});

await t.test("a rotten entry of a host that was alone, and whose peer is back", (t) => {
  // As with a rotten block, but the entry rots, not the block. The bar is of a verdict, and falls with the next session; this one goes on: `b` is made equal, and both stand at
  // par beside a host that boots and arms nothing.
  const world = alone();
  at(world, 12_000, () => {
    die(world, "a");
    rotEntry(world, "a", 131);
  });
  at(world, 13_000, () => {
    for (const host of HOSTS) boot(world, host);
  });
  at(world, 13_005, () => openAll(world));
  runTo(world, 25_000);
  isDuplex(t, world, "a");
  t.end();
});

await t.test("the standby boots with a table whose entry had rotted when it returned", (t) => {
  // 1. `b` dies, and an entry of its table rots. 2. It returns and finds that; by their bytes the copies are equal, so nothing is copied, and the entry stays as it is. 3. Duplex. 4. `a` dies: `b` is
  // granted, finds the entry, has nobody to ask, and bars itself, although its copy is whole and `a` could have said so for ten seconds.
  const world = written();
  at(world, 10_000, () => {
    die(world, "b");
    rotEntry(world, "b", 3);
  });
  at(world, 11_000, () => boot(world, "b"));
  at(world, 11_005, () => openAll(world));
  runTo(world, 20_000);
  isDuplex(t, world, "a");
  const owed = completeOf(world, "a");
  t.ok(owed.has(3), "the block was complete");
  at(world, 20_000, () => die(world, "a"));
  runTo(world, 25_000);
  t.match(stand(world, "b"), { barred: null, running: true, intake: true }, "b serves");
  t.same(lackedBy(world, "b", owed), [], "with all that was acknowledged");
  t.end();
});
