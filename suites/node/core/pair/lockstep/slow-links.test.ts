/**
 * A VM reaches Level 3 at every distance that the timeouts allow for. Thin links or a slow standby
 * cost at most lockstep, and no client's reply.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `elected` host may continue unasked, because
 *   its peer has `ceded` (agreed not to). `sole` is standalone.
 * - A machine is one host's instance of the VM. Level 2 mirrors the disk, and Level 3 also runs
 *   both instances in lockstep. A join starts lockstep from a snapshot. An entry is one logged
 *   input.
 * - The page is a host's persisted metadata, stored in two slots.
 */
import t from "tap";
import type { Page } from "../../../../../node/core/disk/page.ts";
import { timingFor } from "../../../../../node/core/timing.ts";
import {
  crash,
  cutLinks,
  NO_SERVICE,
  pairInLockstep,
  pairWithWrites,
  sendCommand,
  startedPair,
  watchReplies,
} from "../../support/schedules.ts";
import { limitRate } from "../../support/slow-links.ts";
import { input, inputEvery, openLinks, startHost, statusOf } from "../../support/world.ts";
import { deliver, READ } from "../../support/world-effects.ts";
import { after, at, createWorld, runTo, type World } from "../../support/world-state.ts";

/** The size of a part of a machine's copy in bytes, as in node/machine/copy-parts.ts. */
const PART_BYTES = 256 * 1024;

function readEvery(world: World, every: number, until: number): void {
  const read = (): void => {
    input(world, READ);
    if (world.now < until) after(world, every, read);
  };
  read();
}

/** Delays the first part of the machine's copy, as a large volume would. */
function slowCopy(world: World, span: number): void {
  const host = world.hosts.a;
  const { core } = host;
  let isDue = false;
  host.core = {
    peek: () => core.peek(),
    step(event) {
      if (event.kind !== "machine-part" || isDue) return core.step(event);
      after(world, span, () => {
        isDue = true;
        deliver(world, host, event);
      });
      return [];
    },
  };
}

await t.test("clients do not wait for a standby to catch up after a long copy", (t) => {
  // 1. Copying the machine takes 10 s, during which 20,000 entries arrive.
  // 2. The standby starts 20,000 entries behind, and executes 2,000 a second.
  // Regression: `a` paused input until the backlog was under 4,096, which took 8 s. The limit of
  // 500 ms on such a pause applied only once lockstep was on.
  const world = pairWithWrites();
  runTo(world, 2_000);
  slowCopy(world, 10_000);
  let lastAt = world.now;
  let longest = 0;
  world.onSwitchFrame = ({ kind }) => {
    if (kind !== "data") return;
    longest = Math.max(longest, world.now - lastAt);
    lastAt = world.now;
  };
  world.runTime = (host) => (host === "b" ? 31 : 0.1);
  at(world, 2_000, () => readEvery(world, 0.5, 24_000));
  at(world, 2_001, () => sendCommand(world, "a", { op: "level", level: 3 }));
  runTo(world, 24_000);
  t.ok(longest < 600, `at most ${longest.toFixed(0)} ms between two replies`);
  t.end();
});

await t.test("a busy VM reaches lockstep at a round trip of 120 ms", (t) => {
  // The timeouts allow for this distance.
  // Regression: input paused for 100 ms for the standby to confirm that it had caught up, which
  // takes 120. The attempt failed once a second, for ever.
  const world = pairWithWrites(createWorld(timingFor({ peer: 120, quorum: 0 })));
  world.delay = () => 60;
  runTo(world, 6_000);
  t.match(
    statusOf(world, "a"),
    { running: true, acceptsInput: true, right: "open" },
    "a serves, in sync",
  );
  at(world, 6_000, () => readEvery(world, 5, 16_000));
  at(world, 6_100, () => sendCommand(world, "a", { op: "level", level: 3 }));
  runTo(world, 16_000);
  t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
  t.end();
});

await t.test(
  "a batch whose transfer outlasts the failure timeout blocks no client for good",
  (t) => {
    // 1. In lockstep, the replication links carry 8 Mbit/s.
    // 2. Input that queued while the machine was busy becomes one entry of 300 kB, a single frame
    //    that takes 300 ms.
    // 3. The link times out, and the next session resends the log over the next link.
    // 4. After 500 ms `a` leaves lockstep, and pauses input until `b` has dropped its machine.
    // Regression: that request queued behind the log in every session, and never arrived. The other
    // links proved `b` alive, so no host went standalone.
    const world = pairInLockstep();
    runTo(world, 1_900);
    t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
    limitRate(world, 1_000);
    at(world, 2_000, () => {
      input(world);
      for (let client = 0; client < 5; client += 1) input(world, 0, 60_000);
    });
    inputEvery(world, 3_000, 9_000, 100);
    runTo(world, 5_000);
    const answers = watchReplies(world);
    runTo(world, 9_000);
    const count = answers.a + answers.b;
    t.ok(count > 20, `${count} of 40 replies in 4 s`);
    t.end();
  },
);

await t.test("a machine copy that breaks its session is retried with back-off", (t) => {
  // 1. The replication links carry 8 Mbit/s.
  // 2. The first part of the copy, 256 KiB in one frame, takes 262 ms. The link times out, which
  //    ends the session.
  // Regression: only an abandoned join backed off, not an interrupted one. Each session started a
  // new copy: five sessions and five machine pauses a second, for ever.
  const world = pairWithWrites();
  limitRate(world, 1_000, PART_BYTES);
  at(world, 2_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
  inputEvery(world, 2_000, 12_000, 50);
  runTo(world, 12_000);
  const closed = world.notes.filter(
    ({ time, host, note }) =>
      time >= 2_000 && host === "a" && note.what === "session" && note.state === "closed",
  );
  t.ok(closed.length < 10, `${closed.length} sessions ended in 10 s`);
  t.end();
});

await t.test("the active host loses its switch after five short cuts during joins", (t) => {
  // 1. Each cut lasts 20 ms and ends a join, so the next waits 1, 2, 4, 8 and 16 s.
  // 2. The links recover, but no switch reaches `a`.
  // 3. The VM must migrate, which needs a join.
  // Regression: that join also backed off, for up to a minute, while the VM was unreachable.
  // `migrate` and `drain` waited too, and were refused after 60 s.
  const world = pairWithWrites();
  let cuts = 0;
  let seen = 0;
  world.afterEach = () => {
    const fresh = world.notes.slice(seen);
    seen = world.notes.length;
    const isJoining = fresh.some(
      ({ host, note }) => host === "a" && note.what === "lockstep" && note.state === "joining",
    );
    if (!isJoining || cuts === 5) return;
    cuts += 1;
    at(world, world.now, () => cutLinks(world));
    after(world, 20, () => openLinks(world));
  };
  at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
  runTo(world, 18_000);
  t.equal(cuts, 5);
  t.match(
    statusOf(world, "a"),
    { running: true, acceptsInput: true, right: "open" },
    "a serves, in sync",
  );
  world.reachedBySwitch.delete("a");
  runTo(world, 22_000);
  t.match(
    statusOf(world, "b"),
    { running: true, acceptsInput: true },
    "the VM is where clients reach it",
  );
  t.end();
});

await t.test(
  "input that only a had is not acknowledged if b can still take over without it",
  (t) => {
    // 1. There is no quorum service. In lockstep, all links are cut.
    // 2. `a` has a read and a write that `b`'s log lacks, and has written `sole` to one page slot.
    // 3. `a` loses power, that slot is corrupted, and `b` takes over from memory.
    // Regression: after the first slot, `a` had acknowledged the input and replied to the read. The
    // switch had freed the bytes that `b` needed.
    const world = startedPair(createWorld(undefined, NO_SERVICE));
    inputEvery(world, 400, 4_900, 50);
    at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
    runTo(world, 5_000);
    t.match(statusOf(world, "a"), { right: "elected", running: true });
    let racked = 0;
    let reads = 0;
    world.onSwitchFrame = (frame, from) => {
      if (from !== "a") return;
      if (frame.kind === "rack") racked = Math.max(racked, frame.position);
      if (frame.kind === "data") reads += 1;
    };
    const had = world.inputAt;
    world.commitTime = () => 20;
    cutLinks(world);
    at(world, 5_010, () => input(world, READ));
    at(world, 5_020, () => input(world));
    let isDead = false;
    let before: Page | null = world.hosts.a.disk.page;
    world.afterEach = () => {
      const { page } = world.hosts.a.disk;
      if (isDead) return;
      if (page?.right !== "sole") {
        before = page;
        return;
      }
      isDead = true;
      at(world, world.now + 5, () => {
        crash(world, "a");
        // The slot that says `sole` is corrupted, and the other was not written yet.
        world.hosts.a.disk.page = before;
      });
    };
    runTo(world, 5_400);
    t.ok(isDead, "a died after the first slot");
    const boots = world.notes.filter(
      ({ note }) => note.what === "vm" && note.why === "booted",
    ).length;
    world.commitTime = () => 0.5;
    startHost(world, "a");
    openLinks(world);
    runTo(world, 9_000);
    const again = world.notes.filter(
      ({ note }) => note.what === "vm" && note.why === "booted",
    ).length;
    const isSameMemory = statusOf(world, "b").running && again === boots;
    t.notOk(isSameMemory && racked > had, "the switch freed no bytes that the surviving VM lacks");
    t.notOk(isSameMemory && reads > 0, "and no client has a reply that this VM never gave");
    t.end();
  },
);
