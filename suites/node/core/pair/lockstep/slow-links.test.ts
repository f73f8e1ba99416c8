/**
 * Goal: a VM comes to Level 3 at every distance that the table of times is made for; links that carry little, and a standby that is slow, cost it its lockstep at
 * most, and its clients no answer.
 * Method: as lockstep/progress.test.ts, over links that are slow, or carry little (slow-links.ts). Times are milliseconds of virtual time.
 */
import t from "tap";
import type { Page } from "../../../../../node/core/disk/page.ts";
import { timingFor } from "../../../../../node/core/timing.ts";
import {
  ask,
  cut,
  die,
  locked,
  NO_SERVICE,
  started,
  watchAnswers,
  written,
} from "../../support/courses.ts";
import { limitRate } from "../../support/slow-links.ts";
import { boot, input, inputEvery, openAll, stand } from "../../support/world.ts";
import { READ, tell } from "../../support/world-effects.ts";
import { after, at, createWorld, runTo, type World } from "../../support/world-state.ts";

/** As node/machine/copy-parts.ts cuts a machine's copy. Unit: bytes. */
const PART_BYTES = 256 * 1024;

function readEvery(world: World, every: number, until: number): void {
  const read = (): void => {
    input(world, READ);
    if (world.now < until) after(world, every, read);
  };
  read();
}

/** The first part of the machine's copy comes so much later: a large volume on its way. */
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
        tell(world, host, event);
      });
      return [];
    },
  };
}

await t.test("clients do not wait until a standby has caught up with a long copy", (t) => {
  // 1. The copy of the machine takes 10 s, in which 20,000 entries come. 2. The standby begins, and is 20,000 behind: from its first word on `a` takes in nothing until it is less than 4,096.
  // 3. Its machine makes 2,000 a second: 8 s without an answer. Once lockstep is on, 500 ms of that are too much; before, nobody counts.
  const world = written();
  runTo(world, 2_000);
  slowCopy(world, 10_000);
  let [lastAt, longest] = [world.now, 0];
  world.onSwitchFrame = ({ kind }) => {
    if (kind !== "data") return;
    longest = Math.max(longest, world.now - lastAt);
    lastAt = world.now;
  };
  world.runTime = (host) => (host === "b" ? 31 : 0.1);
  at(world, 2_000, () => readEvery(world, 0.5, 24_000));
  at(world, 2_001, () => ask(world, "a", { op: "level", level: 3 }));
  runTo(world, 24_000);
  t.ok(longest < 600, `at most ${longest.toFixed(0)} ms between two answers`);
  t.end();
});

await t.test("a busy VM comes to lockstep 120 ms of round trip apart", (t) => {
  // The table of times is made for it. Input waits for 100 ms until the standby has executed all, and has said so: that takes 120. So once a second, for ever, in vain.
  const world = written(createWorld(timingFor({ peer: 120, quorum: 0 })));
  world.delay = () => 60;
  runTo(world, 6_000);
  t.match(stand(world, "a"), { running: true, intake: true, right: "open" }, "a serves at par");
  at(world, 6_000, () => readEvery(world, 5, 16_000));
  at(world, 6_100, () => ask(world, "a", { op: "level", level: 3 }));
  runTo(world, 16_000);
  t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
  t.end();
});

await t.test(
  "a batch that takes longer than a silence on its way stops no client for good",
  (t) => {
    // 1. Lockstep is on; the A-links carry 8 Mbit/s. 2. What clients sent while the machine was busy becomes one entry of 300 kB: 300 ms on its way, in one frame. 3. After a silence the link
    // is given up; the next session sends the log from there on again, over the next link. 4. After 500 ms `a` leaves lockstep, and takes in nothing until `b` has dropped its machine. That
    // word stands behind the log in every session, and never arrives. All ways prove that `b` lives, so nobody goes alone.
    const world = locked();
    runTo(world, 1_900);
    t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
    limitRate(world, 1_000);
    at(world, 2_000, () => {
      input(world);
      for (let client = 0; client < 5; client += 1) input(world, 0, 60_000);
    });
    inputEvery(world, 3_000, 9_000, 100);
    runTo(world, 5_000);
    const answers = watchAnswers(world);
    runTo(world, 9_000);
    const count = answers.a + answers.b;
    t.ok(count > 20, `${count} answers in 4 s, of 40`);
    t.end();
  },
);

await t.test("a copy of the machine that ends its session is not begun anew at once", (t) => {
  // 1. The A-links carry 8 Mbit/s. 2. The first part of the copy, 256 KiB in one frame, takes 262 ms: after a silence the link is given up, and the session ends. 3. The next session
  // begins with the next copy: a join that is cut waits for nothing, while one that is left waits twice as long each time. So for ever, five sessions and five standing machines a second.
  const world = written();
  limitRate(world, 1_000, PART_BYTES);
  at(world, 2_000, () => ask(world, "a", { op: "level", level: 3 }));
  inputEvery(world, 2_000, 12_000, 50);
  runTo(world, 12_000);
  const closed = world.notes.filter(
    ({ time, host, note }) =>
      time >= 2_000 && host === "a" && note.what === "session" && note.state === "closed",
  );
  t.ok(closed.length < 10, `${closed.length} sessions ended in 10 s`);
  t.end();
});

await t.test("the runner loses its switch after five short cuts amid joins", (t) => {
  // 1. Each cut lasts 20 ms and ends a join: the next one waits 1, 2, 4, 8, 16 s. 2. The links are well since; no switch reaches `a`. 3. The VM is to move, running, which takes a join: that one
  // waits too, up to a minute, and nobody reaches the VM. The same holds for `migrate` and `drain`, which are refused after 60 s.
  const world = written();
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
    at(world, world.now, () => cut(world));
    after(world, 20, () => openAll(world));
  };
  at(world, 1_000, () => ask(world, "a", { op: "level", level: 3 }));
  runTo(world, 18_000);
  t.equal(cuts, 5);
  t.match(stand(world, "a"), { running: true, intake: true, right: "open" }, "a serves at par");
  world.reached.delete("a");
  runTo(world, 22_000);
  t.match(stand(world, "b"), { running: true, intake: true }, "the VM is where clients reach it");
  t.end();
});

await t.test("what only a had is acknowledged, and b goes on from memory without it", (t) => {
  // 1. No service; lockstep is on, and all links are cut. 2. `a` has a read and a write that `b`'s log lacks. One slot says `sole`: the receipts left, and the answer to the read. 3. `a` loses its power, that
  // slot rots, and `b` goes on from memory: the switch has freed what it would have to say again.
  const world = started(createWorld(undefined, NO_SERVICE));
  inputEvery(world, 400, 4_900, 50);
  at(world, 1_000, () => ask(world, "a", { op: "level", level: 3 }));
  runTo(world, 5_000);
  t.match(stand(world, "a"), { right: "elected", running: true });
  let racked = 0;
  let reads = 0;
  world.onSwitchFrame = (frame, from) => {
    if (from !== "a") return;
    if (frame.kind === "rack") racked = Math.max(racked, frame.position);
    if (frame.kind === "data") reads += 1;
  };
  const had = world.inputAt;
  world.commitTime = () => 20;
  cut(world);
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
      die(world, "a");
      // The slot that says `sole` rots; the other one was not written yet.
      world.hosts.a.disk.page = before;
    });
  };
  runTo(world, 5_400);
  t.ok(isDead, "a died behind the first slot");
  const boots = world.notes.filter(
    ({ note }) => note.what === "vm" && note.why === "booted",
  ).length;
  world.commitTime = () => 0.5;
  boot(world, "a");
  openAll(world);
  runTo(world, 9_000);
  const again = world.notes.filter(
    ({ note }) => note.what === "vm" && note.why === "booted",
  ).length;
  const isSameMemory = stand(world, "b").running && again === boots;
  t.notOk(
    isSameMemory && racked > had,
    "the switch freed bytes that the VM which goes on never had",
  );
  t.notOk(isSameMemory && reads > 0, "nor has a client an answer that it never gave");
  t.end();
});
