/**
 * Goal: what a client is told, and what is kept of it, holds when its session ends amid other trouble.
 * Method: schedules found by attacking the finished core, told to two host cores, a real switch and real network devices in the small world (lan-bed.ts). Times are milliseconds of virtual time.
 */
import t from "tap";
import { ask, die } from "../../support/courses.ts";
import { comeAndGo, SEVEN, SIX, STREAM, served, TOO_MUCH } from "../../support/lan-bed.ts";
import { stand } from "../../support/world.ts";
import { HOSTS, runTo } from "../../support/world-state.ts";

for (const isStuck of [false, true])
  await t.test(
    `a VM that speaks by itself, to a client that reads ${isStuck ? "nothing" : "all"}`,
    (t) => {
      // 1. The guest sends something every 50 ms by itself (a timer), to a client whose socket takes nothing any more; all other clients are quiet. 2. The switch hears its host all the time, so it asks it
      // nothing; and it has nothing else to say. 3. For `a` it is silent; `b`, which says nothing, is asked, and hears it. The VM moves to `b`, and 350 ms later back, for ever.
      const { world, lan } = served(HOSTS);
      // The real switch is the only one.
      for (const name of HOSTS) world.reached.delete(name);
      lan.tickEvery(10);
      runTo(world, 500);
      ask(world, "a", { op: "level", level: 3 });
      lan.happen({ kind: "client-accepted", vm: "vm1", session: SEVEN });
      lan.say(SEVEN, STREAM);
      runTo(world, 2_000);
      if (isStuck) lan.stuck.add(SEVEN);
      runTo(world, 12_000);
      const moves = world.notes.filter(
        ({ note }) => note.what === "lockstep" && note.state === "took",
      );
      const alerts = world.notes.filter(
        ({ note }) => note.what === "alert" && note.code === "lan-lost",
      );
      t.same(alerts.length, 0, "no link is lost");
      t.same(moves.length, 0, "the VM stays");
      t.end();
    },
  );

for (const slow of [0.1, 400])
  await t.test(
    `a client took its last answer as its host died; the standby's machine takes ${slow} ms for a run`,
    (t) => {
      // 1. Lockstep is on, and `b`'s machine is busy. 2. Client 7 says QUIT; `a`'s VM answers and closes; 7 has all of it, and has not closed yet. 3. `a` dies within the 50 ms in which it would tell the machines what
      // 7 took. 4. `b` goes on; its switch says what 7 has, but `b` has not executed that entry: it has sent 7 nothing yet. 5. It does so, and the switch drops what 7 has. 6. 7 closes; the switch forgets it.
      const { world, lan } = served(HOSTS);
      ask(world, "a", { op: "level", level: 3 });
      runTo(world, 1_500);
      lan.happen({ kind: "client-accepted", vm: "vm1", session: SIX });
      lan.happen({ kind: "client-accepted", vm: "vm1", session: SEVEN });
      runTo(world, 1_600);
      world.runTime = (host) => (host === "b" && world.now < 1_700 ? slow : 0.1);
      lan.say(SIX, "GET k");
      runTo(world, 1_602);
      lan.say(SEVEN, "QUIT");
      runTo(world, 1_605);
      t.equal(lan.got.get(SEVEN), "+OK", "client 7 has its answer");
      die(world, "a");
      lan.breakLink("a");
      runTo(world, 3_000);
      t.match(stand(world, "b"), { running: true, intake: true });
      lan.happen({ kind: "client-fin", session: SEVEN });
      lan.say(SIX, "GET k");
      runTo(world, 10_000);
      t.same(lan.kept(), [SIX], "the switch knows of client 6 alone");
      t.same(lan.sessionsOn("b"), [SIX], "and so does the machine");
      t.end();
    },
  );

for (const others of [10, 1_100])
  await t.test(
    `the way to a switch breaks behind an answer, and ${others} clients of the other site come and go`,
    (t) => {
      // 1. Lockstep is on: what the standby's acknowledgement frees leaves together, answers before receipts. 2. Client 7 connects, asks and ends at once (`echo … | nc -N`); the machine was busy, and takes all of it in
      // one run. 3. The way from `a` to the switch breaks right behind the answer, in this direction alone: 7 has everything, and the switch says so; the receipts are lost. 4. Clients of the other site come
      // and go. `a` forgets 7 first, for its client has everything. 5. The link is dialled anew. Nothing of 7 was acknowledged: the switch says its open, its request and its end again, and all of it is new to `a`.
      const { world, lan } = served(HOSTS);
      ask(world, "a", { op: "level", level: 3 });
      runTo(world, 2_000);
      t.equal(world.hosts.a.core.peek().lockstep?.isOn, true, "in lockstep");
      lan.happen({ kind: "client-accepted", vm: "vm1", session: SIX });
      runTo(world, 2_010);
      world.runTime = () => 5;
      lan.say(SIX, "GET k");
      runTo(world, 2_011);
      world.runTime = () => 0.1;
      lan.happen({ kind: "client-accepted", vm: "vm1", session: SEVEN });
      lan.say(SEVEN, "SET k 1");
      lan.happen({ kind: "client-fin", session: SEVEN });
      let isAnswered = false;
      lan.brokenFrom = (frame) => {
        const wasAnswered = isAnswered;
        isAnswered ||= frame.kind === "data" && frame.session === SEVEN && frame.what === "fin";
        return wasAnswered;
      };
      runTo(world, 2_200);
      t.equal(lan.got.get(SEVEN), "+OK", "client 7 has its answer");
      t.same(lan.sessionsOn("a"), [SIX], "and is over in the machine");
      comeAndGo(world, others, 50);
      runTo(world, 2_500);
      lan.breakLink("a");
      runTo(world, 2_505);
      lan.dial("a");
      runTo(world, 3_000);
      t.same(lan.done.a, ["GET k", "SET k 1"], "carried out once");
      t.same(lan.kept(), [SIX]);
      t.end();
    },
  );

for (const others of [10, 1_100])
  await t.test(`a client is reset while ${others} others end within a round trip`, (t) => {
    // 1. Lockstep is on; the links between the hosts take 40 ms for a moment. 2. The VM answers client 7 and resets it: both wait for the standby's acknowledgement. 3. Meanwhile clients of the other
    // site's switch come and go: the host forgets 7, of which nothing is `sent` yet, behind 1,024 of them. 4. The acknowledgement is there: nobody knows any more by which switch 7 is reached.
    const { world, lan } = served(HOSTS);
    ask(world, "a", { op: "level", level: 3 });
    runTo(world, 2_000);
    t.equal(world.hosts.a.core.peek().lockstep?.isOn, true);
    lan.happen({ kind: "client-accepted", vm: "vm1", session: SEVEN });
    runTo(world, 2_010);
    // A link that holds everything back for 40 ms.
    world.delay = () => 40;
    lan.say(SEVEN, TOO_MUCH);
    runTo(world, 2_011);
    comeAndGo(world, others);
    runTo(world, 2_050);
    world.delay = () => 0.3;
    runTo(world, 10_000);
    lan.say(SEVEN, "GET k");
    runTo(world, 12_000);
    t.same(lan.reset, [SEVEN], "client 7 hears that it is over");
    t.end();
  });

for (const others of [10, 1_100])
  await t.test(
    `the receipt of an end is lost, and ${others} clients of the other site come and go`,
    (t) => {
      // 1. Client 7 says QUIT: the VM answers and closes; the client has all of it, and closes too. 2. The receipt for its end is lost with the link of `a` to the switch. 3. Clients of the other site's
      // switch come and go: the host forgets 7 behind 1,024 of them. 4. The link is back: the switch says the end again, which the machine ignores and nobody acknowledges.
      const { world, lan } = served();
      lan.happen({ kind: "client-accepted", vm: "vm1", session: SEVEN });
      lan.say(SEVEN, "QUIT");
      runTo(world, 500);
      t.equal(lan.got.get(SEVEN), "+OK");
      lan.happen({ kind: "client-fin", session: SEVEN });
      runTo(world, 500.35);
      lan.breakLink("a");
      runTo(world, 501);
      t.same(lan.sessionsOn("a"), [], "over in the machine");
      comeAndGo(world, others);
      runTo(world, 600);
      for (let time = 700; time < 1_000; time += 100) {
        lan.dial("a");
        runTo(world, time);
      }
      t.same(lan.kept(), [], "the switch keeps nothing of client 7");
      t.end();
    },
  );
