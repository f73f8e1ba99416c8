/**
 * Goal: an entry of the checksum table that rots over a block that is whole costs neither service nor redundancy.
 * Method: host cores in the small world of world.ts. Times are milliseconds of virtual time.
 */
import t from "tap";
import { sumOfBlock } from "../../../../node/core/block-sum.ts";
import { ask, cut, die, isDuplex, locked, written } from "../support/courses.ts";
import {
  boot,
  completeOf,
  cutService,
  input,
  inputEvery,
  lackedBy,
  openAll,
  restart,
  stand,
} from "../support/world.ts";
import { at, type Disk, HOSTS, type Host, runTo, type World } from "../support/world-state.ts";

function rotEntry(world: World, host: Host, lba: number): void {
  const { disk } = world.hosts[host];
  disk.table.delete(lba);
  disk.rotten.add(lba);
}

await t.test("one entry on each host, after a power failure of both", (t) => {
  // Each block is made to look different: `silent-divergence`, nobody can say whose are right, and both stand still. Either host could have had the other one's word for its block.
  const world = written();
  at(world, 10_000, () => {
    for (const host of HOSTS) die(world, host);
    rotEntry(world, "a", 3);
    rotEntry(world, "b", 4);
  });
  at(world, 11_000, () => {
    for (const host of HOSTS) boot(world, host);
  });
  at(world, 11_005, () => openAll(world));
  runTo(world, 25_000);
  isDuplex(t, world, "a");
  t.end();
});

await t.test("one entry of the elected host, whose VM was moved to the other one", (t) => {
  // 1. The service is away: `a` is elected. 2. The VM is moved to `b`, which had ceded, and could not go alone. 3. `a` restarts, an entry has rotted: the copies "differ", and `a` confirms no beat.
  // The VM stood still for as long as the service was away, beside an equal copy.
  const world = written();
  at(world, 1_500, () => cutService(world));
  at(world, 4_000, () => ask(world, "a", { op: "switch-over" }));
  runTo(world, 9_990);
  t.match(stand(world, "a"), { right: "ceded", running: false });
  t.match(stand(world, "b"), { right: "elected", running: true, intake: true });
  at(world, 10_000, () => {
    die(world, "a");
    rotEntry(world, "a", 3);
  });
  at(world, 10_050, () => boot(world, "a"));
  at(world, 10_055, () => openAll(world));
  runTo(world, 15_000);
  t.match(stand(world, "b"), { running: true, intake: true }, "b serves on");
  t.end();
});

await t.test("a forced block is written with the sum of its bytes", (t) => {
  // 1. `a` is alone and writes block 130 anew. 2. Its entry rots, `a` restarts: the book is made to say the complement of the sum. 3. `b` is back with an older version, so `a` bars itself.
  // 4. The operator forces the copy: the block is sealed with the complement. On a real disk it is bad again at once; here it is copied to `b` for ever.
  const world = written();
  world.lbaOf = (number) => (number < 12 ? 128 + number : 130);
  at(world, 10_000, () => die(world, "b"));
  inputEvery(world, 10_500, 11_000, 50);
  runTo(world, 13_000);
  die(world, "a");
  const { disk } = world.hosts.a;
  disk.table.delete(130);
  disk.rotten.add(130);
  at(world, 14_000, () => {
    for (const host of HOSTS) boot(world, host);
  });
  at(world, 14_005, () => openAll(world));
  runTo(world, 17_000);
  t.match(stand(world, "a"), { right: "sole", running: false, barred: "bad-block" });
  ask(world, "a", { op: "force-boot", damaged: true, wallMs: 1 });
  runTo(world, 30_000);
  const block = disk.blocks.get(130);
  t.ok(
    block !== undefined && disk.table.get(130) === sumOfBlock(block),
    "the entry is that of the bytes",
  );
  isDuplex(t, world, "a");
  t.end();
});

await t.test("the runner wrote to the same extent while the standby was away", (t) => {
  // 1. `b` dies; its entry of block 3 rots, not the block. 2. `a`, alone, writes block 5 of the same extent. 3. `b` returns: the extents differ, so nothing is proven; of the blocks 5 alone
  // differs and is copied. 4. Duplex. 5. `a` dies: `b` is granted, finds the entry, has nobody to ask, and bars itself.
  const world = written();
  world.lbaOf = (number) => (number < 12 ? number % 7 : 5);
  at(world, 10_000, () => {
    die(world, "b");
    const { disk } = world.hosts.b;
    disk.table.delete(3);
    disk.rotten.add(3);
  });
  inputEvery(world, 10_500, 10_700, 50);
  at(world, 11_000, () => boot(world, "b"));
  at(world, 11_005, () => openAll(world));
  runTo(world, 20_000);
  isDuplex(t, world, "a");
  t.notOk(world.hosts.b.disk.rotten.has(3), "the entry was written anew");
  const owed = completeOf(world, "a");
  t.ok(owed.has(3), "the block was complete");
  at(world, 20_000, () => die(world, "a"));
  runTo(world, 25_000);
  t.match(stand(world, "b"), { barred: null, running: true, intake: true }, "b serves");
  t.same(lackedBy(world, "b", owed), [], "with all that was acknowledged");
  t.end();
});

/**
 * Each applied record goes to the slot that is not in force, as
 * docs/internals/protocol/disk-format.md says.
 */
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
  "a former runner is back, one sector of it rots, and it restarts amid a write",
  (t) => {
    // 1. The links are cut; `a` makes writes up to 18 that `b` never hears of, and dies. `b` goes on from memory with the same boot, at write 11. 2. `a` is back, steps down and is made equal: one slot of its
    // record says 0, the other one 18. 3. The one with 0 rots, `a` restarts amid write 12, and says that it has it.
    const world = locked();
    const slots = appliedOf(world.hosts.a.disk);
    world.lbaOf = (number) => (world.now >= 9_000 ? 300 : number % 7);
    at(world, 3_000, () => cut(world));
    inputEvery(world, 3_001, 3_100, 10);
    at(world, 3_110, () => die(world, "a"));
    at(world, 4_000, () => boot(world, "a"));
    at(world, 4_005, () => openAll(world));
    at(world, 6_000, () => ask(world, "b", { op: "level", level: 2 }));
    runTo(world, 8_990);
    isDuplex(t, world, "b");
    let isUnproven = false;
    world.afterEach = () => {
      const [own, other] = [world.hosts.b, world.hosts.a].map((it) => it.disk.blocks.has(300));
      const { right, intake, completed } = stand(world, "b");
      if (isUnproven || !intake || right === "sole" || completed < 12 || !own || other) return;
      isUnproven = true;
      die(world, "b");
    };
    at(world, 9_000, () => input(world));
    at(world, 9_000.3, () => {
      slots.corruptNewest();
      restart(world, "a");
    });
    at(world, 9_005, () => openAll(world));
    runTo(world, 12_000);
    t.notOk(isUnproven, "the write is not answered to the client while only `b` has it");
    t.end();
  },
);
