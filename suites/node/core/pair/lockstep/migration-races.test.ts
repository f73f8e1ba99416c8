/**
 * Migrating a VM over slow links, or while the hosts change who may continue alone, resets no
 * client and excludes no healthy peer.
 *
 * The tests script two hosts, `a` and `b`, with a real network switch, on a virtual clock in
 * milliseconds (support/switch-and-clients.ts). `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host that loses its peer claims the
 *   VM from the quorum service, which grants it to one host. An `elected` host may continue
 *   unasked, because its peer has `ceded` (agreed not to). `sole` is standalone.
 * - The pair arms by registering with a quorum service, and disarms by electing one host.
 * - Level 2 mirrors the disk, and Level 3 also runs the VM on both hosts in lockstep.
 * - The page is a host's persisted metadata. A generation is like a data generation UUID in DRBD.
 * - Duplex means redundant.
 */
import t from "tap";
import { timingFor } from "../../../../../node/core/timing.ts";
import {
  assertDuplex,
  crash,
  cutLinks,
  pairInLockstep,
  pairWithWrites,
  sendCommand,
} from "../../support/schedules.ts";
import { CLIENT_7, servingPair } from "../../support/switch-and-clients.ts";
import { inputEvery, openLinks, statusOf } from "../../support/world.ts";
import { after, createWorld, HOSTS, runTo, type World } from "../../support/world-state.ts";

/** One-way delay. At twice this, the pair considers its peer too far away. */
const SLOW = 85;

for (const end of ["the links end", "its new host dies"] as const) {
  await t.test(`a VM is moved while its peer cedes, and ${end}`, (t) => {
    // 1. The links become slow, and a second later `a` asks `b` to cede.
    // 2. `a` is told to migrate the VM, and hands it over.
    // 3. `b` runs it in a generation that `a` does not know.
    // 4. `a` takes over from memory.
    // Regression: the switch refused it, or took it for the other side of a split brain.
    const { world, lan } = servingPair(HOSTS);
    lan.tickEvery(10);
    sendCommand(world, "a", { op: "level", level: 3 });
    lan.switchEvent({ kind: "client-accepted", vm: "vm1", session: CLIENT_7 });
    runTo(world, 2_000);
    lan.clientSends(CLIENT_7, "SET k 1");
    runTo(world, 2_100);
    world.delay = () => SLOW;
    let isAsked = false;
    world.onSend = (frame) => {
      if (frame.body.kind !== "cede" || isAsked) return frame;
      isAsked = true;
      after(world, 20, () => sendCommand(world, "a", { op: "migrate" }));
      after(world, 140, () => {
        if (end === "the links end") return cutLinks(world);
        crash(world, "b");
        lan.breakLink("b");
        lan.switchEvent({ kind: "host-down", conn: 912 });
      });
      return frame;
    };
    runTo(world, 6_000);
    t.ok(isAsked);
    lan.clientSends(CLIENT_7, "GET k");
    runTo(world, 12_000);
    t.match(statusOf(world, "a"), { running: true, acceptsInput: true, right: "sole" });
    t.equal(lan.received.get(CLIENT_7), "+OK+OK", "the client is served");
    world.delay = () => 0.3;
    if (end === "the links end") openLinks(world);
    runTo(world, 20_000);
    t.same(lan.reset, []);
    t.end();
  });
}

await t.test("a VM that migrated while suspended comes back to a healthy pair", (t) => {
  // 1. The links are slow, and `a` has no lease when the VM migrates.
  // 2. The links recover.
  // 3. The VM migrates back.
  // Regression: `a` believed that it had been suspended all along, blamed its peer, and went
  // standalone.
  const world = pairInLockstep();
  runTo(world, 2_000);
  world.delay = () => SLOW;
  runTo(world, 2_400);
  while (statusOf(world, "a").acceptsInput) runTo(world, world.now + 1);
  sendCommand(world, "a", { op: "migrate" });
  runTo(world, 2_500);
  world.delay = () => 0.3;
  runTo(world, 7_000);
  assertDuplex(t, world, "b");
  world.coveragePoints.clear();
  sendCommand(world, "b", { op: "migrate" });
  inputEvery(world, 7_001, 7_500, 20);
  runTo(world, 7_100);
  assertDuplex(t, world, "a");
  t.same(
    [world.coveragePoints.has("peer-useless"), world.coveragePoints.has("disarm-too-far")],
    [false, false],
  );
  t.end();
});

/**
 * `b` runs the VM, and hands it over just as all links fail. Both hosts claim from a quorum service
 * that is slow for 600 ms, and the links return after 270. `b`'s disk takes `commitTime`.
 */
function claimed(world: World, commitTime: number): void {
  world.commitTime = (host) => (host === "a" ? 0.3 : commitTime);
  world.serviceDelay = 200;
  sendCommand(world, "b", { op: "switch-over" });
  cutLinks(world);
  after(world, 270, () => openLinks(world));
  after(world, 600, () => {
    world.serviceDelay = 0.2;
  });
}

function preferringB(): World {
  const policies = { release: "received", mismatch: "keep-active", preferred: "b" } as const;
  return pairWithWrites(createWorld(timingFor({ peer: 0, quorum: 0 }), policies));
}

await t.test("both hosts ask to leave a generation that the service may have granted", (t) => {
  // 1. The links return. Both claims are cancelled, and the pair must rearm.
  // 2. No host runs the VM, so `a` asks `b` to cede. `b` boots it meanwhile, refuses, and asks `a`
  //    in turn.
  // Regression: `a` kept waiting for its own reply, so neither ceded. The service then granted
  // `a`'s old claim, `a` died, and `b` was refused for ever.
  for (const slower of [0.3, 3]) {
    const world = preferringB();
    runTo(world, 2_000);
    world.delay = () => 0.1;
    claimed(world, slower);
    runTo(world, 3_300);
    t.ok(
      world.coveragePoints.has("cede-ignored"),
      `the requests cross: ${[...world.coveragePoints].join(", ")}`,
    );
    crash(world, "a");
    runTo(world, 6_000);
    t.match(statusOf(world, "b"), { running: true, acceptsInput: true, right: "sole" });
  }
  t.end();
});

await t.test("a host that refused to cede hands the VM over before it can ask in turn", (t) => {
  // As above, but the VM that `b` resumed moves to `a` while `b`'s slow disk is writing a page.
  // Regression: `b` no longer had a reason to ask, and `a` never got a reply.
  for (const slow of [5, 80]) {
    const world = preferringB();
    runTo(world, 1_000);
    sendCommand(world, "b", { op: "level", level: 3 });
    runTo(world, 2_200);
    claimed(world, slow);
    after(world, 272, () => sendCommand(world, "b", { op: "migrate" }));
    runTo(world, 4_100);
    crash(world, "a");
    runTo(world, 8_000);
    t.match(statusOf(world, "b"), { running: true, acceptsInput: true, right: "sole" });
  }
  t.end();
});
