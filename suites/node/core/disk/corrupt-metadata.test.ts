/**
 * Goal: a metadata page that rots gives no host back a right that it had given up: the older slot counts then, and says what was true one page before.
 * Method: host cores in the small world of world.ts, whose disks hold one page; the one in the older slot is what the core gave to its disk before the last one. Times are
 * milliseconds of virtual time.
 */
import t from "tap";
import type { Page } from "../../../../node/core/disk/page.ts";
import {
  answersOf,
  ask,
  codesOf,
  cut,
  die,
  FORCE,
  isDuplex,
  NO_SERVICE,
  resyncing,
  written,
} from "../support/courses.ts";
import { corruptNewest, pagesOf } from "../support/pages.ts";
import {
  boot,
  completeOf,
  input,
  inputEvery,
  kill,
  lackedBy,
  openAll,
  restart,
  stand,
} from "../support/world.ts";
import { at, createWorld, type Disk, HOSTS, runTo } from "../support/world-state.ts";

await t.test(
  "a host that was elected before the pair was armed asks the arbiter all the same",
  (t) => {
    // 1. `b` was away and is equal again: `a` has written `elected`, then `open` (T4, T5), and nothing since. 2. The slot with `open` rots. 3. Site `a` loses its power and its link; `b` is granted, and
    // serves. 4. `a` is back before the link is: its disk says `elected`, so it asks nobody, and serves its old copy beside `b`.
    const world = resyncing();
    const pages = pagesOf(world, "a");
    runTo(world, 13_000);
    isDuplex(t, world, "a");
    at(world, 14_000, () => die(world, "a"));
    inputEvery(world, 14_500, 14_900, 50);
    at(world, 15_000, () => {
      corruptNewest(world, "a", pages);
      boot(world, "a");
    });
    runTo(world, 17_000);
    t.match(stand(world, "b"), { right: "sole", running: true, intake: true }, "b serves");
    t.match(stand(world, "a"), { running: false, intake: false }, "and a does not");
    t.end();
  },
);

await t.test("a host that was drained is granted nothing", (t) => {
  // 1. `b` is drained for maintenance: it has ceded, `a` is elected and goes alone, of which the service hears nothing. 2. The slot with `ceded` rots. 3. `b` is started while its links to `a` are
  // down: its disk says `open`, the record has nobody's name, and `b` is granted the generation that both had left. It serves a copy of long ago beside `a`.
  const world = written();
  const pages = pagesOf(world, "b");
  at(world, 3_000, () => ask(world, "b", { op: "drain" }));
  runTo(world, 3_500);
  t.match(stand(world, "a"), { right: "sole", running: true, intake: true });
  t.match(stand(world, "b"), { right: "ceded", barred: "drained" });
  at(world, 4_000, () => die(world, "b"));
  inputEvery(world, 4_100, 4_900, 50);
  at(world, 5_000, () => {
    corruptNewest(world, "b", pages);
    boot(world, "b");
  });
  runTo(world, 8_000);
  t.match(stand(world, "a"), { right: "sole", running: true, intake: true }, "a serves");
  t.match(stand(world, "b"), { running: false, intake: false }, "and b does not");
  t.end();
});

await t.test("an elected host that steps down beside a forced peer is elected no more", (t) => {
  // 1. No service; elected `a` dies, `b` is forced, and serves. 2. `a` returns and steps down: one slot says `ceded`, the other one `elected`, for as long as the resync waits. 3. `a` loses its power, and the
  // slot with `ceded` rots. 4. It starts while its links are down, and served its old copy beside `b`.
  const world = written(createWorld(undefined, NO_SERVICE));
  at(world, 2_000, () => die(world, "a"));
  at(world, 2_500, () => ask(world, "b", FORCE));
  inputEvery(world, 3_000, 6_900, 50);
  runTo(world, 4_000);
  boot(world, "a");
  const pages = pagesOf(world, "a");
  openAll(world);
  runTo(world, 4_500);
  t.match(stand(world, "a"), { right: "ceded", derived: "resync-target" });
  die(world, "a");
  corruptNewest(world, "a", pages);
  at(world, 5_000, () => boot(world, "a"));
  runTo(world, 7_000);
  t.match(stand(world, "b"), { right: "sole", running: true, intake: true }, "b serves");
  t.match(stand(world, "a"), { running: false, intake: false }, "and a does not");
  t.end();
});

await t.test("a copy that took blocks of a resync is booted as a damaged one alone", (t) => {
  // 1. `b` is amid a resync: its newest slot says `inconsistent`, the other one `behind`. 2. Both lose their power, `a` for good, and the newest slot rots. 3. An operator forces `b`: what it held of two times was
  // booted as if it were whole, and nobody was told.
  const world = written();
  at(world, 2_000, () => die(world, "b"));
  inputEvery(world, 2_500, 2_900, 50);
  runTo(world, 3_000);
  boot(world, "b");
  const pages = pagesOf(world, "b");
  openAll(world);
  const sent = new Set<string>();
  world.onSend = (frame) => {
    sent.add(frame.body.kind);
    return frame;
  };
  while (!sent.has("copied") && world.now < 5_000) runTo(world, world.now + 0.1);
  t.match(pages.at(-1), { copy: "inconsistent" }, "blocks were copied");
  for (const host of HOSTS) die(world, host);
  corruptNewest(world, "b", pages);
  boot(world, "b");
  runTo(world, world.now + 500);
  ask(world, "b", FORCE);
  t.same(answersOf(world, "b"), ["force-boot refused"]);
  t.end();
});

await t.test(
  "a host that stands still beside a machine that differs does so after a restart",
  (t) => {
    // 1. The machines differ: both hosts wait for an operator. 2. Both lose their power, and at `b` the slot that says so rots. 3. `b` starts first: it was granted, and booted the copy that nobody chose, over which `a`
    // was made equal.
    const world = written(createWorld(undefined, { release: "received", mismatch: "stop" }));
    at(world, 1_000, () => ask(world, "a", { op: "level", level: 3 }));
    runTo(world, 1_500);
    const pages = pagesOf(world, "b");
    const last = world.hosts.a.core.peek().lastEntry;
    world.sumOf = (host, entry) => (host === "b" && entry > last ? -entry : entry);
    const before = world.hosts.b.disk.page;
    for (const when of [1_500, 1_500.5]) at(world, when, () => input(world));
    runTo(world, 3_000);
    for (const host of HOSTS) t.match(stand(world, host), { derived: "stopped" });
    for (const host of HOSTS) die(world, host);
    world.hosts.b.disk.page = pages.at(-2) ?? before;
    boot(world, "b");
    runTo(world, 6_000);
    t.match(stand(world, "b"), { derived: "stopped", running: false }, "b waits");
    t.end();
  },
);

await t.test("a weaker right is told once, with its reason, though both slots are written", (t) => {
  const world = written();
  const pages = pagesOf(world, "b");
  runTo(world, 3_000);
  const before = world.notes.length;
  ask(world, "b", { op: "drain" });
  runTo(world, 3_500);
  const ceded = world.notes
    .slice(before)
    .flatMap(({ host, note }) =>
      host === "b" && note.what === "page" && note.right === "ceded" ? [note.why] : [],
    );
  t.same(ceded, ["say-ceded"]);
  t.ok(pages.filter(({ right }) => right === "ceded").length >= 2, "both slots say so");
  t.end();
});

/** Every page that becomes durable goes to the slot that is not in force, over all processes. */
function slotsOf(disk: Disk): { readonly corruptNewest: () => void } {
  let [older, newest]: (Page | null)[] = [null, disk.page];
  Object.defineProperty(disk, "page", {
    enumerable: true,
    get: () => newest,
    set: (page: Page | null) => {
      [older, newest] = [newest ?? null, page];
    },
  });
  return {
    corruptNewest: () => {
      newest = older;
    },
  };
}

await t.test("the newest slot of an elected standby rots", (t) => {
  // 1. No service: `a` is elected; the VM was moved to `b`. 2. `a` restarts twice: the second time nothing else has changed, so one page is written, with its new start. `b` remembers that
  // start. 3. `a` restarts once more, and that slot cannot be read: the other one is of the start before. 4. By D4 `a` is an old image: right `none`. `b` has ceded, and gets no lease any more.
  const world = written(createWorld(undefined, NO_SERVICE));
  const slots = slotsOf(world.hosts.a.disk);
  at(world, 1_000, () => ask(world, "a", { op: "switch-over" }));
  inputEvery(world, 2_000, 20_000, 100);
  for (const time of [3_000, 5_000]) {
    at(world, time, () => restart(world, "a"));
    at(world, time + 5, () => openAll(world));
  }
  at(world, 7_000, () => {
    die(world, "a");
    slots.corruptNewest();
    boot(world, "a");
  });
  at(world, 7_005, () => openAll(world));
  runTo(world, 6_990);
  t.match(stand(world, "b"), { running: true, intake: true }, "`b` serves");
  runTo(world, 20_000);
  t.ok(
    stand(world, "a").intake || stand(world, "b").intake,
    `13 s later somebody serves (alerts: ${codesOf(world, 1_000).join()})`,
  );
  t.end();
});

await t.test(
  "the power of a host that is alone comes, goes and comes, and its newest slot rots",
  (t) => {
    // 1. `b` was away, `a` is alone and serves. 2. `b` is back; the links blink, so `a` knows it as one that is behind. 3. `a` loses its power. It starts, greets `b`, which remembers that start, and loses its
    // power again before its VM is to boot: one page was written. 4. That slot rots. 5. `a` starts for good.
    const world = written();
    const slots = slotsOf(world.hosts.a.disk);
    at(world, 5_000, () => die(world, "b"));
    inputEvery(world, 5_500, 8_000, 50);
    at(world, 8_000, () => boot(world, "b"));
    at(world, 8_005, () => openAll(world));
    at(world, 8_100, () => cut(world));
    at(world, 8_110, () => openAll(world));
    runTo(world, 8_200);
    const owed = completeOf(world, "a");
    t.match(stand(world, "a"), { right: "sole", running: true });
    at(world, 8_200, () => die(world, "a"));
    at(world, 8_500, () => boot(world, "a"));
    at(world, 8_505, () => openAll(world));
    at(world, 8_600, () => {
      die(world, "a");
      slots.corruptNewest();
    });
    at(world, 9_000, () => boot(world, "a"));
    at(world, 9_005, () => openAll(world));
    runTo(world, 20_000);
    const say = codesOf(world, 8_000).join();
    t.match(stand(world, "a"), { running: true, intake: true }, `\`a\` serves (alerts: ${say})`);
    if (!stand(world, "a").running) ask(world, "b", FORCE);
    runTo(world, 25_000);
    t.same(
      lackedBy(world, "b", owed),
      [],
      "what was answered is still there, after an operator's word as well",
    );
    t.end();
  },
);

await t.test(
  "a VM over its peer's copy, which has booted since, and the slot that says so rots",
  (t) => {
    // 1. The disk of `a` dies; its VM goes on over the copy of `b`, which is alone. 2. The links are cut: `b` boots the VM (boot 2), and serves. 3. `b` loses its power, and its newest slot rots: the other
    // one says boot 1. 4. `b` and the links are back: to both it looks as if nobody had booted since, and the memory of `a` goes on over what boot 2 has written.
    const world = written();
    const slots = slotsOf(world.hosts.b.disk);
    at(world, 2_000, () => {
      world.hosts.a.disk.isDead = true;
      input(world);
    });
    runTo(world, 3_000);
    t.match(stand(world, "a"), { running: true, intake: true, derived: "redirect" });
    cut(world);
    inputEvery(world, 4_000, 4_900, 50);
    runTo(world, 5_000);
    t.match(stand(world, "b"), { right: "sole", running: true, intake: true });
    const owed = completeOf(world, "b");
    t.ok(owed.size > 5, "clients were answered");
    die(world, "b");
    slots.corruptNewest();
    boot(world, "b");
    at(world, 5_005, () => openAll(world));
    inputEvery(world, 6_000, 6_900, 50);
    runTo(world, 8_000);
    t.match(stand(world, "a"), { intake: false }, "the old memory of `a` does not go on");
    t.same(lackedBy(world, "b", owed), [], "what was answered is still there");
    t.end();
  },
);

await t.test("the VM was moved, and its new host loses its power and a slot", (t) => {
  // 1. No service: `a` is elected; the VM is moved to `b`. 2. `a` arms the pair in passing: `b` writes `open` into one slot, and asks `a` at once to cede. Its disk takes 50 ms for a page. 3. `a` has ceded. 4. `b` loses its
  // power amid the second slot, and the first one rots. 5. Both are back: `b` says that it has ceded in the generation before the last two, `a` in the last one.
  const world = written(createWorld(undefined, NO_SERVICE));
  const slots = slotsOf(world.hosts.b.disk);
  inputEvery(world, 1_000, 12_000, 50);
  let isMoved = false;
  world.onSend = (frame, from) => {
    if (isMoved || world.now < 2_000 || from !== "a" || frame.body.kind !== "armed") return frame;
    isMoved = true;
    world.commitTime = (host) => (host === "b" ? 50 : 0.5);
    at(world, world.now + 120, () => {
      t.match(stand(world, "b"), { durableRight: "open" });
      die(world, "b");
      slots.corruptNewest();
      world.commitTime = () => 0.5;
    });
    at(world, world.now + 500, () => boot(world, "b"));
    at(world, world.now + 505, () => openAll(world));
    return frame;
  };
  at(world, 2_000, () => ask(world, "a", { op: "switch-over" }));
  runTo(world, 12_000);
  t.ok(isMoved);
  t.ok(
    stand(world, "a").intake || stand(world, "b").intake,
    `9 s later somebody serves (alerts: ${codesOf(world, 2_000).join()})`,
  );
  t.end();
});

await t.test("the VM was moved, and its former host loses its power and a slot", (t) => {
  // 1. No service: `a` is elected; the VM is moved to `b`. 2. `a` arms the pair in passing: one slot says `open`, `b` is told, and writes `open`. The other slot still says `elected`; a page takes 50 ms there.
  // 3. `a` loses its power amid the second slot, and the first one rots. 4. `a` is back as `elected` in a generation that `b` has left: an old image. `b` is `open`, and no arbiter is named.
  const world = written(createWorld(undefined, NO_SERVICE));
  const slots = slotsOf(world.hosts.a.disk);
  inputEvery(world, 1_000, 12_000, 50);
  let isMoved = false;
  at(world, 2_000, () => ask(world, "a", { op: "switch-over" }));
  world.onSend = (frame, from) => {
    if (isMoved || world.now < 2_000 || from !== "a") return frame;
    // Told of the VM at its new host: the next page is the one that arms the pair.
    if (stand(world, "b").running) world.commitTime = (host) => (host === "a" ? 50 : 0.5);
    if (frame.body.kind !== "armed") return frame;
    isMoved = true;
    at(world, world.now + 20, () => {
      t.match(stand(world, "b"), { running: true, durableRight: "open" });
      die(world, "a");
      slots.corruptNewest();
      world.commitTime = () => 0.5;
    });
    at(world, world.now + 500, () => boot(world, "a"));
    at(world, world.now + 505, () => openAll(world));
    return frame;
  };
  runTo(world, 12_000);
  t.ok(isMoved);
  t.ok(
    stand(world, "a").intake || stand(world, "b").intake,
    `9 s later somebody serves (alerts: ${codesOf(world, 2_000).join()})`,
  );
  t.end();
});

await t.test(
  "the links are cut; the granted host loses its power before its second slot is written",
  (t) => {
    // 1. `a` has a write that `b` does not get, and is granted. One slot says `sole`: the client was answered. 2. `a` loses its power before the other one does, and that slot rots: it is `open` again.
    // 3. They meet at par; `b` has not restarted, so its copy counts.
    const world = written();
    const slots = slotsOf(world.hosts.a.disk);
    world.lbaOf = (number) => (world.now >= 2_990 ? 300 : number % 7);
    at(world, 2_990, () => {
      world.commitTime = (name) => (name === "a" ? 20 : 0.5);
    });
    at(world, 3_000, () => cut(world));
    at(world, 3_000.1, () => input(world));
    let owed = new Map() as ReturnType<typeof completeOf>;
    let isDone = false;
    world.afterEach = () => {
      if (isDone || world.now < 3_000 || world.hosts.a.disk.page?.right !== "sole") return;
      isDone = true;
      at(world, world.now + 10, () => {
        owed = completeOf(world, "a");
        kill(world, "a");
        slots.corruptNewest();
        world.commitTime = () => 0.5;
      });
      at(world, world.now + 300, () => boot(world, "a"));
      at(world, world.now + 305, () => openAll(world));
    };
    runTo(world, 12_000);
    const name = stand(world, "a").running ? "a" : "b";
    t.ok(isDone);
    t.same(lackedBy(world, name, owed), [], "what was answered is still there");
    t.end();
  },
);
