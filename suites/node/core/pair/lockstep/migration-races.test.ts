/**
 * Goal: a VM that is moved while links are slow, or a right moves, costs no client its session and no host its healthy peer.
 * Method: as lockstep/progress.test.ts, clients behind a real switch (lan-bed.ts) where they matter. Times are milliseconds of virtual time.
 */
import t from "tap";
import { timingFor } from "../../../../../node/core/timing.ts";
import { ask, cut, die, isDuplex, locked, written } from "../../support/courses.ts";
import { SEVEN, served } from "../../support/lan-bed.ts";
import { inputEvery, openAll, stand } from "../../support/world.ts";
import { after, createWorld, HOSTS, runTo, type World } from "../../support/world-state.ts";

/** One way; the pair takes its peer for too far at twice that. */
const SLOW = 85;

for (const end of ["the links end", "its new host dies"] as const) {
  await t.test(`a VM is moved while its peer cedes, and ${end}`, (t) => {
    // 1. The links become slow; a second later `a` asks `b` to cede. 2. `a` was told to move the VM, and passed it on. 3. `b` ran it under a generation of which `a` had not heard. 4. `a` went on
    // from memory, and the switch refused it, or took it for the other side of a split brain.
    const { world, lan } = served(HOSTS);
    lan.tickEvery(10);
    ask(world, "a", { op: "level", level: 3 });
    lan.happen({ kind: "client-accepted", vm: "vm1", session: SEVEN });
    runTo(world, 2_000);
    lan.say(SEVEN, "SET k 1");
    runTo(world, 2_100);
    world.delay = () => SLOW;
    let isAsked = false;
    world.onSend = (frame) => {
      if (frame.body.kind !== "cede" || isAsked) return frame;
      isAsked = true;
      after(world, 20, () => ask(world, "a", { op: "migrate" }));
      after(world, 140, () => {
        if (end === "the links end") return cut(world);
        die(world, "b");
        lan.breakLink("b");
        lan.happen({ kind: "host-down", conn: 912 });
      });
      return frame;
    };
    runTo(world, 6_000);
    t.ok(isAsked);
    lan.say(SEVEN, "GET k");
    runTo(world, 12_000);
    t.match(stand(world, "a"), { running: true, intake: true, right: "sole" });
    t.equal(lan.got.get(SEVEN), "+OK+OK", "the client is served");
    world.delay = () => 0.3;
    if (end === "the links end") openAll(world);
    runTo(world, 20_000);
    t.same(lan.reset, []);
    t.end();
  });
}

await t.test("a VM that was moved while it stood still comes back to a healthy pair", (t) => {
  // 1. The links are slow, and `a` has no lease at the moment when the VM is moved. 2. They are quick again. 3. The VM comes back: `a` took itself for a host that had stood still beside a
  // useless peer ever since, and went on alone.
  const world = locked();
  runTo(world, 2_000);
  world.delay = () => SLOW;
  runTo(world, 2_400);
  while (stand(world, "a").intake) runTo(world, world.now + 1);
  ask(world, "a", { op: "migrate" });
  runTo(world, 2_500);
  world.delay = () => 0.3;
  runTo(world, 7_000);
  isDuplex(t, world, "b");
  world.marks.clear();
  ask(world, "b", { op: "migrate" });
  inputEvery(world, 7_001, 7_500, 20);
  runTo(world, 7_100);
  isDuplex(t, world, "a");
  t.same([world.marks.has("peer-useless"), world.marks.has("disarm-too-far")], [false, false]);
  t.end();
});

/** `b` runs the VM, and hands it over as all links end; both hosts claim, at a service that is slow for 600; the links are back after 270. The disk of `b` takes `commitTime`. */
function claimed(world: World, commitTime: number): void {
  world.commitTime = (host) => (host === "a" ? 0.3 : commitTime);
  world.serviceDelay = 200;
  ask(world, "b", { op: "switch-over" });
  cut(world);
  after(world, 270, () => openAll(world));
  after(world, 600, () => {
    world.serviceDelay = 0.2;
  });
}

function preferringB(): World {
  const policies = { release: "received", mismatch: "keep-active", preferred: "b" } as const;
  return written(createWorld(timingFor({ peer: 0, quorum: 0 }), policies));
}

await t.test("both hosts ask to part from what a service may have granted", (t) => {
  // 1. The links are back: both claims count no more, and the pair is to be armed anew. 2. Nobody runs the VM, so `a` asks; `b` boots it meanwhile, refuses, and asks too, in vain: whoever had asked
  // first waited for its answer. 3. The service grants the old claim of `a`, which dies: `b` was refused for ever.
  for (const slower of [0.3, 3]) {
    const world = preferringB();
    runTo(world, 2_000);
    world.delay = () => 0.1;
    claimed(world, slower);
    runTo(world, 3_300);
    t.ok(world.marks.has("cede-ignored"), `the requests cross: ${[...world.marks].join(", ")}`);
    die(world, "a");
    runTo(world, 6_000);
    t.match(stand(world, "b"), { running: true, intake: true, right: "sole" });
  }
  t.end();
});

await t.test("a host that refuses to cede gives the VM away before it can ask itself", (t) => {
  // As above, but the VM that `b` has taken back is moved to `a` while a page of `b` is on its way to a slow disk: `b` no longer had a reason to ask, nor `a` an answer.
  for (const slow of [5, 80]) {
    const world = preferringB();
    runTo(world, 1_000);
    ask(world, "b", { op: "level", level: 3 });
    runTo(world, 2_200);
    claimed(world, slow);
    after(world, 272, () => ask(world, "b", { op: "migrate" }));
    runTo(world, 4_100);
    die(world, "a");
    runTo(world, 8_000);
    t.match(stand(world, "b"), { running: true, intake: true, right: "sole" });
  }
  t.end();
});
