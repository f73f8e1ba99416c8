/**
 * After a split brain, a switch frees and delivers a client's bytes only on frames from the host
 * that serves that client. The tests use scripts (support/switch-script.ts), and host cores with a
 * real switch (support/switch-and-clients.ts). Times are virtual milliseconds.
 *
 * In a script, `a announces 2a 1c` is host a telling the switch that it runs boot 1c of the VM in
 * data generation 2a. Lines that start with `-` are the expected effects. The switch follows one
 * host: it sends clients there. Level 3 is lockstep, in which both hosts run the VM.
 */
import t from "tap";
import { CONTINUE, cutLinks, pairInLockstep, sendCommand } from "../support/schedules.ts";
import { CLIENT_6, CLIENT_7, servingPair } from "../support/switch-and-clients.ts";
import { play } from "../support/switch-script.ts";
import { input, statusOf } from "../support/world.ts";
import { createWorld, HOSTS, runTo } from "../support/world-state.ts";

await t.test("acknowledgements from the other side of a split brain free nothing", (t) => {
  const { found, wanted } = play(`
    a up
    b up
    a announces 2a 1c
    b announces 2b 1c
    7 connects
    7 sends hello
    b acks 1c 7 6
    ---
    a announces 2a 1c
    - note a accepted
    - a < positions 7:0/0/6
    - a < open 7 0
    - a < data 7 1 hello
  `);
  t.strictSame(found, wanted);
  t.end();
});

await t.test("a request is executed although the other side has acknowledged it", (t) => {
  // 1. Under policy `continue`, both hosts go standalone. `a` had the requests, and the switch
  // resends them to `b`, which it follows. 2. `a` acknowledges them. 3. `b`'s link is redialled
  // while client 7's request is queued for its machine.
  // Bug: the switch had freed the request, so it was never resent and client 7 waited for ever.
  const { world, lan } = servingPair(HOSTS, createWorld(undefined, CONTINUE));
  sendCommand(world, "a", { op: "level", level: 3 });
  runTo(world, 2_000);
  t.equal(world.hosts.a.core.peek().lockstep?.isOn, true);
  for (const session of [CLIENT_6, CLIENT_7])
    lan.switchEvent({ kind: "client-accepted", vm: "vm1", session });
  runTo(world, 2_100);
  cutLinks(world);
  world.commitTime = (host) => (host === "a" ? 15 : 0.5);
  world.runTime = (host) => (host === "b" ? 60 : 0.1);
  runTo(world, 2_101);
  lan.clientSends(CLIENT_6, "SET j 1");
  lan.clientSends(CLIENT_7, "SET k 1");
  const isAcknowledged = (): boolean =>
    lan.hostFrames.some(
      (frame) => frame.kind === "rack" && frame.session === CLIENT_7 && frame.position > 1,
    );
  while (!isAcknowledged() && world.now < 2_500) runTo(world, world.now + 1);
  runTo(world, world.now + 1);
  lan.breakLink("b");
  lan.redial("b");
  runTo(world, 3_000);
  lan.clientSends(CLIENT_7, "SET k 2");
  runTo(world, 3_500);
  t.same(lan.executed.b, ["SET j 1", "SET k 1", "SET k 2"]);
  t.same(lan.reset, []);
  t.end();
});

await t.test("late output from the discarded copy reaches no client", (t) => {
  // 1. Both hosts go standalone, and `b`'s link is jammed: it holds frames back. 2. An operator
  // keeps `a`, whose generation gets a higher number. 3. The jam is released.
  // Bug: `b`'s generation was taken for a common ancestor.
  const { found, wanted } = play(`
    a up
    b up
    a announces 3a 1c
    7 connects
    a accept 1c 7 0
    a announces 4a 1c
    ---
    b data 1c 7 1 other 3d
  `);
  t.strictSame(found, wanted);
  t.end();
});

await t.test("a host that goes standalone announces that before any other frame", (t) => {
  // Otherwise a switch that learns of the other side in between could move a client that already
  // has a reply from this one.
  const world = pairInLockstep();
  runTo(world, 2_000);
  const sent: string[] = [];
  world.onSwitchFrame = ({ kind }, from) => {
    if (from === "a" && kind !== "beat-ok") sent.push(kind);
  };
  cutLinks(world);
  input(world);
  runTo(world, 3_000);
  t.match(statusOf(world, "a"), { right: "sole", acceptsInput: true });
  t.equal(sent[0], "announce");
  t.ok(sent.includes("data"), "the reply was held");
  t.end();
});
