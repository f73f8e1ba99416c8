/**
 * Goal: a VM in lockstep loses neither a write, nor time, nor its service, when one of its machines makes something else, hangs, or is gone.
 * Method: as lockstep/progress.test.ts. Times are milliseconds of virtual time.
 */

import t from "tap";
import {
  ask,
  codesOf,
  die,
  locked,
  NO_SERVICE,
  watchAnswers,
  written,
} from "../../support/courses.ts";
import {
  blocksOf,
  boot,
  close,
  completeOf,
  cutService,
  healService,
  input,
  inputEvery,
  lackedBy,
  openAll,
  restart,
  stand,
} from "../../support/world.ts";
import { sumsOf } from "../../support/world-disk.ts";
import { tell } from "../../support/world-effects.ts";
import { allowViolations } from "../../support/world-invariants.ts";
import { at, createWorld, HOSTS, type Host, runTo, type World } from "../../support/world-state.ts";

/** The standby's machine writes w to block 500, not 400, and its sums differ from then on until 1,700. Returns whether it has. */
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

await t.test(
  "what a wrong machine wrote elsewhere is made good before anybody rests on it",
  (t) => {
    // 1. The standby's machine writes a block to another place: the sum of the write is the same, so it completes and is answered. 2. The chains differ, the
    // standby drops its machine and joins anew. 3. `a` dies: the only copy lacked the write, and the next resync gave that to `a` too.
    const world = locked();
    runTo(world, 1_500);
    const isWrong = writeElsewhere(world);
    inputEvery(world, 1_500, 1_800, 50);
    runTo(world, 6_000);
    t.equal(isWrong(), true);
    t.equal(codesOf(world, 1_500).filter((code) => code === "machines-differ").length, 1);
    t.match(stand(world, "a"), { derived: "duplex", intake: true });
    const owed = completeOf(world, "a");
    t.ok(owed.has(400), "the write is complete");
    t.same(lackedBy(world, "b", owed), [], "and the peer has it");
    die(world, "a");
    runTo(world, 7_000);
    t.match(stand(world, "b"), { right: "sole", intake: true });
    t.equal(blocksOf(world, "b")[400], "1.14");
    t.end();
  },
);

for (const span of [0.4, 0.6, 0.8, 1, 1.2, 1.4]) {
  await t.test(`the copies differ, and ${span} ms later the link closes amid a write`, (t) => {
    // 1. The standby's machine writes w to another block; w is complete and answered. 2. The machines differ; the copies are compared, and `b`'s is found wrong: `a` is to go alone.
    // 3. Its lease still stands: it takes in an input, whose write is under way when alink0 closes. 4. The next hello says that `a` owes writes, and so no word of its doubts: at par, duplex,
    // and nobody compares again. 5. Whenever `a` dies from now on, `b` serves without w.
    const world = locked();
    runTo(world, 1_500);
    writeElsewhere(world);
    inputEvery(world, 1_500, 1_800, 50);
    let isDue = true;
    world.afterEach = () => {
      if (!isDue || !world.marks.has("copies-differ")) return;
      isDue = false;
      at(world, world.now + 0.1, () => input(world));
      at(world, world.now + span, () => close(world, "alink0"));
    };
    runTo(world, 6_000);
    t.notOk(isDue, "the copies were found to differ");
    const owed = completeOf(world, "a");
    t.ok(owed.has(400), "w is complete");
    t.same(lackedBy(world, "b", owed), [], "and the peer has it");
    t.end();
  });
}

await t.test("an elected standby whose machine wrote elsewhere gets the runner's copy", (t) => {
  // 1. No service: `a` is elected. The VM was moved to `b`. 2. A bit flips in the memory of `a`, whose machine writes w to another block: same sum, w is complete and answered.
  // 3. The chains differ; the copies are compared, and `b` finds the copy of `a` wrong. 4. `b` has ceded and cannot go alone; `a` does not know, and arms nothing.
  // 5. Whenever `b` dies from now on, `a` boots without w.
  const world = written(createWorld(undefined, NO_SERVICE));
  // A machine that writes to another block breaks the assumption of determinism.
  allowViolations(world, "peer-current");
  at(world, 1_000, () => ask(world, "a", { op: "level", level: 3 }));
  at(world, 1_500, () => ask(world, "a", { op: "migrate" }));
  runTo(world, 2_000);
  t.match(stand(world, "b"), { running: true, right: "elected", intake: true }, "b serves");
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
  const owed = completeOf(world, "b");
  runTo(world, 12_000);
  t.same(lackedBy(world, "a", owed), [], "a has what was acknowledged");
  t.same(sumsOf(world.hosts.a.disk), sumsOf(world.hosts.b.disk), "equal disks");
  t.end();
});

await t.test("a machine that hung is replaced beside a runner that came back", (t) => {
  // 1. The guest hangs, on both hosts alike. 2. An operator restarts `a`. 3. `b` goes on from a memory that does nothing; before its 5 s are over `a` is its standby again, and
  // `b` asks its machine for a copy. 4. That never comes, and while it is waited for (60 s, four times) nobody counts how long the machine has stood still.
  const world = locked();
  inputEvery(world, 1_500, 16_000, 50);
  at(world, 4_990, () => {
    world.runTime = () => 1e9;
  });
  at(world, 5_040, () => {
    world.runTime = () => 0.1;
    // A thread that hangs gives no copy either: the small world would make one.
    const { core } = world.hosts.b;
    world.hosts.b.core = {
      peek: () => core.peek(),
      step: (event) =>
        core.step(event).filter((it) => it.kind !== "machine-freeze" || it.vmBoot.n !== 1),
    };
  });
  at(world, 6_000, () => restart(world, "a"));
  at(world, 6_005, () => openAll(world));
  runTo(world, 14_000);
  const answers = watchAnswers(world);
  runTo(world, 15_000);
  t.ok(answers.a + answers.b > 0, "clients have answers");
  t.same(codesOf(world, 5_000), ["machine-hangs"]);
  t.end();
});

for (const how of ["is moved", "loses its runner"] as const) {
  await t.test(`guest time does not stand still in an idle VM that ${how}`, (t) => {
    // The last entry is of 850. The machine is copied at 10,000, and `b` took that entry for one of that moment.
    const world = written();
    if (how === "is moved") at(world, 10_000, () => ask(world, "a", { op: "migrate" }));
    else {
      at(world, 10_000, () => ask(world, "a", { op: "level", level: 3 }));
      at(world, 10_500, () => die(world, "a"));
    }
    at(world, 11_000, () => input(world));
    runTo(world, 11_100);
    t.match(stand(world, "b"), { running: true, intake: true }, "b serves");
    const time = world.hosts.b.guest?.time ?? 0;
    t.ok(time > 10_500_000, `booted at 194, and at 11,000 it is ${time} us`);
    t.end();
  });
}

await t.test("a join asked for as the machines part waits until the copies are compared", (t) => {
  // 1. As above: `b`'s copy lacks an answered write, and `b` is told to leave lockstep. 2. An operator asks for Level 3 at once. 3. `a` still owes `b` writes, so it could not compare the copies
  // yet; it joined anew, and forgot that it had to. Whatever booted from `b`'s copy later had lost the write.
  for (const span of [0.1, 1, 3]) {
    const world = locked();
    runTo(world, 1_500);
    const hasDiffered = writeElsewhere(world);
    world.runTime = (host) => (host === "b" ? 2 : 0.1);
    inputEvery(world, 1_500, 1_800, 1);
    let isDue = true;
    world.afterEach = () => {
      if (!isDue || !world.marks.has("machines-differ")) return;
      isDue = false;
      at(world, world.now + span, () => ask(world, "a", { op: "level", level: 3 }));
    };
    runTo(world, 6_000);
    t.ok(hasDiffered());
    t.match(stand(world, "a"), { derived: "duplex", intake: true });
    t.same(lackedBy(world, "b", completeOf(world, "a")), []);
  }
  t.end();
});

await t.test("what both disks hold is not sent again when lockstep has ended", (t) => {
  // The guest has a record in block 1. Write 23 puts it into block 0 too, write 24 takes it out of block 1; each is flushed. 1. The hosts are 10 ms apart, and the service is cut off. 2. `b` has stored 20 to 27;
  // that word is lost, for `b` restarts. 3. The disks are equal, but `a` believed `b` nothing above 19, and sent the rest again: 21 went over 23, and 24 was there. 4. `a` dies. 5. `b` is granted, and boots that.
  const world = locked();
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
    tell(world, world.hosts.a, { kind: "path-refused", path });
  at(world, 1_660, () => openAll(world));
  let isDead = false;
  world.afterEach = () => {
    const { 0: to, 1: from } = blocksOf(world, "b");
    const isAmid = (to === "1.21" && from === "1.24") || world.now > 1_750;
    if (isDead || !isAmid) return;
    isDead = true;
    die(world, "a");
  };
  at(world, 2_500, () => healService(world));
  runTo(world, 4_000);
  t.match(stand(world, "b"), { right: "sole", running: true, intake: true });
  const { 0: to, 1: from } = blocksOf(world, "b");
  t.notOk(to === "1.21" && from === "1.24", "the record is in one of both blocks");
  t.end();
});

await t.test("copies are not compared while the runner's disk writes a page", (t) => {
  // 1. The disk of `a` takes 800 ms for a commit. `b` dies, an input comes, and `b` is back within the silence, without its machine. 2. The hosts meet at par: `a` writes a page, and closes the
  // session in the same step, to compare the copies. 3. It says no hello before that page is durable: `b` takes it for lost, is granted, and boots the VM.
  const world = locked();
  runTo(world, 3_000);
  world.commitTime = (host) => (host === "a" ? 800 : 0.5);
  at(world, 3_100, () => die(world, "b"));
  at(world, 3_101, () => input(world, 1));
  at(world, 3_150, () => boot(world, "b"));
  at(world, 3_160, () => openAll(world));
  runTo(world, 9_000);
  t.ok(world.marks.has("compared-again"), "the copies were compared");
  const boots = HOSTS.map((name) => world.hosts[name].core.peek().vmBoot?.n ?? null);
  t.same(boots, [1, null], "`a` runs the VM of before");
  t.end();
});
