/**
 * Regression tests for a drain that races with faults and other commands.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host that loses its peer claims the
 *   VM from the quorum service, which grants it to one host. An `elected` host may continue
 *   unasked, because its peer has `ceded` (agreed not to). `sole` is standalone.
 * - Level 2 mirrors the disk, and Level 3 also runs the VM on both hosts in lockstep.
 * - A barred host may not boot the VM. A drained host leaves the pair on request.
 *
 * Rule numbers refer to docs/internals/protocol.
 */
import t from "tap";
import { commandResultsOf, pairWithWrites, sendCommand } from "../../support/schedules.ts";
import {
  closeLink,
  cutService,
  inputEvery,
  openLinks,
  startHost,
  statusOf,
} from "../../support/world.ts";
import { at, createWorld, HOSTS, LINKS, runTo } from "../../support/world-state.ts";

await t.test("a host that is drained while its VM boots hands it over", (t) => {
  // 1. The VM is booting on `a`.
  // 2. An operator drains `a`.
  // Regression: it was too early to hand the VM over, and once the VM ran the host could not leave.
  // The drain never ended, and blocked any other.
  const world = createWorld();
  for (const host of HOSTS) startHost(world, host);
  at(world, 5, () => openLinks(world));
  at(world, 192, () => sendCommand(world, "a", { op: "drain" }));
  runTo(world, 400);
  t.match(statusOf(world, "b"), { right: "sole", running: true, acceptsInput: true });
  t.same(commandResultsOf(world, "a"), ["drain accepted", "drain done"]);
  t.end();
});

await t.test("a drained host withdraws only once its peer can continue without it", (t) => {
  // 1. The quorum service is down.
  // 2. `a` is drained, and `b` asks it to cede.
  // 3. `ceded` is lost with all links.
  // Regression: `a` had reported success and withdrew for ever, but `b` was not elected and could
  // not claim.
  const world = pairWithWrites();
  inputEvery(world, 1_000, 6_000, 50);
  at(world, 2_000, () => {
    cutService(world);
    sendCommand(world, "a", { op: "drain" });
  });
  let isLost = false;
  world.onSend = (frame) => {
    if (isLost || frame.body.kind !== "ceded") return frame;
    isLost = true;
    for (const link of LINKS) at(world, world.now, () => closeLink(world, link));
    return null;
  };
  at(world, 3_000, () => openLinks(world));
  runTo(world, 5_000);
  t.ok(isLost, "the frame is lost");
  t.match(statusOf(world, "a"), { right: "ceded", session: true, barred: null });
  t.match(statusOf(world, "b"), { right: "elected", running: true, acceptsInput: true });
  t.same(commandResultsOf(world, "a"), ["drain accepted", "drain refused"]);
  at(world, 5_000, () => sendCommand(world, "a", { op: "drain" }));
  runTo(world, 5_100);
  t.match(
    statusOf(world, "b"),
    { right: "sole", running: true, acceptsInput: true },
    "a second drain succeeds",
  );
  t.match(statusOf(world, "a"), { barred: "drained" });
  t.end();
});

await t.test("the elected host is drained while no quorum service is reachable", (t) => {
  // The peer has ceded, and must become `open` before it can be elected (rule T6). Regression: the
  // drain was refused, or moved the VM and never ended.
  const world = pairWithWrites();
  at(world, 2_000, () => cutService(world));
  at(world, 4_000, () => sendCommand(world, "a", { op: "drain" }));
  runTo(world, 6_000);
  t.same(commandResultsOf(world, "a"), ["drain accepted", "drain done"]);
  t.match(statusOf(world, "b"), { right: "sole", running: true, acceptsInput: true });
  t.end();
});

await t.test("a VM is not moved to a host that is being drained", (t) => {
  // 1. `b`, the standby in lockstep, is drained and sends `leave`. The disks take 20 ms.
  // 2. `a` is told to migrate the VM.
  // 3. `a` is elected, and continues standalone from memory.
  // Regression: `a` had handed the VM over. `b` withdrew but also ran the VM, and accepted input
  // until its lease expired.
  for (const op of ["migrate", "switch-over", "drain"] as const) {
    const world = pairWithWrites();
    at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
    inputEvery(world, 1_500, 3_000, 20);
    at(world, 2_000, () => {
      world.commitTime = () => 20;
      sendCommand(world, "b", { op: "drain" });
    });
    at(world, 2_005, () => sendCommand(world, "a", { op }));
    let isTwice = false;
    world.afterEach = () => {
      if (HOSTS.every((host) => statusOf(world, host).acceptsInput)) isTwice = true;
    };
    runTo(world, 3_000);
    t.notOk(isTwice, "only one of them accepts input");
    t.same(commandResultsOf(world, "a").slice(2), [`${op} accepted`, `${op} refused`]);
    t.match(statusOf(world, "a"), { right: "sole", running: true, acceptsInput: true });
    t.match(statusOf(world, "b"), { running: false, barred: "drained" });
  }
  t.end();
});

await t.test("a drained host keeps no VM that was handed to it as it left", (t) => {
  // 1. The quorum service is down, and `a` is elected.
  // 2. `b` is drained, and sends `leave`.
  // 3. Before that arrives, `a` hands the VM over.
  // 4. `a` receives it, and goes standalone.
  // Regression: `b` reported that it was drained, but kept a VM that nothing could stop.
  const world = pairWithWrites();
  at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
  at(world, 1_500, () => cutService(world));
  at(world, 5_000, () => sendCommand(world, "b", { op: "drain" }));
  at(world, 5_000.1, () => sendCommand(world, "a", { op: "migrate" }));
  inputEvery(world, 5_100, 6_000, 20);
  runTo(world, 6_000);
  t.same(commandResultsOf(world, "b"), ["drain accepted", "drain done"]);
  t.match(statusOf(world, "b"), { running: false, barred: "drained" });
  t.match(statusOf(world, "a"), { right: "sole", running: true, acceptsInput: true });
  t.end();
});
