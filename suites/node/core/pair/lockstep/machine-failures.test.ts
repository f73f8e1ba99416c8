/**
 * A VM in lockstep loses no write, guest time or service when one of its machines diverges, hangs
 * or dies.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host needs a grant from the quorum
 *   service to continue. An `elected` host may continue unasked, because its peer has `ceded`
 *   (agreed not to). `sole` is standalone.
 * - A machine is one host's instance of the VM. Level 2 mirrors the disk, and Level 3 also runs
 *   both instances in lockstep. A join starts lockstep from a snapshot. An entry is one logged
 *   input. A trap is a crash of the guest.
 * - The page is a host's persisted metadata.
 * - `alink0` and `alink1` are the replication links. A hello starts or answers a handshake.
 * - `derived` is the state that operators see. Duplex means redundant.
 */

import t from "tap";
import {
  alertCodesOf,
  crash,
  NO_SERVICE,
  pairInLockstep,
  pairWithWrites,
  sendCommand,
  watchReplies,
} from "../../support/schedules.ts";
import {
  blocksOf,
  closeLink,
  completedWritesOf,
  cutService,
  healService,
  input,
  inputEvery,
  missingOn,
  openLinks,
  restart,
  startHost,
  statusOf,
} from "../../support/world.ts";
import { sumsOf } from "../../support/world-disk.ts";
import { deliver } from "../../support/world-effects.ts";
import { allowViolations } from "../../support/world-invariants.ts";
import { at, createWorld, HOSTS, type Host, runTo, type World } from "../../support/world-state.ts";

/**
 * The standby's machine writes w to block 500 instead of 400, and its checksums differ from then
 * until 1,700. The result says whether that has happened.
 */
function writeElsewhere(world: World): () => boolean {
  let asked: Host = "a";
  let isWrong = false;
  world.trapsIn = (host) => {
    asked = host;
    return false;
  };
  world.lbaOf = (number) => {
    if (number !== 14) return number % 7;
    isWrong ||= asked === "b";
    return asked === "b" ? 500 : 400;
  };
  world.sumOf = (host, entry) => (host === "b" && isWrong && world.now < 1_700 ? -entry : entry);
  return () => isWrong;
}

await t.test("a diverged machine's misplaced write is repaired before the copy is needed", (t) => {
  // 1. The standby's machine writes a block to the wrong address. The write's checksum matches, so
  //    it is acknowledged.
  // 2. The execution checksums differ, so the standby drops its machine and rejoins.
  // 3. `a` dies.
  // Regression: the only copy lacked the write, and the next resync removed it from `a` too.
  const world = pairInLockstep();
  runTo(world, 1_500);
  const isWrong = writeElsewhere(world);
  inputEvery(world, 1_500, 1_800, 50);
  runTo(world, 6_000);
  t.equal(isWrong(), true);
  t.equal(alertCodesOf(world, 1_500).filter((code) => code === "machines-differ").length, 1);
  t.match(statusOf(world, "a"), { derived: "duplex", acceptsInput: true });
  const required = completedWritesOf(world, "a");
  t.ok(required.has(400), "the write is complete");
  t.same(missingOn(world, "b", required), [], "and the peer has it");
  crash(world, "a");
  runTo(world, 7_000);
  t.match(statusOf(world, "b"), { right: "sole", acceptsInput: true });
  t.equal(blocksOf(world, "b")[400], "1.14");
  t.end();
});

for (const span of [0.4, 0.6, 0.8, 1, 1.2, 1.4]) {
  await t.test(`the copies differ, and ${span} ms later the link closes during a write`, (t) => {
    // 1. The standby's machine writes w to the wrong block, and w is acknowledged.
    // 2. The machines differ. A comparison finds `b`'s copy wrong, so `a` should go standalone.
    // 3. Its lease is still valid, so it accepts an input. That write is in flight when alink0
    //    closes.
    // Regression: with writes pending, the next hello omitted the mismatch. The pair became duplex
    // without another comparison, so `b` would serve without w whenever `a` died.
    const world = pairInLockstep();
    runTo(world, 1_500);
    writeElsewhere(world);
    inputEvery(world, 1_500, 1_800, 50);
    let isDue = true;
    world.afterEach = () => {
      if (!isDue || !world.coveragePoints.has("copies-differ")) return;
      isDue = false;
      at(world, world.now + 0.1, () => input(world));
      at(world, world.now + span, () => closeLink(world, "alink0"));
    };
    runTo(world, 6_000);
    t.notOk(isDue, "the copies were found to differ");
    const required = completedWritesOf(world, "a");
    t.ok(required.has(400), "w is complete");
    t.same(missingOn(world, "b", required), [], "and the peer has it");
    t.end();
  });
}

await t.test("an elected standby with a misplaced write gets the active host's copy", (t) => {
  // 1. There is no quorum service. `a` is elected, and the VM has moved to `b`.
  // 2. A bit flips in `a`'s memory, and its machine writes w to the wrong block. w is acknowledged.
  // 3. The execution checksums differ, and `b` finds `a`'s copy wrong.
  // Regression: `b` had ceded and could not go standalone, and `a` did not know. It would boot
  // without w whenever `b` died.
  const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
  // A machine that writes to another block breaks the assumption of determinism.
  allowViolations(world, "peer-current");
  at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
  at(world, 1_500, () => sendCommand(world, "a", { op: "migrate" }));
  runTo(world, 2_000);
  t.match(
    statusOf(world, "b"),
    { running: true, right: "elected", acceptsInput: true },
    "b serves",
  );
  const { lastEntry } = world.hosts.b.core.peek();
  const w = (world.hosts.b.guest?.writes.length ?? 0) + 1;
  let machine: Host = "b";
  world.trapsIn = (host) => {
    machine = host;
    return false;
  };
  world.lbaOf = (number) => (machine === "a" && number === w ? 500 : number % 7);
  world.sumOf = (host, entry) => (host === "a" && entry > lastEntry ? -entry : entry);
  world.runTime = (host) => (host === "b" ? 10 : 0.1);
  at(world, 2_000, () => input(world));
  runTo(world, 2_100);
  world.sumOf = (_, entry) => entry;
  world.runTime = () => 0.1;
  const required = completedWritesOf(world, "b");
  runTo(world, 12_000);
  t.same(missingOn(world, "a", required), [], "a has the acknowledged write");
  t.same(sumsOf(world.hosts.a.disk), sumsOf(world.hosts.b.disk), "equal disks");
  t.end();
});

await t.test("a hung machine is replaced although the former active host has rejoined", (t) => {
  // 1. The guest hangs on both hosts.
  // 2. An operator restarts `a`.
  // 3. `b` takes over with the hung machine. Before its 5 s timeout, `a` rejoins as standby and `b`
  //    asks the machine for a copy.
  // Regression: the copy never came, and the hang timeout did not run while it was awaited (60 s,
  // four times).
  const world = pairInLockstep();
  inputEvery(world, 1_500, 16_000, 50);
  at(world, 4_990, () => {
    world.runTime = () => 1e9;
  });
  at(world, 5_040, () => {
    world.runTime = () => 0.1;
    // A hung thread cannot be copied, but the scripted world would copy it.
    const { core } = world.hosts.b;
    world.hosts.b.core = {
      peek: () => core.peek(),
      step: (event) =>
        core.step(event).filter((it) => it.kind !== "machine-freeze" || it.vmBoot.n !== 1),
    };
  });
  at(world, 6_000, () => restart(world, "a"));
  at(world, 6_005, () => openLinks(world));
  runTo(world, 14_000);
  const answers = watchReplies(world);
  runTo(world, 15_000);
  t.ok(answers.a + answers.b > 0, "clients get replies");
  t.same(alertCodesOf(world, 5_000), ["machine-hangs"]);
  t.end();
});

for (const how of ["is moved", "loses its active host"] as const) {
  await t.test(`guest time keeps running in an idle VM that ${how}`, (t) => {
    // The last entry of the input log is from 850, and the machine is copied at 10,000. Regression:
    // `b` took that entry's time for the time of the copy.
    const world = pairWithWrites();
    if (how === "is moved") at(world, 10_000, () => sendCommand(world, "a", { op: "migrate" }));
    else {
      at(world, 10_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
      at(world, 10_500, () => crash(world, "a"));
    }
    at(world, 11_000, () => input(world));
    runTo(world, 11_100);
    t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b serves");
    const time = world.hosts.b.guest?.time ?? 0;
    t.ok(time > 10_500_000, `booted at 194, and at 11,000 it is ${time} us`);
    t.end();
  });
}

await t.test(
  "a join requested as the machines diverge waits until the copies are compared",
  (t) => {
    // 1. As above, `b`'s copy lacks an acknowledged write, and `b` is told to leave lockstep.
    // 2. An operator requests Level 3 at once.
    // 3. `a` has writes pending, so it cannot compare the copies yet.
    // Regression: it started the join and forgot the comparison, so any later boot from `b`'s copy
    // lost the write.
    for (const span of [0.1, 1, 3]) {
      const world = pairInLockstep();
      runTo(world, 1_500);
      const hasDiffered = writeElsewhere(world);
      world.runTime = (host) => (host === "b" ? 2 : 0.1);
      inputEvery(world, 1_500, 1_800, 1);
      let isDue = true;
      world.afterEach = () => {
        if (!isDue || !world.coveragePoints.has("machines-differ")) return;
        isDue = false;
        at(world, world.now + span, () => sendCommand(world, "a", { op: "level", level: 3 }));
      };
      runTo(world, 6_000);
      t.ok(hasDiffered());
      t.match(statusOf(world, "a"), { derived: "duplex", acceptsInput: true });
      t.same(missingOn(world, "b", completedWritesOf(world, "a")), []);
    }
    t.end();
  },
);

await t.test("writes that both disks hold are not resent after lockstep ends", (t) => {
  // The guest has a record in block 1. Write 23 copies it to block 0 and write 24 removes it from
  // block 1, each with a flush.
  // 1. The hosts are 10 ms apart, and the quorum service is cut off.
  // 2. `b` stores writes 20 to 27, but restarts before its acknowledgement arrives.
  // 3. They reconnect with equal disks, and `a` dies.
  // 4. `b` is granted, and boots.
  // Regression: `a` had begun to resend everything above 19. Write 21 overwrote 23 while 24
  // remained, so the record was lost.
  const world = pairInLockstep();
  runTo(world, 1_500);
  world.lbaOf = (number) => (number % 2 === 1 ? 0 : 1 + ((number / 2) % 6));
  world.delay = () => 10;
  runTo(world, 1_600);
  for (let time = 1_600; time < 1_630; time += 1) at(world, time, () => input(world));
  at(world, 1_630, () => cutService(world));
  runTo(world, 1_641);
  t.match(blocksOf(world, "b"), { 0: "1.27", 1: "1.24" });
  t.equal(world.hosts.a.core.peek().completed, 19, "a does not know");
  restart(world, "b");
  for (const path of ["alink0", "alink1"] as const)
    deliver(world, world.hosts.a, { kind: "path-refused", path });
  at(world, 1_660, () => openLinks(world));
  let isDead = false;
  world.afterEach = () => {
    const { 0: to, 1: from } = blocksOf(world, "b");
    const isMidway = (to === "1.21" && from === "1.24") || world.now > 1_750;
    if (isDead || !isMidway) return;
    isDead = true;
    crash(world, "a");
  };
  at(world, 2_500, () => healService(world));
  runTo(world, 4_000);
  t.match(statusOf(world, "b"), { right: "sole", running: true, acceptsInput: true });
  const { 0: to, 1: from } = blocksOf(world, "b");
  t.notOk(to === "1.21" && from === "1.24", "the record is in one of the two blocks");
  t.end();
});

await t.test("copies are not compared while the active host is writing a page", (t) => {
  // 1. `a`'s disk takes 800 ms per commit. `b` dies, an input arrives, and `b` returns within the
  //    failure timeout, without its machine.
  // 2. The hosts reconnect in sync, and `a` writes a page.
  // Regression: `a` closed the session in the same step to compare the copies, and could send no
  // hello until the page was durable. `b` timed out, was granted, and booted the VM.
  const world = pairInLockstep();
  runTo(world, 3_000);
  world.commitTime = (host) => (host === "a" ? 800 : 0.5);
  at(world, 3_100, () => crash(world, "b"));
  at(world, 3_101, () => input(world, 1));
  at(world, 3_150, () => startHost(world, "b"));
  at(world, 3_160, () => openLinks(world));
  runTo(world, 9_000);
  t.ok(world.coveragePoints.has("compared-again"), "the copies were compared");
  const boots = HOSTS.map((name) => world.hosts[name].core.peek().vmBoot?.n ?? null);
  t.same(boots, [1, null], "`a` still runs the same VM");
  t.end();
});
