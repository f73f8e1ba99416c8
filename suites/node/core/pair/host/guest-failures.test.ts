/**
 * A failing machine, or a quorum service that loses state, costs neither an acknowledged write nor
 * the service for good.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host that loses its peer claims the
 *   VM from the quorum service, which grants it to one host. An `elected` host may continue
 *   unasked, because its peer has `ceded` (agreed not to). `sole` is standalone.
 * - The pair arms by registering with a quorum service.
 * - A machine is one host's instance of the VM. Level 2 mirrors the disk, and Level 3 also runs
 *   both instances in lockstep. A trap is a crash of the guest.
 * - The page is a host's persisted metadata. A generation is like a data generation UUID in DRBD.
 * - `alink0` and `alink1` are the replication links. A hello starts or answers a handshake.
 * - Duplex means redundant.
 */
import t from "tap";
import { createQuorumService } from "../../../../../node/core/quorum/service.ts";
import {
  alertCodesOf,
  assertDuplex,
  crash,
  cutLinks,
  pairInLockstep,
  pairWithWrites,
  sendCommand,
} from "../../support/schedules.ts";
import {
  closeLink,
  cutService,
  healService,
  inputEvery,
  openLink,
  statusOf,
} from "../../support/world.ts";
import { at, createWorld, runTo, type World } from "../../support/world-state.ts";

await t.test("a restored quorum store does not repeat a grant that both hosts know of", (t) => {
  // 1. The quorum service's store is backed up.
  // 2. The hosts are partitioned. `a` is granted, and the refusal to `b` names that grant.
  // 3. The backup is restored.
  // 4. `b` claims.
  // Regression: `b` was granted the same generation, and both hosts served. Each had recorded only
  // the counter of its registration, which the backup also had.
  const world = pairWithWrites();
  at(world, 1_000, () => cutLinks(world));
  runTo(world, 2_000);
  t.match(statusOf(world, "a"), { right: "sole", acceptsInput: true });
  const { gen, arbiter } = world.hosts.b.disk.page ?? {};
  if (gen === undefined || arbiter === undefined || arbiter === null) throw new Error("not armed");
  const { instance } = arbiter;
  const snapshot = { cluster: "c", vm: "vm1", gen, holder: null, from: null, counter: 1, instance };
  cutService(world);
  world.services.q1 = createQuorumService({
    ...{ cluster: "c", service: "q1", instance, records: [snapshot], confirmAfterRestart: false },
  });
  at(world, 2_100, () => healService(world));
  runTo(world, 5_000);
  t.match(statusOf(world, "a"), { right: "sole", acceptsInput: true }, "a serves");
  t.match(statusOf(world, "b"), { right: "open", running: false }, "and b does not");
  t.equal(alertCodesOf(world, 2_000).includes("quorum-behind"), true, "an alert was raised");
  t.end();
});

/** Makes the running VM trap in its next log entry. */
function trapOnce(world: World): void {
  let isDue = true;
  world.trapsIn = () => {
    const isNow = isDue;
    isDue = false;
    return isNow;
  };
}

await t.test("a guest that traps where no peer can take over boots again", (t) => {
  // Regression: the host withdrew until a restart, so that its peer could take over. But the host
  // was standalone, or elected with a peer that had ceded.
  for (const alone of ["the peer is dead", "no service is seen"] as const) {
    const world = pairWithWrites();
    inputEvery(world, 1_000, 9_000, 50);
    at(world, 2_000, () => (alone === "the peer is dead" ? crash(world, "b") : cutService(world)));
    at(world, 5_000, () => trapOnce(world));
    runTo(world, 5_100);
    t.match(statusOf(world, "a"), { running: false }, alone);
    runTo(world, 9_000);
    // If the peer is up, it gets the turn to boot.
    const next = alone === "the peer is dead" ? "a" : "b";
    t.match(statusOf(world, next), { running: true, acceptsInput: true }, alone);
  }
  t.end();
});

await t.test("a host whose guest trapped becomes the standby of its peer", (t) => {
  const world = pairWithWrites();
  inputEvery(world, 1_000, 3_000, 50);
  at(world, 2_000, () => trapOnce(world));
  runTo(world, 9_000);
  assertDuplex(t, world, "b");
  t.end();
});

await t.test("a guest that traps at every boot is retried with back-off, then left down", (t) => {
  const world = pairWithWrites();
  at(world, 2_000, () => crash(world, "b"));
  at(world, 3_000, () => {
    world.trapsIn = () => true;
  });
  inputEvery(world, 3_000, 3_001, 5);
  runTo(world, 63_000);
  const traps = (): number =>
    alertCodesOf(world, 3_000).filter((code) => code === "guest-trapped").length;
  t.equal(traps(), 5);
  runTo(world, 300_000);
  t.equal(traps(), 7);
  t.match(alertCodesOf(world, 3_000), { length: 8, 7: "vm-left-down" });
  t.end();
});

await t.test("a VM that hangs only on the elected host continues on the other", (t) => {
  const world = pairInLockstep();
  inputEvery(world, 1_000, 12_000, 50);
  at(world, 2_000, () => cutService(world));
  at(world, 5_000, () => {
    world.runTime = (host) => (host === "a" ? 1e9 : 0.1);
  });
  at(world, 7_000, () => {
    world.runTime = () => 0.1;
  });
  runTo(world, 12_000);
  t.same(alertCodesOf(world, 5_000), ["machine-hangs"]);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true });
  t.match(world.hosts.b.core.peek().vmBoot, { n: 1 }, "from memory");
  t.end();
});

await t.test("a standby's machine that hung before the active host died is replaced", (t) => {
  // The active host drops a hung standby after half a second, but here it dies first.
  // Regression: the standby took over with the hung machine, and reported that it was serving.
  const world = pairInLockstep();
  inputEvery(world, 1_000, 13_000, 50);
  at(world, 5_000, () => {
    world.runTime = (host) => (host === "b" ? 1e9 : 0.1);
  });
  at(world, 5_060, () => {
    world.runTime = () => 0.1;
  });
  at(world, 5_200, () => crash(world, "a"));
  runTo(world, 11_000);
  const { completed } = statusOf(world, "b");
  runTo(world, 12_000);
  t.ok(statusOf(world, "b").completed > completed, "it answers");
  t.same(alertCodesOf(world, 5_000), ["machine-hangs"]);
  t.end();
});

await t.test("a new session during a boot does not start the VM on a second host", (t) => {
  // 1. There is no quorum service, and `a` is elected.
  // 2. The VM moves to `b`, which needs 3 s to boot it.
  // 3. All links are slow for a while, and the session's link is redialled. CompletedHandshake
  //    arrive but their replies are late, so no host is suspected, and the lease that `a` gave `b`
  //    expires.
  // 4. The session opens. Regression: `a` took the turn to boot again, so both ran the VM, and
  //    every session ended at its first write.
  const slow = { release: "received", mismatch: "keep-active", bootDelay: 3_000 } as const;
  const world = pairWithWrites(createWorld(undefined, slow));
  inputEvery(world, 3_000, 30_000, 50);
  at(world, 5_000, () => cutService(world));
  at(world, 8_000, () => sendCommand(world, "a", { op: "switch-over" }));
  at(world, 9_000, () => {
    world.delay = () => 60;
  });
  at(world, 9_500, () => closeLink(world, "alink0"));
  at(world, 9_520, () => openLink(world, "alink0"));
  at(world, 10_000, () => {
    world.delay = () => 0.3;
  });
  at(world, 16_000, () => healService(world));
  runTo(world, 22_000);
  assertDuplex(t, world, "b");
  t.end();
});
