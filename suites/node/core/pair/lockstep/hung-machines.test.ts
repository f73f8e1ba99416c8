/**
 * A machine that hangs, or diverges before it hangs, costs neither the service nor an acknowledged
 * write.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host needs a grant from the quorum
 *   service to continue.
 * - A machine is one host's instance of the VM. Level 2 mirrors the disk, and Level 3 also runs
 *   both instances in lockstep. An entry is one logged input. A trap is a crash of the guest.
 * - `derived` is the state that operators see. Duplex means redundant.
 */

import t from "tap";
import {
  alertCodesOf,
  crash,
  cutLinks,
  pairInLockstep,
  pairWithWrites,
  sendCommand,
  watchReplies,
} from "../../support/schedules.ts";
import {
  blocksOf,
  completedWritesOf,
  input,
  missingOn,
  openLinks,
  statusOf,
} from "../../support/world.ts";
import { deliver, READ } from "../../support/world-effects.ts";
import { allowViolations } from "../../support/world-invariants.ts";
import { after, at, type Host, runTo, type World } from "../../support/world-state.ts";

/**
 * Two entries form one batch on the active host. In the first, the standby's machine writes w to
 * block 500 instead of 400. In the second, it hangs.
 */
function writeElsewhereAndHang(world: World): void {
  // A machine that writes to another block breaks the assumption of determinism.
  allowViolations(world, "peer-current", "epoch-order");
  const w = (world.hosts.a.guest?.writes.length ?? 0) + 1;
  let machine: Host = "a";
  world.trapsIn = (host) => {
    machine = host;
    return false;
  };
  world.lbaOf = (number) => {
    if (number !== w) return number % 7;
    if (machine === "b") world.runTime = (host) => (host === "b" ? 1e9 : 0.1);
    return machine === "b" ? 500 : 400;
  };
  world.runTime = (host) => (host === "a" ? 2 : 0.1);
  input(world, READ);
  world.runTime = () => 0.1;
  input(world, 0, 70_000);
  openAnother(world);
  input(world);
}

await t.test("a machine that hangs in the first batch after its boot is replaced", (t) => {
  // 1. `a` dies, and `b` boots the VM.
  // 2. The machine's thread hangs in the first batch.
  // Regression: no other host had the VM, and that batch had no timeout.
  const world = pairWithWrites();
  at(world, 1_000, () => {
    crash(world, "a");
    world.runTime = () => 1e9;
  });
  at(world, 3_000, () => {
    world.runTime = () => 0.1;
  });
  runTo(world, 9_000);
  const answers = watchReplies(world);
  at(world, 9_000, () => input(world));
  runTo(world, 9_100);
  t.equal(answers.b, 1, "a client gets its reply");
  t.same(alertCodesOf(world, 1_000), ["machine-hangs"]);
  t.end();
});

await t.test("a misplaced write of a machine that then hangs is repaired", (t) => {
  // 1. The active host executes two entries in one batch, and sends them to the standby in two
  //    frames.
  // 2. In the first, the standby's machine writes w to the wrong block. The write's checksum
  //    matches, so w completes.
  // 3. The machine hangs in the second, and is dropped a second later.
  // Regression: the active host had a checksum only for the end of its batch. None was compared,
  // and `b`'s copy lacked w.
  const world = pairInLockstep();
  runTo(world, 1_500);
  writeElsewhereAndHang(world);
  at(world, 2_600, () => {
    world.runTime = () => 0.1;
  });
  runTo(world, 6_000);
  t.match(statusOf(world, "a"), { derived: "duplex", acceptsInput: true });
  const required = completedWritesOf(world, "a");
  t.ok(required.has(400), "w is complete");
  t.same(missingOn(world, "b", required), [], "and the peer has it");
  t.end();
});

await t.test("a misplaced write is repaired although `left-lockstep` was lost", (t) => {
  // 1. The standby's machine writes w to the wrong block. The write's checksum matches, so w is
  //    acknowledged.
  // 2. The machine hangs before any comparison, and is dropped.
  // 3. `left-lockstep` is lost in a link cut of 20 ms.
  // 4. The hosts reconnect. `b` has no machine, so `a` ends lockstep.
  // Regression: the copies were not compared, and w was lost when `a` died.
  const world = pairInLockstep();
  runTo(world, 1_500);
  world.delay = () => 5;
  let isLost = false;
  world.onSend = (frame, from) => {
    if (isLost || from !== "b" || frame.body.kind !== "left-lockstep") return frame;
    isLost = true;
    world.runTime = () => 0.1;
    at(world, world.now, () => cutLinks(world));
    after(world, 20, () => openLinks(world));
    return null;
  };
  writeElsewhereAndHang(world);
  runTo(world, 6_000);
  t.ok(isLost);
  t.match(statusOf(world, "a"), { derived: "duplex", acceptsInput: true });
  const required = completedWritesOf(world, "a");
  t.ok(required.has(400), "w is complete");
  t.same(missingOn(world, "b", required), [], "and the peer has it");
  crash(world, "a");
  runTo(world, 8_000);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true });
  t.ok(blocksOf(world, "b")[400], "b serves with it");
  t.end();
});

/** Opens a second client, whose input splits that of the first into two entries. */
function openAnother(world: World): void {
  const { core, switchConn: conn } = world.hosts.a;
  const { vmBoot } = core.peek();
  if (vmBoot === null) throw new Error("host a runs the VM");
  const open = { session: 17, position: 0, what: "open", bytes: new Uint8Array(0) } as const;
  const frame = { kind: "client", vm: "vm1", vmBoot, route: 1, ...open } as const;
  deliver(world, world.hosts.a, { kind: "switch-frame", switch: "s1", conn, frame });
}

await t.test("a dropped machine's last result is not attributed to its replacement", (t) => {
  // The links take 8 ms each way.
  // 1. The VM is about to migrate. `b`'s machine stalls in an entry for a second.
  // 2. `a` drops it, and sends a new copy at once.
  // 3. The old machine finishes the entry after all, and its result arrives late.
  // Regression: `a` concluded that the new machine had caught up, although it did not exist yet,
  // and handed the VM over.
  const world = pairWithWrites();
  world.delay = () => 8;
  at(world, 1_000, () => sendCommand(world, "a", { op: "migrate" }));
  at(world, 1_001, () => input(world));
  world.runTime = (host) => (host === "b" && world.now < 1_100 ? 1_014 : 0.1);
  makeLate(world, 20);
  runTo(world, 4_000);
  t.match(statusOf(world, "b"), {
    right: "open",
    running: true,
    acceptsInput: true,
    derived: "duplex",
  });
  t.notOk(
    world.coveragePoints.has("lockstep-ignored"),
    "no host was handed the VM without a machine",
  );
  t.end();
});

/** From 2,000, `b` takes this much longer to restore a machine from a copy. */
function makeLate(world: World, span: number): void {
  const { core } = world.hosts.b;
  const late = new Set<string>();
  world.hosts.b.core = {
    peek: () => core.peek(),
    step(event) {
      const { kind, now } = event;
      if (kind !== "machine-restored" || now < 2_000 || late.has(kind)) return core.step(event);
      late.add(kind);
      after(world, span, () => deliver(world, world.hosts.b, event));
      return [];
    },
  };
}
