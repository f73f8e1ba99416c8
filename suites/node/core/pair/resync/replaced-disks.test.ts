/**
 * Goal: schedules of disks that are lost, exchanged or rotten, and once broke the pair, stay harmless.
 * Method: each schedule is told step by step to two host cores in a small world (world.ts), which then are looked at from outside. Times are
 * milliseconds of virtual time.
 */
import t from "tap";
import { isInSync, RUNS_STANDALONE, written } from "../../support/courses.ts";
import {
  blocksOf,
  close,
  completeOf,
  input,
  inputEvery,
  kill,
  lackedBy,
  open,
  openAll,
  restart,
  stand,
} from "../../support/world.ts";
import { at, blankDisk, runTo, WAYS } from "../../support/world-state.ts";

await t.test("a disk once found to be an old image counts again only after a full resync", (t) => {
  // 1. An image of `b`'s disk is kept before the first inputs. 2. `b` restarts, and `a` remembers its new start. 3. `b` is set back to the image:
  // the hello shows it (D4). 4. `b` restarts once more. The hello that found the old image was remembered as the newest word of `b`, so the
  // next one agreed with it.
  const world = written();
  let image = blankDisk();
  at(world, 350, () => {
    image = structuredClone(world.hosts.b.disk);
  });
  at(world, 2_000, () => restart(world, "b"));
  at(world, 3_000, () => {
    kill(world, "b");
    world.hosts.b.disk = image;
    restart(world, "b");
  });
  at(world, 4_000, () => restart(world, "b"));
  for (const time of [2_005, 3_005, 4_005]) at(world, time, () => openAll(world));
  at(world, 5_000, () => input(world));
  runTo(world, 2_900);
  isInSync(t, world);
  runTo(world, 3_990);
  t.match(stand(world, "b"), { right: "none", durableRight: "none", running: false });
  t.match(stand(world, "a"), RUNS_STANDALONE);
  runTo(world, 7_000);
  isInSync(t, world);
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  const verdicts = world.notes.flatMap(({ time, note }) =>
    time > 3_000 && note.what === "session" && note.state === "open" ? [note.verdict] : [],
  );
  t.same([...new Set(verdicts)], ["D4", "D16"], "no session after the image is at par by itself");
  const resyncs = world.notes.flatMap(({ note }) =>
    note.what === "resync" && note.state === "started" ? [note.isFull] : [],
  );
  t.ok(resyncs.length > 0 && resyncs.every((isFull) => isFull), "every block was looked at");
  t.end();
});

for (const [victim, other] of [
  ["a", "b"],
  ["b", "a"],
] as const) {
  const title = victim === "a" ? "its VM goes on over the other's" : "the runner goes on alone";
  await t.test(`when ${victim}'s disk dies, ${title}`, (t) => {
    // 1. A new session makes both remember each other as armed. 2. The disk of one host fails every commit. 3. Inputs go on. The host with the dead
    // disk went on saying hello, so the other one met it again and again, never suspected it and never claimed.
    const world = written();
    at(world, 950, () => {
      close(world, "alink0");
      open(world, "alink0");
    });
    at(world, 1_500, () => {
      world.hosts[victim].disk.isDead = true;
    });
    inputEvery(world, 2_600, 5_000, 300);
    runTo(world, 1_490);
    isInSync(t, world);
    runTo(world, 4_500);
    const alone = { right: "sole", durableRight: "sole" };
    t.match(stand(world, other), alone, `${other} is alone`);
    t.match(stand(world, "a"), { running: true, intake: true }, "the VM never moved");
    t.match(stand(world, "b"), { running: false });
    const before = stand(world, "a").completed;
    runTo(world, 5_500);
    t.ok(stand(world, "a").completed > before, "inputs complete");
    if (victim === "b") return t.end();
    const owed = completeOf(world, "a");
    // The disk's holder boots only after the session, and its promise, have ended.
    at(world, 5_600, () => {
      kill(world, "a");
      for (const way of WAYS) close(world, way, "b");
    });
    runTo(world, 7_000);
    t.match(stand(world, "b"), RUNS_STANDALONE, "b boots from its own copy");
    t.ok(owed.size > 3, `${owed.size} blocks were written completely`);
    t.same(lackedBy(world, "b", owed), [], "with every write that was complete");
    return t.end();
  });
}

for (const how of ["blank", "unreadable"] as const) {
  await t.test(
    `beside a standby that returns with a page that is ${how}, the runner goes on and makes it whole`,
    (t) => {
      // 1. The standby restarts within 5 ms, before it is suspected, with a blank disk or with both page slots unreadable. 2. It meets the runner. The
      // refusal barred the runner too: its lease ended, it could not claim, and the VM stood still beside a peer without a copy.
      const world = written();
      at(world, 2_000, () => {
        kill(world, "b");
        const { disk } = world.hosts.b;
        world.hosts.b.disk = how === "blank" ? blankDisk() : { ...disk, page: null, applied: null };
        restart(world, "b");
      });
      at(world, 2_005, () => openAll(world));
      inputEvery(world, 2_100, 6_000, 300);
      runTo(world, 5_000);
      isInSync(t, world);
      const before = stand(world, "a").completed;
      runTo(world, 7_500);
      t.ok(stand(world, "a").completed > before, "inputs complete");
      t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
      t.end();
    },
  );
}

await t.test("when the preferred host cannot boot, the peer takes over", (t) => {
  // 1. `a` dies, and a block of its disk rots. 2. `a` restarts, meets `b` at par and is to boot. 3. It finds the block and bars itself. It went on
  // beating as the preferred host, and `b`, which promised it the right to run with every beat, waited for ever.
  const world = written();
  at(world, 3_000, () => {
    kill(world, "a");
    world.hosts.a.disk.rotten.add(3);
    restart(world, "a");
  });
  // The peer's block does not help either: what it sends is of no use here.
  world.onSend = (frame) =>
    frame.body.kind === "fetched" ? { ...frame, body: { ...frame.body, block: null } } : frame;
  at(world, 3_005, () => openAll(world));
  runTo(world, 4_900);
  t.match(stand(world, "a"), { running: false, barred: "bad-block" });
  t.match(stand(world, "b"), RUNS_STANDALONE, "b serves alone");
  t.end();
});

await t.test("a rotten block found at a boot at par is taken from the peer", (t) => {
  const world = written();
  at(world, 3_000, () => {
    kill(world, "a");
    world.hosts.a.disk.rotten.add(3);
    restart(world, "a");
  });
  at(world, 3_005, () => openAll(world));
  runTo(world, 8_000);
  isInSync(t, world);
  t.notOk(world.hosts.a.disk.rotten.has(3), "it is whole again");
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  const codes = world.notes.flatMap(({ note }) => (note.what === "alert" ? [note.code] : []));
  t.ok(codes.includes("bad-block"), "and somebody was told");
  t.end();
});

await t.test("a write that the peer stored differently never completes on the peer's word", (t) => {
  // 1. Inputs come faster than the peer answers. 2. A `wrote` of `b` names another sum for write 20. The write was sent again, behind newer ones of
  // its block, and the next `wrote` completed it unproven, with an older block over a newer one at the peer.
  const world = written();
  let forgedAt = 0;
  let isUnproven = false;
  let wasAlone = false;
  world.onSend = (frame, from) => {
    const { body } = frame;
    const isTarget = body.kind === "wrote" && body.sums.some(([number]) => number === 20);
    if (forgedAt > 0 || from !== "b" || !isTarget) return frame;
    forgedAt = world.now;
    const sums = body.sums.map(([number, sum]) => [number, number === 20 ? sum + 1 : sum] as const);
    return { ...frame, body: { ...body, sums } };
  };
  world.afterEach = () => {
    const { right, completed } = stand(world, "a");
    wasAlone ||= right === "sole";
    if (!wasAlone && completed >= 20) isUnproven = true;
  };
  at(world, 1_000, () => {
    world.delay = () => 2;
  });
  inputEvery(world, 1_500, 1_510, 0.4);
  runTo(world, 1_520);
  t.ok(forgedAt > 0, "the sum was forged");
  runTo(world, 4_000);
  t.notOk(isUnproven, "with a peer it stays incomplete");
  t.ok(wasAlone, "a went on alone");
  t.ok(stand(world, "a").completed >= 20, "alone it completes");
  isInSync(t, world);
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "the resync made them equal");
  t.end();
});
