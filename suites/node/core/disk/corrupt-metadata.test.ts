/**
 * A host stores its metadata page in two slots that it writes in turn. If the newest slot is
 * corrupt, it starts from the older one. That must never give it back a permission to serve, or
 * cost an acknowledged write.
 *
 * The tests script two host cores, `a` and `b`, on a virtual clock in milliseconds
 * (support/world.ts). Each starts from an in-sync pair in which `a` runs the VM. The page's field
 * `right` says what a host may do without its peer:
 *
 * - `open`: continue if the quorum service grants it the VM.
 * - `elected`: continue without asking, because the peer has `ceded`, that is, agreed not to.
 * - `sole`: it is standalone already.
 */
import t from "tap";
import { corruptNewest, pagesOf } from "../support/pages.ts";
import {
  alertCodesOf,
  assertDuplex,
  commandResultsOf,
  crash,
  crashLoop,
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
import { at, createWorld, HOSTS, runTo } from "../support/world-state.ts";
import { trackSlots } from "./two-slots.ts";

await t.test("a stale `elected` page does not let a host serve beside its peer", (t) => {
  // 1. `b` is resynced. At the end of that, `a` writes the page `elected` and then `open`.
  // 2. `a` loses power. The quorum service grants `b` the VM, and `b` serves.
  // 3. The newest slot of `a` is corrupted, and `a` starts while its links are down.
  // The risk: `a` reads `elected`, needs no grant and serves its stale copy.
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

await t.test("a drained host with a corrupt slot gets no grant", (t) => {
  // 1. `b` is drained and cedes. `a` becomes standalone without asking the quorum service.
  // 2. The newest slot of `b` is corrupted, and `b` starts while its links are down.
  // The risk: `b` reads `open`, is granted the VM and serves its stale copy.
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

await t.test("a host that stepped down for its force-booted peer stays down", (t) => {
  // 1. There is no quorum service. `a` is elected and dies. An operator forces `b` to boot.
  // 2. `a` returns and cedes, to be resynced.
  // 3. `a` loses power, its newest slot is corrupted, and it starts while its links are down.
  // The risk: `a` reads `elected` and serves its stale copy.
  const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
  at(world, 2_000, () => crash(world, "a"));
  at(world, 2_500, () => sendCommand(world, "b", FORCE));
  inputEvery(world, 3_000, 6_900, 50);
  runTo(world, 4_000);
  startHost(world, "a");
  const pages = pagesOf(world, "a");
  // The resync gets no further than the step down.
  world.onSend = (frame) => (frame.body.kind === "ready" ? null : frame);
  openLinks(world);
  runTo(world, 4_010);
  t.match(statusOf(world, "a"), { right: "ceded", derived: "resync-target" });
  crash(world, "a");
  corruptNewest(world, "a", pages);
  at(world, 5_000, () => startHost(world, "a"));
  runTo(world, 7_000);
  t.match(statusOf(world, "b"), { right: "sole", running: true, acceptsInput: true }, "b serves");
  t.match(statusOf(world, "a"), { running: false, acceptsInput: false }, "and a does not");
  t.end();
});

await t.test("a partly resynced copy with a corrupt slot refuses a plain force-boot", (t) => {
  // 1. A resync has begun to overwrite `b`, whose page marks the copy `inconsistent`.
  // 2. Both hosts lose power, `a` for good. The newest slot of `b` is corrupted.
  // 3. An operator forces `b` to boot, without `--damaged`.
  // The risk: `b` reads `behind`, and boots a mix of old and new blocks without an alert.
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

await t.test("a host that a lockstep mismatch halted stays halted with a corrupt slot", (t) => {
  // 1. The two machines diverge, and both hosts halt until an operator chooses one.
  // 2. Both lose power, and the newest slot of `b` is corrupted. `b` starts first.
  // The risk: `b` is granted the VM, boots a copy that nobody chose and overwrites that of `a`.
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

await t.test("ceding writes both slots, and is reported once", (t) => {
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
});

await t.test("a corrupt slot does not make an elected standby look like a stale snapshot", (t) => {
  // 1. There is no quorum service. `a` is elected, and the VM moves to `b`.
  // 2. `a` restarts twice. Each start is counted in its page, and `b` remembers the count.
  // 3. `a` restarts with its newest slot corrupt, so its count is lower than `b` remembers.
  // The risk: `a` is quarantined as a restored snapshot, and `b`, which has ceded, must stop
  // too.
  const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
  const slots = trackSlots(world.hosts.a.disk, "page");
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

await t.test(
  "a standalone host keeps its writes after two power losses and a corrupt slot",
  (t) => {
    // 1. `b` is down, and `a` serves standalone. `b` returns, but flapping links delay its
    //    resync.
    // 2. `a` loses power, starts and connects to `b`, which remembers that start.
    // 3. `a` loses power again, the slot that records the start is corrupted, and `a` starts.
    // The risk: `a` is taken for a restored snapshot, and the older copy of `b` replaces its own.
    const world = pairWithWrites();
    const slots = trackSlots(world.hosts.a.disk, "page");
    crashLoop(world, "b", 2_000);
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
    const alerts = alertCodesOf(world, 8_000).join();
    t.match(
      statusOf(world, "a"),
      { running: true, acceptsInput: true },
      `\`a\` serves (alerts: ${alerts})`,
    );
    if (!statusOf(world, "a").running) sendCommand(world, "b", FORCE);
    runTo(world, 25_000);
    t.same(
      missingOn(world, "b", required),
      [],
      "the acknowledged writes survive, also after an operator's command",
    );
    t.end();
  },
);

await t.test("a corrupt slot does not hide a newer boot from a suspended VM", (t) => {
  // 1. The disk of `a` dies. Its VM keeps running, on the disk of `b`.
  // 2. The links are cut, which suspends that VM. `b` reboots the VM and serves.
  // 3. `b` loses power, the slot that records its boot is corrupted, and the hosts reconnect.
  // The risk: neither host knows of the new boot, so the old VM resumes on top of its writes.
  const world = pairWithWrites();
  const slots = trackSlots(world.hosts.b.disk, "page");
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
});

await t.test("a host serves after the target of a switch-over loses power and a slot", (t) => {
  // 1. There is no quorum service, so a switch-over to `b` must also move the election to it.
  // 2. Both hosts first become `open`, which `a` signals with the message `armed`.
  // 3. `b` takes 50 ms for each slot. It writes `open` to one, and asks `a` to cede.
  // 4. `b` loses power before the second slot, and the first is corrupted.
  // The risk: both hosts then read `ceded`, and neither serves.
  const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
  const slots = trackSlots(world.hosts.b.disk, "page");
  inputEvery(world, 1_000, 12_000, 50);
  let hasFailed = false;
  world.onSend = (frame, from) => {
    if (hasFailed || world.now < 2_000 || from !== "a" || frame.body.kind !== "armed") return frame;
    hasFailed = true;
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
  t.ok(hasFailed);
  t.ok(
    statusOf(world, "a").acceptsInput || statusOf(world, "b").acceptsInput,
    `9 s later a host serves (alerts: ${alertCodesOf(world, 2_000).join()})`,
  );
  t.end();
});

await t.test("a host serves after the source of a switch-over loses power and a slot", (t) => {
  // 1. There is no quorum service, so a switch-over to `b` must also move the election to it.
  // 2. `a` takes 50 ms for each slot. It writes `open` to one, and sends `armed`.
  // 3. `b` becomes `open` too. `a` loses power before the second slot, and the first is
  //    corrupted.
  // The risk: `a` reads an outdated `elected` and is quarantined, and `b` has no service to
  // ask.
  const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
  const slots = trackSlots(world.hosts.a.disk, "page");
  inputEvery(world, 1_000, 12_000, 50);
  let hasFailed = false;
  at(world, 2_000, () => sendCommand(world, "a", { op: "switch-over" }));
  world.onSend = (frame, from) => {
    if (hasFailed || world.now < 2_000 || from !== "a") return frame;
    // Once the VM has moved, the next page of `a` is the one that says `open`.
    if (statusOf(world, "b").running) world.commitTime = (host) => (host === "a" ? 50 : 0.5);
    if (frame.body.kind !== "armed") return frame;
    hasFailed = true;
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
  t.ok(hasFailed);
  t.ok(
    statusOf(world, "a").acceptsInput || statusOf(world, "b").acceptsInput,
    `9 s later a host serves (alerts: ${alertCodesOf(world, 2_000).join()})`,
  );
  t.end();
});

await t.test("a granted host acknowledges nothing until both slots say standalone", (t) => {
  // 1. The links are cut while `a` has a write that `b` lacks. `a` is granted the VM.
  // 2. `a` writes `sole` to one slot, loses power before the other, and the first is corrupted.
  // 3. The hosts reconnect as an in-sync pair. `b` has not restarted, so its copy wins.
  // The risk: the client got its reply after the first slot, and that write is now lost.
  const world = pairWithWrites();
  const slots = trackSlots(world.hosts.a.disk, "page");
  world.lbaOf = (number) => (world.now >= 2_990 ? 300 : number % 7);
  at(world, 2_990, () => {
    world.commitTime = (name) => (name === "a" ? 20 : 0.5);
  });
  at(world, 3_000, () => cutLinks(world));
  at(world, 3_000.1, () => input(world));
  let required = new Map() as ReturnType<typeof completedWritesOf>;
  let hasFailed = false;
  world.afterEach = () => {
    if (hasFailed || world.now < 3_000 || world.hosts.a.disk.page?.right !== "sole") return;
    hasFailed = true;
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
  t.ok(hasFailed);
  t.same(missingOn(world, name, required), [], "the acknowledged writes survive");
  t.end();
});
