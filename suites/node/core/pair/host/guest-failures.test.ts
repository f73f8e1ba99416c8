/**
 * Goal: a machine that fails, and a quorum service that forgets, cost neither an acknowledged write nor the service for good.
 * Method: schedules found by an attack on the finished core, told step by step to two host cores in the small world of world.ts, which then are looked at from
 * outside. Times are milliseconds of virtual time.
 */
import t from "tap";
import { createQuorumService } from "../../../../../node/core/quorum/service.ts";
import { ask, codesOf, cut, die, isDuplex, locked, written } from "../../support/courses.ts";
import { close, cutService, healService, inputEvery, open, stand } from "../../support/world.ts";
import { at, createWorld, runTo, type World } from "../../support/world-state.ts";

await t.test("a grant that both hosts know of is not given again by a store set back", (t) => {
  // 1. An image of the service's store is kept. 2. The hosts are cut off from each other, `a` is granted, and `b` refused, which names the grant. 3. The image is put back.
  // 4. `b` claims, and was granted the same generation: two hosts served. Each remembered the counter of its registration alone, and the image had that one.
  const world = written();
  at(world, 1_000, () => cut(world));
  runTo(world, 2_000);
  t.match(stand(world, "a"), { right: "sole", intake: true });
  const { gen, arbiter } = world.hosts.b.disk.page ?? {};
  if (gen === undefined || arbiter === undefined || arbiter === null) throw new Error("not armed");
  const { instance } = arbiter;
  const image = { cluster: "c", vm: "vm1", gen, holder: null, from: null, counter: 1, instance };
  cutService(world);
  world.services.q1 = createQuorumService({
    ...{ cluster: "c", service: "q1", instance, records: [image], confirmAfterRestart: false },
  });
  at(world, 2_100, () => healService(world));
  runTo(world, 5_000);
  t.match(stand(world, "a"), { right: "sole", intake: true }, "a serves");
  t.match(stand(world, "b"), { right: "open", running: false }, "and b does not");
  t.equal(codesOf(world, 2_000).includes("quorum-behind"), true, "somebody was told");
  t.end();
});

/** Of the VM that runs, in the next entry. */
function trapOnce(world: World): void {
  let isDue = true;
  world.trapsIn = () => {
    const isNow = isDue;
    isDue = false;
    return isNow;
  };
}

await t.test("a guest that traps where no peer can take over boots again", (t) => {
  // The host fell silent, so that its peer takes over, for as long as its process lived. But it was alone; or elected, and its peer had ceded.
  for (const alone of ["the peer is dead", "no service is seen"] as const) {
    const world = written();
    inputEvery(world, 1_000, 9_000, 50);
    at(world, 2_000, () => (alone === "the peer is dead" ? die(world, "b") : cutService(world)));
    at(world, 5_000, () => trapOnce(world));
    runTo(world, 5_100);
    t.match(stand(world, "a"), { running: false }, alone);
    runTo(world, 9_000);
    // Where the peer is there it has its turn.
    const next = alone === "the peer is dead" ? "a" : "b";
    t.match(stand(world, next), { running: true, intake: true }, alone);
  }
  t.end();
});

await t.test("a host whose guest trapped backs its peer, who took over", (t) => {
  const world = written();
  inputEvery(world, 1_000, 3_000, 50);
  at(world, 2_000, () => trapOnce(world));
  runTo(world, 9_000);
  isDuplex(t, world, "b");
  t.end();
});

await t.test(
  "a guest that traps at each boot is tried less and less often, and then left down",
  (t) => {
    const world = written();
    at(world, 2_000, () => die(world, "b"));
    at(world, 3_000, () => {
      world.trapsIn = () => true;
    });
    inputEvery(world, 3_000, 3_001, 5);
    runTo(world, 63_000);
    const traps = (): number =>
      codesOf(world, 3_000).filter((code) => code === "guest-trapped").length;
    t.equal(traps(), 5);
    runTo(world, 300_000);
    t.equal(traps(), 7);
    t.match(codesOf(world, 3_000), { length: 8, 7: "vm-left-down" });
    t.end();
  },
);

await t.test("a VM whose machine hangs on the elected host alone goes on at the other one", (t) => {
  const world = locked();
  inputEvery(world, 1_000, 12_000, 50);
  at(world, 2_000, () => cutService(world));
  at(world, 5_000, () => {
    world.runTime = (host) => (host === "a" ? 1e9 : 0.1);
  });
  at(world, 7_000, () => {
    world.runTime = () => 0.1;
  });
  runTo(world, 12_000);
  t.same(codesOf(world, 5_000), ["machine-hangs"]);
  t.match(stand(world, "b"), { running: true, intake: true });
  t.match(world.hosts.b.core.peek().vmBoot, { n: 1 }, "from memory");
  t.end();
});

await t.test("a machine that hung before its runner died is replaced", (t) => {
  // A runner leaves a standby whose machine hangs, after half a second. It dies before: the standby went on from a memory that does nothing, and called that serving.
  const world = locked();
  inputEvery(world, 1_000, 13_000, 50);
  at(world, 5_000, () => {
    world.runTime = (host) => (host === "b" ? 1e9 : 0.1);
  });
  at(world, 5_060, () => {
    world.runTime = () => 0.1;
  });
  at(world, 5_200, () => die(world, "a"));
  runTo(world, 11_000);
  const { completed } = stand(world, "b");
  runTo(world, 12_000);
  t.ok(stand(world, "b").completed > completed, "it answers");
  t.same(codesOf(world, 5_000), ["machine-hangs"]);
  t.end();
});

await t.test("a session opened anew amid a boot gives the VM to no second host", (t) => {
  // 1. No service: `a` is elected. 2. The VM is moved to `b`, which takes 3 s to boot it. 3. All links are slow for a while, and the one that carries the session is dialled
  // anew: hellos come, and no answer in time, so nobody is suspected, and the promise of `a` runs out. 4. The session opens, it is the turn of `a` again, and both ran: each
  // session ended at the first write, for ever.
  const slow = { release: "received", mismatch: "keep-active", bootDelay: 3_000 } as const;
  const world = written(createWorld(undefined, slow));
  inputEvery(world, 3_000, 30_000, 50);
  at(world, 5_000, () => cutService(world));
  at(world, 8_000, () => ask(world, "a", { op: "switch-over" }));
  at(world, 9_000, () => {
    world.delay = () => 60;
  });
  at(world, 9_500, () => close(world, "alink0"));
  at(world, 9_520, () => open(world, "alink0"));
  at(world, 10_000, () => {
    world.delay = () => 0.3;
  });
  at(world, 16_000, () => healService(world));
  runTo(world, 22_000);
  isDuplex(t, world, "b");
  t.end();
});
