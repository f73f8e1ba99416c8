/**
 * Goal: with a quorum service that forgot, is new, or remembers what was long ago, and with none at all, nobody serves an old copy, and no VM stands still.
 * Method: host cores in the small world of world.ts; where the service starts again, a store keeps what it persisted. Times are milliseconds of virtual time.
 */

import t, { type Test } from "tap";
import type { QuorumRecord } from "../../../../node/core/quorum/messages.ts";
import { createQuorumService } from "../../../../node/core/quorum/service.ts";
import {
  ask,
  codesOf,
  cut,
  die,
  FORCE,
  isDuplex,
  keep,
  NO_SERVICE,
  written,
} from "../support/courses.ts";
import { boot, cutService, healService, inputEvery, openAll, stand } from "../support/world.ts";
import { tell, tellService } from "../support/world-effects.ts";
import { at, createWorld, type Host, runTo, type World } from "../support/world-state.ts";

/** One host alone dials the service anew. */
function connect(world: World, name: Host): void {
  world.drawn += 1;
  const conn = world.drawn;
  const host = world.hosts[name];
  host.serviceConns.q1 = conn;
  tellService(world, "q1", { kind: "connected", conn, host: name, vm: "vm1" });
  tell(world, host, { kind: "service-up", service: "q1", conn });
}

/** `b` is granted, and dies before its page is durable; `a` is back without a service, is forced, and told to stay. */
function forcedBesideLostGrant(t: Test): World {
  const world = written();
  let isGranted = false;
  world.afterEach = () => {
    if (isGranted) return;
    isGranted = world.notes.some(
      ({ host, note }) => host === "b" && note.what === "claim" && note.state === "granted",
    );
    if (isGranted) die(world, "b");
  };
  at(world, 10_000, () => die(world, "a"));
  at(world, 11_000, () => boot(world, "a"));
  at(world, 12_000, () => cutService(world));
  at(world, 12_100, () => ask(world, "a", FORCE));
  runTo(world, 13_000);
  t.ok(isGranted, "b was granted");
  t.equal(world.hosts.b.disk.page?.right, "open", "and could not write it down");
  t.match(stand(world, "a"), { right: "sole", running: true, intake: true }, "a is forced");
  keep(world, "a", "a");
  return world;
}

await t.test("a service that forgot a grant, and starts again, does not give it anew", (t) => {
  // 1. `b` dies, `a` is granted and serves. 2. The service's store is set back to an image from before; `a` says so, and nothing is granted. 3. `b` is back behind a cut link, and
  // is turned away. 4. The service's process starts again: what it had been told was in memory alone. `b` is connected 10 ms before `a`, is granted, and serves its old copy beside `a`.
  const world = written();
  runTo(world, 1_000);
  const { gen, arbiter } = world.hosts.b.disk.page ?? {};
  if (gen === undefined || arbiter === undefined || arbiter === null) throw new Error("not armed");
  const { instance, counter } = arbiter;
  let records: readonly QuorumRecord[] = [
    { cluster: "c", vm: "vm1", gen, holder: null, from: null, counter, instance },
  ];
  const startService = (): void => {
    const identity = { cluster: "c", service: "q1", instance, confirmAfterRestart: false };
    const service = createQuorumService({ ...identity, records });
    world.services.q1 = {
      step(event) {
        const effects = service.step(event);
        for (const effect of effects) if (effect.kind === "persist") records = effect.records;
        return effects;
      },
    };
  };
  at(world, 1_000, () => die(world, "b"));
  runTo(world, 2_000);
  t.match(stand(world, "a"), { right: "sole", intake: true });
  cutService(world);
  startService();
  at(world, 2_100, () => healService(world));
  inputEvery(world, 2_500, 3_500, 50);
  at(world, 3_000, () => boot(world, "b"));
  runTo(world, 4_000);
  t.equal(codesOf(world, 2_000).includes("quorum-behind"), true, "somebody was told");
  t.match(stand(world, "b"), { right: "open", running: false }, "nothing is granted");
  cutService(world);
  at(world, 4_150, () => {
    startService();
    connect(world, "b");
  });
  at(world, 4_160, () => connect(world, "a"));
  runTo(world, 6_000);
  t.match(stand(world, "a"), { right: "sole", running: true, intake: true }, "a serves");
  t.match(stand(world, "b"), { right: "open", running: false, intake: false }, "and b does not");
  t.end();
});

await t.test("a quorum service is set up anew while one host is alone", (t) => {
  // 1. `b` dies, `a` is granted. 2. The service's machine is replaced: a new store, another instance. 3. `a` takes its record for one that forgot, and overrides it. The answer is of the
  // other instance too: an alert and an override for each answer, as fast as the link, until `b` is back.
  const world = written();
  at(world, 1_000, () => die(world, "b"));
  runTo(world, 2_000);
  t.match(stand(world, "a"), { right: "sole", intake: true });
  cutService(world);
  const store = { cluster: "c", service: "q1", records: [], instance: "f".repeat(32) };
  world.services.q1 = createQuorumService({ ...store, confirmAfterRestart: false });
  at(world, 2_100, () => healService(world));
  runTo(world, 4_000);
  const told = codesOf(world, 2_000).filter((code) => code === "quorum-behind").length;
  t.ok(told >= 1 && told <= 2, `told ${told} times`);
  t.end();
});

await t.test("a forced host that is told to stay still tells the service so", (t) => {
  // 1. `a` dies; `b` is granted, and dies before its page is durable: its disk says `open`. 2. `a` is back, and refused. The service is lost, `a` is forced. 3. The operator says that `a` stays: by the
  // record that `a` remembers `b` is alone, so the word is taken, and replaces the hold `force`. 4. The service is back, and is not told of the force. 5. `b` is back behind a cut link, asks for
  // its grant again, has it, and serves its old copy beside `a`.
  const world = forcedBesideLostGrant(t);
  at(world, 14_000, () => healService(world));
  at(world, 14_500, () => boot(world, "b"));
  runTo(world, 18_000);
  t.match(stand(world, "a"), { right: "sole", running: true, intake: true }, "a serves");
  t.match(stand(world, "b"), { running: false, intake: false }, "and b does not");
  t.end();
});

await t.test("what another service granted long ago says nothing of the peer today", (t) => {
  // 1. q1 is away, q2 arbitrates and grants `b`. 2. `a` is back, the pair is armed with q1: q2's record names `b` for ever. 3. `b` dies, `a` is granted by q1. 4. An operator says that `a` stays, and
  // is not refused. 5. `b` is forced, serves, and meets `a`: its copy is given up, unasked.
  const world = written();
  at(world, 1_000, () => cutService(world, "q1"));
  at(world, 1_000, () => healService(world, "q2"));
  at(world, 5_000, () => die(world, "a"));
  at(world, 5_500, () => healService(world, "q1"));
  at(world, 6_000, () => boot(world, "a"));
  at(world, 6_005, () => openAll(world));
  runTo(world, 9_400);
  isDuplex(t, world, "b");
  t.equal(world.hosts.a.core.peek().page.arbiter?.service, "q1", "armed with q1");
  at(world, 9_500, () => die(world, "b"));
  runTo(world, 10_500);
  t.match(stand(world, "a"), { right: "sole", intake: true });
  keep(world, "a", "a");
  at(world, 11_000, () => boot(world, "b"));
  at(world, 12_000, () => ask(world, "b", FORCE));
  inputEvery(world, 12_500, 13_500, 50);
  at(world, 14_000, () => openAll(world));
  runTo(world, 18_000);
  t.match(
    stand(world, "b"),
    { durableRight: "sole", running: true, derived: "split-brain" },
    "nobody has decided since b was forced",
  );
  t.end();
});

await t.test("the peer dies while the pair is armed for a higher number alone", (t) => {
  // 1. No service, policy `preferred`: `a` is elected and runs. 2. A switch ignores it, so the pair arms, to disarm again: but only when the arbiter that it does not have was unseen for 700 ms.
  // 3. `b` dies meanwhile. `a` is `open`, nobody can grant it anything, and its VM stands still until `b` is back.
  const world = written(createWorld(undefined, NO_SERVICE));
  runTo(world, 5_000);
  t.match(stand(world, "a"), { right: "elected", running: true, intake: true });
  const { a } = world.hosts;
  const { vmBoot } = a.core.peek();
  if (vmBoot === null) throw new Error("no VM");
  const gen = a.disk.page?.gen;
  if (gen == null) throw new Error("no generation");
  const frame = { kind: "ignored", vm: "vm1", vmBoot, gen, term: 1 } as const;
  tell(world, a, { kind: "switch-frame", switch: "s1", conn: a.switchConn, frame });
  at(world, 5_100, () => die(world, "b"));
  runTo(world, 10_000);
  t.match(stand(world, "a"), { running: true, intake: true }, "a serves");
  t.end();
});

await t.test("a switch that ignored an earlier word makes nobody arm anew", (t) => {
  // Two sites, and the link of `a` to the other one's switch is slower than the way over the trunk. 1. `b` returns, and the pair announces two generations, a moment apart. 2. The switch hears the newer one
  // first, and ignores the older one. 3. The pair armed anew, for a higher number: again two generations, for ever.
  const world = written();
  runTo(world, 5_000);
  const { a } = world.hosts;
  const { vmBoot } = a.core.peek();
  const gen = a.disk.page?.gen;
  if (vmBoot === null || gen == null) throw new Error("no VM");
  const of = { kind: "ignored", vm: "vm1", vmBoot, term: 1 } as const;
  const by = { kind: "switch-frame", switch: "s1", conn: a.switchConn } as const;
  tell(world, a, { ...by, frame: { ...of, gen: { ...gen, id: "0".repeat(32), n: gen.n - 1 } } });
  runTo(world, 6_000);
  t.equal(a.disk.page?.gen?.n, gen.n, "of an older generation");
  tell(world, a, { ...by, frame: { ...of, gen } });
  runTo(world, 7_000);
  t.ok((a.disk.page?.gen?.n ?? 0) > gen.n, "of the one that it announces");
  t.end();
});

await t.test("a word that was void does not take the force with it", (t) => {
  // 1. `b` is granted, and dies before its page is durable. 2. The service is lost, `a` is forced, and told to stay: `keep` replaces `force`. 3. `b` is back, and `a` has its answer: `b` is not alone,
  // so the word is forgotten, and with it that `a` was forced. 4. The links are lost before `b` hears that the session is open: it has not ceded. 5. The service is back, and `a` tells it nothing.
  // 6. `b` asks for its grant again, has it, and serves its old copy beside `a`.
  const world = forcedBesideLostGrant(t);
  let isCut = false;
  world.onSend = (frame, from) => {
    if (isCut) return null;
    if (frame.body.kind !== "opened" || from !== "a") return frame;
    isCut = true;
    at(world, world.now, () => cut(world));
    return null;
  };
  at(world, 13_500, () => boot(world, "b"));
  at(world, 13_505, () => openAll(world));
  runTo(world, 14_400);
  t.ok(isCut, "a has met b");
  t.equal(world.hosts.b.disk.page?.right, "open", "and b does not know");
  at(world, 14_500, () => healService(world));
  runTo(world, 18_000);
  t.match(stand(world, "a"), { right: "sole", running: true, intake: true }, "a serves");
  t.match(stand(world, "b"), { running: false, intake: false }, "and b does not");
  t.end();
});
