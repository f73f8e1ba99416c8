/**
 * Goal: a client's request is carried out once, whatever its switch, its link and the VM's host do, and a host keeps nothing of clients that are gone.
 * Method: host cores in the small world with a real switch and real network devices (lan-bed.ts). Times are milliseconds of virtual time.
 */
import t from "tap";
import { ask, die } from "../../support/courses.ts";
import { comeAndGo, FIRST_ROUTE, SEVEN, SIX, served, TOO_MUCH } from "../../support/lan-bed.ts";
import { stand } from "../../support/world.ts";
import { tell } from "../../support/world-effects.ts";
import { HOSTS, runTo } from "../../support/world-state.ts";

await t.test("clients are served by a switch whose wall clock was set back", (t) => {
  // 1. The switch's machine starts with a clock that is ahead, and so does its process. 2. The clock is set right. 3. The process is started anew: its routes are lower than what the
  // host remembers, for which all that the switch says is late, for ever.
  const { world, lan } = served();
  lan.breakLink("a");
  lan.restart(FIRST_ROUTE / 2);
  lan.dial("a");
  runTo(world, 410);
  lan.happen({ kind: "client-accepted", vm: "vm1", session: SEVEN });
  lan.say(SEVEN, "SET k 1");
  runTo(world, 500);
  t.same(lan.done.a, ["SET k 1"]);
  t.end();
});

await t.test("a host keeps nothing of a client that its machine has reset", (t) => {
  // The client takes no answers, and is reset at 64 MiB. Its switch forgets it at once, and says of it no more what was taken: both hosts kept the 64 MiB until 1,024 others had ended.
  const { world, lan } = served();
  lan.happen({ kind: "client-accepted", vm: "vm1", session: SEVEN });
  lan.say(SEVEN, TOO_MUCH);
  runTo(world, 500);
  t.same(lan.done.a, [TOO_MUCH]);
  const { vmBoot } = world.hosts.a.core.peek();
  if (vmBoot === null) throw new Error("host a runs the VM");
  // What it still has it would say again to a switch that lacks it.
  lan.said.length = 0;
  const lacking = { session: SEVEN, delivered: 1, freed: 8, received: 8 };
  const route = 2 * FIRST_ROUTE;
  const asked = { vm: "vm1", vmBoot, term: 1, home: 1, route, sessions: [lacking] };
  lan.tellHost("a", { kind: "positions", ...asked });
  runTo(world, 510);
  const kept = lan.said.flatMap((it) => (it.kind === "data" ? [it.bytes.length] : []));
  t.same(kept, []);
  t.end();
});

/** The answer to client 7, which has ended, is lost with the link; what client 6 sends meanwhile goes first over the next one, to a slow machine. */
function saidAgainBehind(bytes: Uint8Array): ReturnType<typeof served> {
  const bed = served();
  const { world, lan } = bed;
  lan.happen({ kind: "client-accepted", vm: "vm1", session: SIX });
  runTo(world, 404);
  lan.happen({ kind: "client-accepted", vm: "vm1", session: SEVEN });
  lan.say(SEVEN, "SET k 1");
  lan.happen({ kind: "client-fin", session: SEVEN });
  runTo(world, 404.35);
  lan.breakLink("a");
  runTo(world, 405);
  lan.happen({ kind: "client-data", session: SIX, bytes });
  runTo(world, 406);
  world.runTime = () => 5;
  lan.dial("a");
  return bed;
}

await t.test("a request is carried out once although its link breaks twice", (t) => {
  // 1. The VM carries out what client 7 asked for; answer and acknowledgement are lost with the link. 2. The switch says all again, client 7 behind 320 KiB of client 6, which take two runs.
  // 3. Client 7 has its answer; the second run begins with that, and the machine forgets 7. 4. The link breaks again; the switch knows of no 7 any more, so the host forgets what it has
  // received of it. 5. What was said again at 2. still waits: the machine opens 7 anew.
  const { world, lan } = saidAgainBehind(new Uint8Array(340_000).fill(0x78));
  runTo(world, 412);
  lan.breakLink("a");
  lan.dial("a");
  runTo(world, 500);
  t.same(
    lan.done.a.filter((it) => it === "SET k 1"),
    ["SET k 1"],
  );
  t.end();
});

await t.test("a request whose client ended behind it is carried out once", (t) => {
  // 1. Client 7 sends a request and its end; the VM carries it out. 2. Answer and acknowledgement are lost with the link, which is dialled anew (or with the runner, from whose
  // memory the peer goes on). 3. The switch says open, request and end again; they wait behind a run of 5 ms. 4. Client 7 takes the answer meanwhile. 5. The next batch begins
  // with that: the machine forgets the session, then opens it anew, and carries the request out again, after a newer one that was answered.
  const { world, lan } = saidAgainBehind(Buffer.from("SET k 2"));
  runTo(world, 450);
  t.same(lan.done.a, ["SET k 1", "SET k 2"]);
  t.end();
});

await t.test(
  "a request is carried out once although its client was reset and the VM moved",
  (t) => {
    // 1. The VM carries out what client 7 asked for, and resets it. 2. `a` loses its way to the switch, and that with it. 3. A copy of the machine goes on on `b`: it had forgotten 7, and the switch
    // had not. The request was new to it, or, when something of 7 had been acknowledged before, ignored: the client heard nothing, for ever.
    for (const isKnown of [false, true]) {
      const { world, lan } = served(HOSTS);
      lan.happen({ kind: "client-accepted", vm: "vm1", session: SEVEN });
      if (isKnown) runTo(world, 410);
      lan.say(SEVEN, TOO_MUCH);
      runTo(world, world.now + 0.35);
      lan.breakLink("a");
      world.reached.delete("a");
      runTo(world, 2_000);
      t.match(stand(world, "b"), { running: true, intake: true });
      t.same([...lan.done.a, ...lan.done.b], [TOO_MUCH], "carried out once");
      t.same(lan.reset, [SEVEN], "and the client is reset");
    }
    t.end();
  },
);

for (const how of ["ends", "is gone"]) {
  await t.test(`a client that ${how} as the VM moves leaves nothing in the machine`, (t) => {
    // 1. The standby in lockstep is 30 ms behind. 2. Client 7 asks, and ends; the switch forgets it. 3. The VM moves. 4. The switch says which clients there are; `b` has not met 7 yet, and then
    // meets it in the log: its machine kept it until the next such list.
    const { world, lan } = served(HOSTS);
    ask(world, "a", { op: "level", level: 3 });
    runTo(world, 1_900);
    t.equal(world.hosts.a.core.peek().lockstep?.isOn, true);
    world.runTime = (host) => (host === "b" ? 30 : 0.1);
    lan.happen({ kind: "client-accepted", vm: "vm1", session: SIX });
    runTo(world, 1_901);
    lan.happen({ kind: "client-accepted", vm: "vm1", session: SEVEN });
    lan.say(SEVEN, "GET k");
    if (how === "ends") lan.happen({ kind: "client-fin", session: SEVEN });
    runTo(world, 1_904);
    if (how === "is gone") lan.happen({ kind: "client-gone", session: SEVEN });
    ask(world, "a", { op: "migrate" });
    runTo(world, 4_000);
    world.runTime = () => 0.1;
    t.match(stand(world, "b"), { running: true, intake: true });
    lan.say(SIX, "GET k");
    runTo(world, 6_000);
    t.same(lan.sessionsOn("b"), [SIX]);
    t.end();
  });
}

await t.test("a VM that was passed on is followed at the first word of its new host", (t) => {
  // `a` never takes back that it has the VM. With one term for both the switch kept to `a`, told `b` so, and the hosts had to form their pair anew to be believed.
  const { world, lan } = served(HOSTS);
  ask(world, "a", { op: "level", level: 3 });
  runTo(world, 2_000);
  lan.happen({ kind: "client-accepted", vm: "vm1", session: SEVEN });
  ask(world, "a", { op: "migrate" });
  runTo(world, 2_050);
  t.match(stand(world, "b"), { running: true, intake: true });
  lan.say(SEVEN, "SET k 1");
  runTo(world, 2_060);
  t.same(lan.done.b.at(-1), "SET k 1");
  const announced = lan.said.flatMap((it) => (it.kind === "announce" ? [it.announcement] : []));
  t.same(
    announced.map(({ host }) => host),
    ["a", "b"],
  );
  t.equal(new Set(announced.map(({ gen }) => gen.id)).size, 1, "in one generation");
  t.end();
});

await t.test("a switch that reaches only the former host of a VM refuses its clients", (t) => {
  // `a` passes the VM on, and never took back that it has it: clients were accepted for nobody, for as long as the new host was out of reach.
  const { world, lan } = served(["a"]);
  ask(world, "a", { op: "level", level: 3 });
  runTo(world, 2_000);
  lan.happen({ kind: "client-accepted", vm: "vm1", session: SIX });
  ask(world, "a", { op: "migrate" });
  runTo(world, 4_000);
  t.match(stand(world, "b"), { running: true, intake: true });
  lan.happen({ kind: "client-accepted", vm: "vm1", session: SEVEN });
  t.same(lan.reset, [SEVEN]);
  lan.say(SIX, "SET k 1");
  lan.dial("b");
  runTo(world, 4_100);
  t.same(lan.done.b, ["SET k 1"], "who was there is served as soon as it hears the new one");
  t.end();
});

await t.test("a request is carried out once although a thousand clients came and went", (t) => {
  // 1. The VM carries out what client 7 asked for, and resets it; the way to its switch is lost with that. 2. Clients of the other site come and go. 3. The way is back, and the switch says all of 7 again: the host
  // had forgotten it behind 1,024 others.
  const { world, lan } = served();
  lan.happen({ kind: "client-accepted", vm: "vm1", session: SEVEN });
  lan.say(SEVEN, TOO_MUCH);
  runTo(world, 402.35);
  lan.breakLink("a");
  comeAndGo(world, 1_100);
  runTo(world, 500);
  lan.dial("a");
  runTo(world, 600);
  t.same(lan.done.a, [TOO_MUCH]);
  t.same(lan.reset, [SEVEN]);
  t.end();
});

for (const isReceiptLost of [false, true]) {
  await t.test(
    `what a switch said to a host before the VM left it is late when it is back${isReceiptLost ? ", and a receipt is lost" : ""}`,
    (t) => {
      // 1. `a` dials its switch anew, whose list of sessions waits in that link. 2. The VM moves to `b`; client 7 comes, and is served there. 3. `b` dies: `a` goes on from memory, and the list arrives. 7 is not
      // in it: the VM reset that client, or forgot it and carried its request out again.
      const { world, lan } = served(HOSTS);
      ask(world, "a", { op: "level", level: 3 });
      runTo(world, 2_000);
      const release = lan.jam("a");
      lan.dial("a");
      runTo(world, 2_015);
      ask(world, "a", { op: "migrate" });
      runTo(world, 2_030);
      t.match(stand(world, "b"), { running: true, intake: true });
      lan.happen({ kind: "client-accepted", vm: "vm1", session: SEVEN });
      if (isReceiptLost) lan.brokenFrom = ({ kind }) => kind === "rack";
      lan.say(SEVEN, "INCR k");
      runTo(world, 2_040);
      lan.breakLink("b");
      die(world, "b");
      for (const path of ["alink0", "alink1"] as const)
        tell(world, world.hosts.a, { kind: "path-refused", path });
      runTo(world, 2_100);
      t.match(stand(world, "a"), { running: true, intake: true });
      release();
      runTo(world, 2_300);
      t.same(lan.reset, []);
      t.same(lan.done.a, ["INCR k"]);
      t.end();
    },
  );
}

await t.test("a receipt that comes late over the trunk takes back none that came since", (t) => {
  // 1. The own link of client 7's switch to `a` is down: what 7 took is said over the trunk, which is slow. 2. The link is there again. 3. 7 has its last answer, and its end; its switch says so over
  // the link, and forgets it. 4. Then the receipt of 1. arrives: the machine, told within 50 ms of one of both, heard of the older one, and kept 7 and its answer for ever, on both hosts.
  const { world, lan } = served();
  lan.happen({ kind: "client-accepted", vm: "vm1", session: SEVEN });
  lan.say(SEVEN, "GET k");
  lan.happen({ kind: "client-fin", session: SEVEN });
  runTo(world, 410);
  t.same(lan.sessionsOn("a"), [SEVEN]);
  const { vmBoot } = world.hosts.a.core.peek();
  if (vmBoot === null) throw new Error("host a runs the VM");
  lan.tellHost("a", { kind: "taken", vm: "vm1", vmBoot, session: SEVEN, position: 1 });
  runTo(world, 600);
  t.same(lan.sessionsOn("a"), []);
  t.end();
});

for (const level of [2, 3] as const) {
  await t.test(
    `Level ${level}: a VM whose host is heard by no switch moves, although that hears them`,
    (t) => {
      // 1. Of all lan links of `a` only the direction towards it is left. 2. No switch hears `a`, and new clients are refused. 3. `a` had each question, and took it for a sign that its clients reach it: the
      // VM stayed there as long as the links were so, beside a peer that the switches hear.
      const { world } = served();
      ask(world, "a", { op: "level", level });
      runTo(world, 2_000);
      world.unheard.add("a");
      runTo(world, 5_000);
      t.match(stand(world, "b"), { running: true, intake: true });
      t.match(stand(world, "a"), { running: false });
      t.end();
    },
  );
}
