/**
 * A forced copy serves clients, and destroys nothing on a host that kept serving.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host needs a grant from the quorum
 *   service to continue. An `elected` host may continue unasked, because its peer has `ceded`
 *   (agreed not to). `sole` is standalone.
 * - The page is a host's persisted metadata. A generation is like a data generation UUID in DRBD.
 *   Pairing is the last step of a resync.
 * - `alink0` and `alink1` are the replication links. A hello starts or answers a handshake.
 * - A forced host was booted by an operator, without its peer or a quorum service. `resolve --keep`
 *   chooses one host's copy. `derived` is the state that operators see. Duplex means redundant.
 *
 * Rule numbers refer to docs/internals/protocol.
 */
import t from "tap";
import { timingFor } from "../../../../../node/core/timing.ts";
import { sampled } from "../../../../support/size.ts";
import {
  alertCodesOf,
  assertDuplex,
  commandResultsOf,
  crash,
  cutLinks,
  FORCE,
  NO_SERVICE,
  pairWithWrites,
  resyncingPair,
  sendCommand,
  sendResolve,
  watchBothServing,
} from "../../support/schedules.ts";
import {
  closeLink,
  inputEvery,
  kill,
  openLink,
  openLinks,
  startHost,
  statusOf,
} from "../../support/world.ts";
import { at, createWorld, type Disk, runTo } from "../../support/world-state.ts";

await t.test("a half-paired resync source is not a stale snapshot of a forced copy", (t) => {
  // 1. `b` has persisted the generation that ends its resync (rule T4), but its reply `paired` is
  //    lost with all links.
  // 2. `a` is still standalone, and keeps serving.
  // 3. `b` is forced.
  // 4. They reconnect.
  // Regression: `a` was taken for a stale snapshot. Its VM was stopped, and its acknowledged writes
  // could be neither kept nor saved.
  const world = resyncingPair();
  inputEvery(world, 10_500, 40_000, 50);
  let isCut = false;
  world.onSend = (frame, from) => {
    if (frame.body.kind !== "paired" || from !== "b" || isCut || world.now < 11_000) return frame;
    isCut = true;
    at(world, world.now, () => cutLinks(world));
    return null;
  };
  at(world, 20_000, () => sendCommand(world, "b", FORCE));
  at(world, 25_000, () => openLinks(world));
  runTo(world, 27_000);
  t.match(statusOf(world, "a"), { right: "sole", running: true }, "the running VM continues");
  t.same(alertCodesOf(world, 20_500), ["split-brain", "split-brain"]);
  sendResolve(world, "a", "a");
  runTo(world, 32_000);
  t.same(
    commandResultsOf(world, "a"),
    ["resolve accepted", "resolve done"],
    "its copy may be kept",
  );
  t.equal(world.saved[0]?.host, "b", "and the other host's blocks are saved");
  t.match(statusOf(world, "a"), { derived: "duplex", running: true });
  t.end();
});

for (const [what, meetFor, damaged] of [
  ["behind", 300, false],
  ["inconsistent", null, true],
] as const) {
  await t.test(`a source keeps its copy if the target is ${what} again and then forced`, (t) => {
    // 1. As above.
    // 2. The links return briefly, and `b` steps down or receives its first block.
    // 3. They are cut again, `b` is forced, and `a` keeps serving.
    const world = resyncingPair();
    inputEvery(world, 10_500, 40_000, 50);
    let cuts = 0;
    const cutNow = (): void => {
      cuts += 1;
      at(world, world.now, () => cutLinks(world));
    };
    world.onSend = (frame, from) => {
      const { kind } = frame.body;
      if (cuts === 0 && kind === "paired" && from === "b" && world.now > 11_000) {
        cutNow();
        at(world, world.now + 1_000, () => openLinks(world));
        if (meetFor !== null) at(world, world.now + 1_000 + meetFor, cutNow);
        return null;
      }
      if (cuts !== 1 || meetFor !== null || kind !== "copied") return frame;
      cutNow();
      return null;
    };
    runTo(world, 19_990);
    t.equal(world.hosts.b.disk.page?.copy, what);
    sendCommand(world, "b", { ...FORCE, damaged });
    runTo(world, 24_990);
    t.match([statusOf(world, "a"), statusOf(world, "b")], [{ running: true }, { running: true }]);
    openLinks(world);
    runTo(world, 27_000);
    t.match(statusOf(world, "a"), { right: "sole", running: true }, "the running VM continues");
    t.same(alertCodesOf(world, 20_500), ["split-brain", "split-brain"]);
    sendResolve(world, "a", "a");
    runTo(world, 35_000);
    t.match(statusOf(world, "a"), { derived: "duplex", running: true }, "its copy may be kept");
    t.end();
  });
}

await t.test("a forced copy is numbered above every known generation", (t) => {
  // 1. `a` goes standalone, restarts, and dies for good. The switch has followed its generation.
  // 2. `b`, which left earlier, is forced.
  // Regression: the switch ignored it, so no client was served.
  const world = pairWithWrites();
  at(world, 1_000, () => cutLinks(world));
  runTo(world, 3_000);
  const granted = world.hosts.a.disk.page?.gen?.n ?? 0;
  t.match(statusOf(world, "a"), { right: "sole", running: true });
  at(world, 3_100, () => kill(world, "a"));
  at(world, 4_000, () => sendCommand(world, "b", FORCE));
  runTo(world, 5_000);
  t.match(statusOf(world, "b"), { right: "sole", running: true });
  t.ok((world.hosts.b.disk.page?.gen?.n ?? 0) > granted, "higher than the other host's last");
  t.end();
});

for (const [what, delay, moments] of [
  ["receives a hello, links of 0.3 ms", 0.3, [20.4, 20.6, 20.8]],
  ["receives a hello, links of 10 ms", 10, [32, 36, 40, 44, 48]],
  ["has no link yet", 0.3, [1, 5, 19]],
] as const) {
  await t.test(`b starts while a serves, and is forced while it ${what}`, (t) => {
    for (const moment of sampled(moments, 1)) {
      const world = pairWithWrites(createWorld(timingFor({ peer: delay < 1 ? 0 : 20, quorum: 0 })));
      world.delay = () => delay;
      inputEvery(world, 1_000, 12_000, 50);
      const bothServing = watchBothServing(world);
      at(world, 3_000, () => crash(world, "b"));
      at(world, 4_000, () => startHost(world, "b"));
      at(world, 4_020, () => openLinks(world));
      at(world, 4_000 + moment, () => sendCommand(world, "b", FORCE));
      runTo(world, 3_990);
      t.match(
        statusOf(world, "a"),
        { right: "sole", running: true, acceptsInput: true },
        "a serves",
      );
      runTo(world, 12_000);
      t.equal(bothServing.count, 0, `forced after ${moment} ms: never both`);
      assertDuplex(t, world, "a");
    }
    t.end();
  });
}

await t.test("the link closes during a resync, and the force arrives during the handshake", (t) => {
  const world = resyncingPair();
  inputEvery(world, 10_100, 15_000, 20);
  runTo(world, 11_499);
  const boot = world.hosts.a.core.peek().vmBoot?.n;
  at(world, 11_500, () => closeLink(world, "alink0"));
  at(world, 11_500.3, () => sendResolve(world, "a", "b"));
  runTo(world, 15_000);
  assertDuplex(t, world, "a");
  t.equal(world.hosts.a.core.peek().vmBoot?.n, boot, "the VM was not stopped");
  t.end();
});

for (const [kind, title, damaged] of [
  ["paired", "its peer holds every write", false],
  ["ready", "its peer is behind", false],
  ["copied", "its peer is inconsistent", true],
] as const)
  await t.test(`the disk of a standalone host dies; ${title}`, (t) => {
    // 1. `a` is standalone. `b` returns, and its resync begins.
    // 2. `a`'s disk fails, and it stops its VM. `b` has ceded, and waits for an operator.
    // 3. The operator forces `b`.
    const world = resyncingPair();
    inputEvery(world, 10_500, 11_500, 50);
    world.onSend = (frame, from) => {
      if (world.now > 11_000 && from === "b" && frame.body.kind === kind)
        world.hosts.a.disk.isDead = true;
      return frame;
    };
    inputEvery(world, 12_100, 12_200, 50);
    at(world, 20_000, () => sendCommand(world, "b", { ...FORCE, damaged }));
    at(world, 25_000, () => sendCommand(world, "b", { ...FORCE, damaged }));
    runTo(world, 19_990);
    t.notOk(statusOf(world, "a").running || statusOf(world, "b").running, "no host runs the VM");
    runTo(world, 30_000);
    t.match(
      statusOf(world, "b"),
      { running: true, acceptsInput: true },
      commandResultsOf(world, "b").join(", "),
    );
    t.end();
  });

for (const delay of [0.3, 10])
  await t.test(`a quarantined host is forced as a link flaps, ${delay} ms one way`, (t) => {
    const both: string[] = [];
    for (const after of sampled([-5, 0.2, 0.5, 1, 5, 10, 20, 30, 40], 1)) {
      const world = pairWithWrites(createWorld(timingFor({ peer: delay < 1 ? 0 : 20, quorum: 0 })));
      world.delay = () => delay;
      inputEvery(world, 1_000, 18_000, 100);
      let snapshot: Disk | null = null;
      at(world, 2_000, () => crash(world, "a"));
      at(world, 4_000, () => {
        snapshot = structuredClone(world.hosts.b.disk);
      });
      at(world, 4_500, () => startHost(world, "a"));
      at(world, 4_505, () => openLinks(world));
      at(world, 9_000, () => crash(world, "b"));
      at(world, 10_000, () => {
        if (snapshot !== null) world.hosts.b.disk = snapshot;
        startHost(world, "b");
      });
      at(world, 10_005, () => openLinks(world));
      at(world, 14_000, () => closeLink(world, "alink0"));
      at(world, 14_020, () => openLink(world, "alink0"));
      at(world, 14_000 + after, () => sendCommand(world, "b", FORCE));
      runTo(world, 13_990);
      if (after === -5)
        t.comment(
          JSON.stringify(statusOf(world, "a")),
          JSON.stringify(statusOf(world, "b")),
          alertCodesOf(world, 9_000).join(),
        );
      t.match(statusOf(world, "a"), {
        right: "sole",
        running: true,
        acceptsInput: true,
        session: true,
      });
      const bothServing = watchBothServing(world);
      runTo(world, 18_000);
      if (bothServing.count > 0) both.push(`${after} ms: ${commandResultsOf(world, "b").join()}`);
    }
    t.same(both, [], "the hosts never serve at once");
    t.end();
  });

for (const hasFailed of [false, true])
  for (const after of sampled([5, 20], 1))
    await t.test(
      `${hasFailed ? "the disk of a had failed" : "a had died"}; b is forced ${after} ms after the links are back`,
      (t) => {
        const world = pairWithWrites(createWorld(undefined, NO_SERVICE));
        inputEvery(world, 1_000, 14_000, 50);
        if (hasFailed)
          at(world, 3_000, () => {
            world.hosts.a.disk.isDead = true;
          });
        at(world, 5_000, () => {
          cutLinks(world);
          crash(world, "a");
          world.hosts.a.disk.isDead = false;
          startHost(world, "a");
        });
        runTo(world, 9_900);
        t.match(statusOf(world, "a"), { right: "sole", acceptsInput: true }, "a serves standalone");
        world.delay = () => 10;
        const bothServing = watchBothServing(world);
        at(world, 10_000, () => openLinks(world));
        at(world, 10_000 + after, () => sendCommand(world, "b", FORCE));
        runTo(world, 13_000);
        t.same(commandResultsOf(world, "b"), ["force-boot refused"]);
        t.equal(bothServing.count, 0, "the hosts never serve at once");
        t.end();
      },
    );
