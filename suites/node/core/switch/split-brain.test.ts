/**
 * Goal: after a split brain what a switch frees and writes of a client rests on the machine that serves the client, and no other host's word counts for it.
 * Method: lines told to a switch (switch-script.ts), and host cores with a real switch and real network devices (lan-bed.ts). Times are milliseconds of virtual time.
 */
import t from "tap";
import { ask, CONTINUE, cut, locked } from "../support/courses.ts";
import { SEVEN, SIX, served } from "../support/lan-bed.ts";
import { play } from "../support/switch-script.ts";
import { input, stand } from "../support/world.ts";
import { createWorld, HOSTS, runTo } from "../support/world-state.ts";

await t.test("receive marks of the other side of a split brain free nothing", (t) => {
  const { found, wanted } = play(`
    a up
    b up
    a announces 2a 1c
    b announces 2b 1c
    7 connects
    7 says hello
    b racks 1c 7 6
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

await t.test("a request is carried out although the other side has acknowledged it", (t) => {
  // 1. By policy `continue` both hosts go on alone. `a` had the requests, and `b`, which is followed, gets them from the switch. 2. `a` acknowledges them, and the switch let them go. 3. The link of
  // `b` is dialled anew while client 7's request waits for its machine: it was said again by nobody, and client 7 heard nothing more, for ever.
  const { world, lan } = served(HOSTS, createWorld(undefined, CONTINUE));
  ask(world, "a", { op: "level", level: 3 });
  runTo(world, 2_000);
  t.equal(world.hosts.a.core.peek().lockstep?.isOn, true);
  for (const session of [SIX, SEVEN]) lan.happen({ kind: "client-accepted", vm: "vm1", session });
  runTo(world, 2_100);
  cut(world);
  world.commitTime = (host) => (host === "a" ? 15 : 0.5);
  world.runTime = (host) => (host === "b" ? 60 : 0.1);
  runTo(world, 2_101);
  lan.say(SIX, "SET j 1");
  lan.say(SEVEN, "SET k 1");
  const isAcknowledged = (): boolean =>
    lan.said.some((it) => it.kind === "rack" && it.session === SEVEN && it.position > 1);
  while (!isAcknowledged() && world.now < 2_500) runTo(world, world.now + 1);
  runTo(world, world.now + 1);
  lan.breakLink("b");
  lan.redial("b");
  runTo(world, 3_000);
  lan.say(SEVEN, "SET k 2");
  runTo(world, 3_500);
  t.same(lan.done.b, ["SET j 1", "SET k 1", "SET k 2"]);
  t.same(lan.reset, []);
  t.end();
});

await t.test("what the copy that was given up said late reaches no client", (t) => {
  // 1. Both go on alone, and the link of `b` is jammed. 2. An operator keeps `a`, whose generation gets a higher number. 3. The jam is released: the number of `b`'s was taken for one that both had left.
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

await t.test("a host that goes on alone announces that before it says anything else", (t) => {
  // Else a switch that hears of the other side in between moves a client there, which has an answer of this one already.
  const world = locked();
  runTo(world, 2_000);
  const said: string[] = [];
  world.onSwitchFrame = ({ kind }, from) => {
    if (from === "a" && kind !== "beat-ok") said.push(kind);
  };
  cut(world);
  input(world);
  runTo(world, 3_000);
  t.match(stand(world, "a"), { right: "sole", intake: true });
  t.equal(said[0], "announce");
  t.ok(said.includes("data"), "the answer was held");
  t.end();
});
