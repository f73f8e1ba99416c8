/**
 * If the newest metadata page is corrupted, the host falls back to the older slot. That must never
 * restore a right that it gave up. The scripted disks hold one page, so a test restores the
 * previous page that the core wrote. Scripted on two host cores (support/world.ts); times are
 * virtual milliseconds.
 */
import t from "tap";
import type { Page } from "../../../../node/core/disk/page.ts";
import { corruptNewest, pagesOf } from "../support/pages.ts";
import {
  alertCodesOf,
  assertDuplex,
  commandResultsOf,
  crash,
  cutLinks,
  FORCE,
  NO_SERVICE,
  pairWithWrites,
  resyncingPair,
  sendCommand,
} from "../support/schedules.ts";
import {
  completedWritesOf,
  input,
  inputEvery,
  kill,
  missingOn,
  openLinks,
  restart,
  startHost,
  statusOf,
} from "../support/world.ts";
import { at, createWorld, type Disk, HOSTS, runTo } from "../support/world-state.ts";

await t.test("a host that was elected before the pair armed still asks the quorum service", (t) => {
  // 1. `b` is resynced, and `a`'s last two pages are `elected` and `open` (T4, T5). 2. The slot
  // with `open` is corrupted. 3. Site `a` loses power and its link. `b` is granted, and serves.
  // 4. `a` returns before the link does.
  // Bug: its disk said `elected`, so it needed no grant and served its stale copy alongside `b`.
  const world = resyncingPair();
  const pages = pagesOf(world, "a");
  runTo(world, 13_000);
  assertDuplex(t, world, "a");
  at(world, 14_000, () => crash(world, "a"));
  inputEvery(world, 14_500, 14_900, 50);
  at(world, 15_000, () => {
    corruptNewest(world, "a", pages);
    startHost(world, "a");
  });
  runTo(world, 17_000);
  t.match(statusOf(world, "b"), { right: "sole", running: true, acceptsInput: true }, "b serves");
  t.match(statusOf(world, "a"), { running: false, acceptsInput: false }, "and a does not");
  t.end();
});

await t.test("a host that was drained is granted nothing", (t) => {
  // 1. `b` is drained and has ceded. `a` is elected and goes standalone, without the quorum
  // service. 2. The slot with `ceded` is corrupted. 3. `b` starts while its links to `a` are down.
  // Bug: its disk said `open` and the record had no holder, so `b` was granted the old generation
  // and served a stale copy alongside `a`.
  const world = pairWithWrites();
  const pages = pagesOf(world, "b");
  at(world, 3_000, () => sendCommand(world, "b", { op: "drain" }));
  runTo(world, 3_500);
  t.match(statusOf(world, "a"), { right: "sole", running: true, acceptsInput: true });
  t.match(statusOf(world, "b"), { right: "ceded", barred: "drained" });
  at(world, 4_000, () => crash(world, "b"));
  inputEvery(world, 4_100, 4_900, 50);
  at(world, 5_000, () => {
    corruptNewest(world, "b", pages);
    startHost(world, "b");
  });
  runTo(world, 8_000);
  t.match(statusOf(world, "a"), { right: "sole", running: true, acceptsInput: true }, "a serves");
  t.match(statusOf(world, "b"), { running: false, acceptsInput: false }, "and b does not");
  t.end();
});

await t.test("an elected host that steps down for a forced peer stays down", (t) => {
  // 1. There is no quorum service. Elected `a` dies, and `b` is forced and serves. 2. `a` returns
  // and steps down. While the resync waits, one slot says `ceded` and the other `elected`. 3. `a`
  // loses power, and the slot with `ceded` is corrupted. 4. It starts while its links are down.
  // Bug: it served its stale copy alongside `b`.
  const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
  at(world, 2_000, () => crash(world, "a"));
  at(world, 2_500, () => sendCommand(world, "b", FORCE));
  inputEvery(world, 3_000, 6_900, 50);
  runTo(world, 4_000);
  startHost(world, "a");
  const pages = pagesOf(world, "a");
  openLinks(world);
  runTo(world, 4_500);
  t.match(statusOf(world, "a"), { right: "ceded", derived: "resync-target" });
  crash(world, "a");
  corruptNewest(world, "a", pages);
  at(world, 5_000, () => startHost(world, "a"));
  runTo(world, 7_000);
  t.match(statusOf(world, "b"), { right: "sole", running: true, acceptsInput: true }, "b serves");
  t.match(statusOf(world, "a"), { running: false, acceptsInput: false }, "and a does not");
  t.end();
});

await t.test("a partly resynced copy boots only as a damaged one", (t) => {
  // 1. `b` is being resynced. Its newest slot says `inconsistent`, the other `behind`. 2. Both
  // hosts lose power, `a` for good, and the newest slot is corrupted. 3. An operator forces `b`.
  // Bug: its mix of old and new blocks booted as a consistent copy, without an alert.
  const world = pairWithWrites();
  at(world, 2_000, () => crash(world, "b"));
  inputEvery(world, 2_500, 2_900, 50);
  runTo(world, 3_000);
  startHost(world, "b");
  const pages = pagesOf(world, "b");
  openLinks(world);
  const sent = new Set<string>();
  world.onSend = (frame) => {
    sent.add(frame.body.kind);
    return frame;
  };
  while (!sent.has("copied") && world.now < 5_000) runTo(world, world.now + 0.1);
  t.match(pages.at(-1), { copy: "inconsistent" }, "blocks were copied");
  for (const host of HOSTS) crash(world, host);
  corruptNewest(world, "b", pages);
  startHost(world, "b");
  runTo(world, world.now + 500);
  sendCommand(world, "b", FORCE);
  t.same(commandResultsOf(world, "b"), ["force-boot refused"]);
  t.end();
});

await t.test("a host that is halted by a mismatch stays halted after a restart", (t) => {
  // 1. The machines differ, and both hosts wait for an operator. 2. Both lose power, and the slot
  // that records the halt is corrupted on `b`. 3. `b` starts first.
  // Bug: it was granted, booted a copy that no operator had chosen, and overwrote `a`'s.
  const world = pairWithWrites(createWorld(undefined, { release: "received", mismatch: "stop" }));
  at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
  runTo(world, 1_500);
  const pages = pagesOf(world, "b");
  const last = world.hosts.a.core.peek().lastEntry;
  world.sumOf = (host, entry) => (host === "b" && entry > last ? -entry : entry);
  const before = world.hosts.b.disk.page;
  for (const when of [1_500, 1_500.5]) at(world, when, () => input(world));
  runTo(world, 3_000);
  for (const host of HOSTS) t.match(statusOf(world, host), { derived: "stopped" });
  for (const host of HOSTS) crash(world, host);
  world.hosts.b.disk.page = pages.at(-2) ?? before;
  startHost(world, "b");
  runTo(world, 6_000);
  t.match(statusOf(world, "b"), { derived: "stopped", running: false }, "b waits");
  t.end();
});

await t.test(
  "a weaker right is reported once, with its reason, though both slots are written",
  (t) => {
    const world = pairWithWrites();
    const pages = pagesOf(world, "b");
    runTo(world, 3_000);
    const before = world.notes.length;
    sendCommand(world, "b", { op: "drain" });
    runTo(world, 3_500);
    const ceded = world.notes
      .slice(before)
      .flatMap(({ host, note }) =>
        host === "b" && note.what === "page" && note.right === "ceded" ? [note.why] : [],
      );
    t.same(ceded, ["say-ceded"]);
    t.ok(pages.filter(({ right }) => right === "ceded").length >= 2, "both slots say so");
    t.end();
  },
);

/** Tracks both slots across restarts: each durable page overwrites the older one. */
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

await t.test("the newest slot of an elected standby is corrupted", (t) => {
  // 1. There is no quorum service. `a` is elected, and the VM has moved to `b`. 2. `a` restarts
  // twice. The second time it writes only one page, with its new start, which `b` records. 3. `a`
  // restarts again with that slot unreadable, so it falls back to the previous start.
  // Bug: D4 quarantined `a` as a stale snapshot. `b` had ceded, and got no more leases.
  const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
  const slots = slotsOf(world.hosts.a.disk);
  at(world, 1_000, () => sendCommand(world, "a", { op: "switch-over" }));
  inputEvery(world, 2_000, 20_000, 100);
  for (const time of [3_000, 5_000]) {
    at(world, time, () => restart(world, "a"));
    at(world, time + 5, () => openLinks(world));
  }
  at(world, 7_000, () => {
    crash(world, "a");
    slots.corruptNewest();
    startHost(world, "a");
  });
  at(world, 7_005, () => openLinks(world));
  runTo(world, 6_990);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "`b` serves");
  runTo(world, 20_000);
  t.ok(
    statusOf(world, "a").acceptsInput || statusOf(world, "b").acceptsInput,
    `13 s later a host serves (alerts: ${alertCodesOf(world, 1_000).join()})`,
  );
  t.end();
});

await t.test("a standalone host loses power twice, and its newest slot is corrupted", (t) => {
  // 1. `b` is down, and `a` serves standalone. 2. `b` returns, and the links flap, so `a` knows
  // that it is behind. 3. `a` loses power. It starts and connects to `b`, which records that
  // start. It loses power again before the VM boots, with one page written. 4. That slot is
  // corrupted. 5. `a` starts for good.
  const world = pairWithWrites();
  const slots = slotsOf(world.hosts.a.disk);
  at(world, 5_000, () => crash(world, "b"));
  inputEvery(world, 5_500, 8_000, 50);
  at(world, 8_000, () => startHost(world, "b"));
  at(world, 8_005, () => openLinks(world));
  at(world, 8_100, () => cutLinks(world));
  at(world, 8_110, () => openLinks(world));
  runTo(world, 8_200);
  const required = completedWritesOf(world, "a");
  t.match(statusOf(world, "a"), { right: "sole", running: true });
  at(world, 8_200, () => crash(world, "a"));
  at(world, 8_500, () => startHost(world, "a"));
  at(world, 8_505, () => openLinks(world));
  at(world, 8_600, () => {
    crash(world, "a");
    slots.corruptNewest();
  });
  at(world, 9_000, () => startHost(world, "a"));
  at(world, 9_005, () => openLinks(world));
  runTo(world, 20_000);
  const say = alertCodesOf(world, 8_000).join();
  t.match(
    statusOf(world, "a"),
    { running: true, acceptsInput: true },
    `\`a\` serves (alerts: ${say})`,
  );
  if (!statusOf(world, "a").running) sendCommand(world, "b", FORCE);
  runTo(world, 25_000);
  t.same(
    missingOn(world, "b", required),
    [],
    "the acknowledged writes survive, also after an operator's command",
  );
  t.end();
});

await t.test(
  "a redirected VM's peer has booted since, and the slot that records it is corrupted",
  (t) => {
    // 1. `a`'s disk dies, and its VM is redirected to the copy on standalone `b`. 2. The links are
    // cut. `b` starts boot 2, and serves. 3. `b` loses power, and its newest slot is corrupted. The
    // other says boot 1. 4. `b` and the links return.
    // Bug: neither host saw boot 2, so `a`'s old VM resumed on top of its writes.
    const world = pairWithWrites();
    const slots = slotsOf(world.hosts.b.disk);
    at(world, 2_000, () => {
      world.hosts.a.disk.isDead = true;
      input(world);
    });
    runTo(world, 3_000);
    t.match(statusOf(world, "a"), { running: true, acceptsInput: true, derived: "redirect" });
    cutLinks(world);
    inputEvery(world, 4_000, 4_900, 50);
    runTo(world, 5_000);
    t.match(statusOf(world, "b"), { right: "sole", running: true, acceptsInput: true });
    const required = completedWritesOf(world, "b");
    t.ok(required.size > 5, "clients were answered");
    crash(world, "b");
    slots.corruptNewest();
    startHost(world, "b");
    at(world, 5_005, () => openLinks(world));
    inputEvery(world, 6_000, 6_900, 50);
    runTo(world, 8_000);
    t.match(statusOf(world, "a"), { acceptsInput: false }, "`a`'s old VM does not resume");
    t.same(missingOn(world, "b", required), [], "the acknowledged writes survive");
    t.end();
  },
);

await t.test("the VM has moved, and its new host loses power and a slot", (t) => {
  // 1. There is no quorum service. `a` is elected, and the VM moves to `b`. 2. `a` arms the pair
  // briefly. `b` writes `open` to one slot, which takes 50 ms, and at once asks `a` to cede. 3. `a`
  // cedes. 4. `b` loses power while writing the second slot, and the first is corrupted.
  // Bug: when both returned, each had ceded, `b` two generations before `a`.
  const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
  const slots = slotsOf(world.hosts.b.disk);
  inputEvery(world, 1_000, 12_000, 50);
  let isMoved = false;
  world.onSend = (frame, from) => {
    if (isMoved || world.now < 2_000 || from !== "a" || frame.body.kind !== "armed") return frame;
    isMoved = true;
    world.commitTime = (host) => (host === "b" ? 50 : 0.5);
    at(world, world.now + 120, () => {
      t.match(statusOf(world, "b"), { durableRight: "open" });
      crash(world, "b");
      slots.corruptNewest();
      world.commitTime = () => 0.5;
    });
    at(world, world.now + 500, () => startHost(world, "b"));
    at(world, world.now + 505, () => openLinks(world));
    return frame;
  };
  at(world, 2_000, () => sendCommand(world, "a", { op: "switch-over" }));
  runTo(world, 12_000);
  t.ok(isMoved);
  t.ok(
    statusOf(world, "a").acceptsInput || statusOf(world, "b").acceptsInput,
    `9 s later a host serves (alerts: ${alertCodesOf(world, 2_000).join()})`,
  );
  t.end();
});

await t.test("the VM has moved, and its former host loses power and a slot", (t) => {
  // 1. There is no quorum service. `a` is elected, and the VM moves to `b`. 2. `a` arms the pair
  // briefly. It writes `open` to one slot, which takes 50 ms, and tells `b`, which writes `open`
  // too. 3. `a` loses power while the second slot still says `elected`, and the first is corrupted.
  // Bug: `a` returned as `elected` in a generation that `b` had left, like a stale snapshot. `b`
  // was `open`, with no quorum service to ask.
  const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
  const slots = slotsOf(world.hosts.a.disk);
  inputEvery(world, 1_000, 12_000, 50);
  let isMoved = false;
  at(world, 2_000, () => sendCommand(world, "a", { op: "switch-over" }));
  world.onSend = (frame, from) => {
    if (isMoved || world.now < 2_000 || from !== "a") return frame;
    // Once `a` knows that the VM has moved, its next page is the one that arms the pair.
    if (statusOf(world, "b").running) world.commitTime = (host) => (host === "a" ? 50 : 0.5);
    if (frame.body.kind !== "armed") return frame;
    isMoved = true;
    at(world, world.now + 20, () => {
      t.match(statusOf(world, "b"), { running: true, durableRight: "open" });
      crash(world, "a");
      slots.corruptNewest();
      world.commitTime = () => 0.5;
    });
    at(world, world.now + 500, () => startHost(world, "a"));
    at(world, world.now + 505, () => openLinks(world));
    return frame;
  };
  runTo(world, 12_000);
  t.ok(isMoved);
  t.ok(
    statusOf(world, "a").acceptsInput || statusOf(world, "b").acceptsInput,
    `9 s later a host serves (alerts: ${alertCodesOf(world, 2_000).join()})`,
  );
  t.end();
});

await t.test("the links are cut, and the granted host loses power before its second slot", (t) => {
  // 1. `a` has a write that `b` lacks, and is granted. It writes `sole` to one slot. 2. `a` loses
  // power before the other, and the first is corrupted, so it is `open` again. 3. They reconnect
  // in sync. `b` has not restarted, so its copy wins.
  // Bug: the client had got its reply after the first slot.
  const world = pairWithWrites();
  const slots = slotsOf(world.hosts.a.disk);
  world.lbaOf = (number) => (world.now >= 2_990 ? 300 : number % 7);
  at(world, 2_990, () => {
    world.commitTime = (name) => (name === "a" ? 20 : 0.5);
  });
  at(world, 3_000, () => cutLinks(world));
  at(world, 3_000.1, () => input(world));
  let required = new Map() as ReturnType<typeof completedWritesOf>;
  let isDone = false;
  world.afterEach = () => {
    if (isDone || world.now < 3_000 || world.hosts.a.disk.page?.right !== "sole") return;
    isDone = true;
    at(world, world.now + 10, () => {
      required = completedWritesOf(world, "a");
      kill(world, "a");
      slots.corruptNewest();
      world.commitTime = () => 0.5;
    });
    at(world, world.now + 300, () => startHost(world, "a"));
    at(world, world.now + 305, () => openLinks(world));
  };
  runTo(world, 12_000);
  const name = statusOf(world, "a").running ? "a" : "b";
  t.ok(isDone);
  t.same(missingOn(world, name, required), [], "the acknowledged writes survive");
  t.end();
});
