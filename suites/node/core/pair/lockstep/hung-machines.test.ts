/**
 * Goal: a machine that hangs, or went wrong before it did, costs neither the service nor an acknowledged write.
 * Method: as lockstep/progress.test.ts. Times are milliseconds of virtual time.
 */

import t from "tap";
import { ask, codesOf, cut, die, locked, watchAnswers, written } from "../../support/courses.ts";
import { blocksOf, completeOf, input, lackedBy, openAll, stand } from "../../support/world.ts";
import { READ, tell } from "../../support/world-effects.ts";
import { allowViolations } from "../../support/world-invariants.ts";
import { after, at, type Host, runTo, type World } from "../../support/world-state.ts";

/** The standby's machine writes w to block 500, not 400, in the first of two entries that are one run at the runner, and hangs in the second. */
function writeElsewhereAndHang(world: World): void {
  // A machine that writes to another block breaks the assumption of determinism.
  allowViolations(world, "peer-current", "epoch-order");
  const w = (world.hosts.a.guest?.writes.length ?? 0) + 1;
  let machine: Host = "a";
  world.trapsIn = (host) => {
    machine = host;
    return false;
  };
  world.lbaOf = (number) => {
    if (number !== w) return number % 7;
    if (machine === "b") world.runTime = (host) => (host === "b" ? 1e9 : 0.1);
    return machine === "b" ? 500 : 400;
  };
  world.runTime = (host) => (host === "a" ? 2 : 0.1);
  input(world, READ);
  world.runTime = () => 0.1;
  input(world, 0, 70_000);
  openAnother(world);
  input(world);
}

await t.test("a machine that hangs in the first run after its boot is replaced", (t) => {
  // 1. `a` dies, and `b` boots the VM. 2. The thread of its machine hangs in the first run. 3. Nobody else has the VM, and nobody counted how long that run took.
  const world = written();
  at(world, 1_000, () => {
    die(world, "a");
    world.runTime = () => 1e9;
  });
  at(world, 3_000, () => {
    world.runTime = () => 0.1;
  });
  runTo(world, 9_000);
  const answers = watchAnswers(world);
  at(world, 9_000, () => input(world));
  runTo(world, 9_100);
  t.equal(answers.b, 1, "a client has its answer");
  t.same(codesOf(world, 1_000), ["machine-hangs"]);
  t.end();
});

await t.test("what a machine wrote elsewhere before it hung is made good", (t) => {
  // 1. The runner gives its machine two entries in one run; they go to the standby in two frames. 2. The standby's machine executes the first one, and writes w to another block: same sum, w is
  // complete. 3. It hangs in the second one, and is dropped a second later. 4. The runner has summed the end of its run alone: no sum was ever compared, and `b`'s copy lacks w.
  const world = locked();
  runTo(world, 1_500);
  writeElsewhereAndHang(world);
  at(world, 2_600, () => {
    world.runTime = () => 0.1;
  });
  runTo(world, 6_000);
  t.match(stand(world, "a"), { derived: "duplex", intake: true });
  const owed = completeOf(world, "a");
  t.ok(owed.has(400), "w is complete");
  t.same(lackedBy(world, "b", owed), [], "and the peer has it");
  t.end();
});

await t.test("what a machine wrote elsewhere is made good although its last word was lost", (t) => {
  // 1. The standby's machine writes w to another block: same sum, w is complete and answered. 2. It hangs before a sum was compared, and is dropped. 3. `left-lockstep` is lost with the links, for
  // 20 ms. 4. The hosts meet: `b` keeps no machine, so `a` ends lockstep, and nobody compares the copies. 5. `a` dies: w is lost.
  const world = locked();
  runTo(world, 1_500);
  world.delay = () => 5;
  let isLost = false;
  world.onSend = (frame, from) => {
    if (isLost || from !== "b" || frame.body.kind !== "left-lockstep") return frame;
    isLost = true;
    world.runTime = () => 0.1;
    at(world, world.now, () => cut(world));
    after(world, 20, () => openAll(world));
    return null;
  };
  writeElsewhereAndHang(world);
  runTo(world, 6_000);
  t.ok(isLost);
  t.match(stand(world, "a"), { derived: "duplex", intake: true });
  const owed = completeOf(world, "a");
  t.ok(owed.has(400), "w is complete");
  t.same(lackedBy(world, "b", owed), [], "and the peer has it");
  die(world, "a");
  runTo(world, 8_000);
  t.match(stand(world, "b"), { running: true, intake: true });
  t.ok(blocksOf(world, "b")[400], "b serves with it");
  t.end();
});

/** A second client, whose word parts what the first one said into two entries. */
function openAnother(world: World): void {
  const { core, switchConn: conn } = world.hosts.a;
  const { vmBoot } = core.peek();
  if (vmBoot === null) throw new Error("host a runs the VM");
  const open = { session: 17, position: 0, what: "open", bytes: new Uint8Array(0) } as const;
  const frame = { kind: "client", vm: "vm1", vmBoot, route: 1, ...open } as const;
  tell(world, world.hosts.a, { kind: "switch-frame", switch: "s1", conn, frame });
}

await t.test("the last word of a dropped machine is not taken for one of the next", (t) => {
  // Links of 8 ms one way. 1. The VM is to move, and `b` has its machine; it stands still for a second in an entry. 2. `a` leaves it, and sends another copy at once. 3. The former machine has ended
  // that entry after all, and its word comes behind that. 4. Nothing else is under way: `a` took the new machine, which was not made yet, for one that follows, and passed the VM to nobody.
  const world = written();
  world.delay = () => 8;
  at(world, 1_000, () => ask(world, "a", { op: "migrate" }));
  at(world, 1_001, () => input(world));
  world.runTime = (host) => (host === "b" && world.now < 1_100 ? 1_014 : 0.1);
  makeLate(world, 20);
  runTo(world, 4_000);
  t.match(stand(world, "b"), { right: "open", running: true, intake: true, derived: "duplex" });
  t.notOk(world.marks.has("lockstep-ignored"), "nobody was told to go on without a machine");
  t.end();
});

/** From 2,000 on `b` takes so much longer to make a machine of a copy. */
function makeLate(world: World, span: number): void {
  const { core } = world.hosts.b;
  const late = new Set<string>();
  world.hosts.b.core = {
    peek: () => core.peek(),
    step(event) {
      const { kind, now } = event;
      if (kind !== "machine-restored" || now < 2_000 || late.has(kind)) return core.step(event);
      late.add(kind);
      after(world, span, () => tell(world, world.hosts.b, event));
      return [];
    },
  };
}
