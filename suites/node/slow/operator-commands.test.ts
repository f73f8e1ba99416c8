/**
 * An operator's command is carried out safely or refused with a reason, and the hosts recover when
 * they reconnect.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host needs a grant from the quorum
 *   service to continue. An `elected` host may continue unasked, because its peer has `ceded`
 *   (agreed not to). `sole` is standalone.
 * - The pair arms by registering with a quorum service.
 * - The page is a host's persisted metadata. Its hold is a pending operator decision. A generation
 *   is like a data generation UUID in DRBD. Pairing is the last step of a resync.
 * - A forced host was booted by an operator, without its peer or a quorum service. A barred host
 *   may not boot the VM. A drained host leaves the pair on request. `resolve --keep` chooses one
 *   host's copy. `derived` is the state that operators see. Duplex means redundant.
 */
import t, { type Test } from "tap";
import type { OperatorCommand } from "../../../node/core/pair/contract/contract.ts";
import {
  blocksOf,
  closeLink,
  completedWritesOf,
  cutService,
  healService,
  inputEvery,
  kill,
  missingOn,
  openLinks,
  restart,
  startHost,
  statusOf,
} from "../core/support/world.ts";
import { deliver } from "../core/support/world-effects.ts";
import {
  at,
  createWorld,
  HOSTS,
  type Host,
  LINKS,
  runTo,
  type World,
} from "../core/support/world-state.ts";

/** The pair is armed, and `a` runs the VM from 194. Eleven inputs arrive from 400 to 900. */
function pairWithWrites(): World {
  const world = createWorld();
  for (const host of HOSTS) startHost(world, host);
  at(world, 5, () => openLinks(world));
  inputEvery(world, 400, 900, 50);
  return world;
}

function sendCommand(world: World, host: Host, command: OperatorCommand): void {
  deliver(world, world.hosts[host], { kind: "operator", command });
}

/** The host's replies to commands since the given time. */
function commandResultsOf(world: World, host: Host, since: number): readonly string[] {
  return world.notes.flatMap(({ time, host: of, note }) =>
    time >= since && of === host && note.what === "operator" ? [`${note.op} ${note.state}`] : [],
  );
}

function alertCodesOf(world: World): readonly string[] {
  return world.notes.flatMap(({ note }) => (note.what === "alert" ? [note.code] : []));
}

/** Asserts that `name` serves, with the other as its standby. */
function assertDuplex(t: Test, world: World, name: Host): void {
  for (const host of HOSTS) {
    t.match(
      statusOf(world, host),
      { right: "open", derived: "duplex", running: host === name, barred: null },
      `${host} is duplex`,
    );
  }
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
}

function crash(world: World, victim: Host): void {
  kill(world, victim);
  for (const link of LINKS) closeLink(world, link, victim === "a" ? "b" : "a");
}

await t.test("a switch-over moves the VM with every completed write", (t) => {
  const world = pairWithWrites();
  inputEvery(world, 1_000, 4_000, 100);
  let required = new Map() as ReturnType<typeof completedWritesOf>;
  at(world, 1_999, () => {
    required = completedWritesOf(world, "a");
  });
  at(world, 2_000, () => sendCommand(world, "a", { op: "switch-over" }));
  runTo(world, 2_030);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "b runs within 30 ms");
  runTo(world, 5_000);
  assertDuplex(t, world, "b");
  t.same(missingOn(world, "b", required), [], "nothing is missing");
  t.same(commandResultsOf(world, "a", 0), ["switch-over accepted", "switch-over done"]);
  t.end();
});

await t.test("a host that dies right after its handover costs a boot and nothing else", (t) => {
  const world = pairWithWrites();
  at(world, 2_000, () => sendCommand(world, "a", { op: "switch-over" }));
  at(world, 2_010.05, () => crash(world, "a"));
  runTo(world, 4_000);
  t.match(statusOf(world, "b"), { right: "sole", running: true, acceptsInput: true });
  t.end();
});

await t.test("a host without the VM, or without a peer, refuses a switch-over", (t) => {
  const world = pairWithWrites();
  at(world, 2_000, () => sendCommand(world, "b", { op: "switch-over" }));
  at(world, 2_100, () => crash(world, "b"));
  at(world, 3_000, () => sendCommand(world, "a", { op: "switch-over" }));
  at(world, 3_001, () => sendCommand(world, "a", { op: "drain" }));
  runTo(world, 3_100);
  t.same(commandResultsOf(world, "b", 0), ["switch-over refused"]);
  t.same(commandResultsOf(world, "a", 0), ["switch-over refused", "drain refused"]);
  t.match(statusOf(world, "a"), { right: "sole", running: true, acceptsInput: true });
  t.end();
});

await t.test("a drained host leaves at once, and returns as a resync target", (t) => {
  const world = pairWithWrites();
  inputEvery(world, 1_000, 8_000, 100);
  at(world, 2_000, () => sendCommand(world, "a", { op: "drain" }));
  runTo(world, 2_060);
  t.match(
    statusOf(world, "b"),
    { right: "sole", running: true, acceptsInput: true },
    "b needs no failure timeout",
  );
  t.match(statusOf(world, "a"), { right: "ceded", running: false, barred: "drained" });
  t.same(commandResultsOf(world, "a", 0), ["drain accepted", "drain done"]);
  at(world, 5_000, () => restart(world, "a"));
  at(world, 5_005, () => openLinks(world));
  runTo(world, 9_000);
  assertDuplex(t, world, "b");
  t.end();
});

await t.test("undraining a host needs no restart", (t) => {
  const world = pairWithWrites();
  inputEvery(world, 1_000, 8_000, 100);
  at(world, 1_500, () => sendCommand(world, "a", { op: "undrain" }));
  at(world, 2_000, () => sendCommand(world, "a", { op: "drain" }));
  at(world, 5_000, () => sendCommand(world, "a", { op: "undrain" }));
  runTo(world, 9_000);
  assertDuplex(t, world, "b");
  const [first, ...rest] = commandResultsOf(world, "a", 0);
  t.equal(first, "undrain refused", "for a host that was not drained");
  t.same(rest, ["drain accepted", "drain done", "undrain accepted", "undrain done"]);
  t.end();
});

await t.test("an undrain during a drain cancels it", (t) => {
  // Regression: the undrain was refused because the drain had not finished, and the host then
  // stayed drained.
  for (const told of ["a", "b"] as const) {
    for (let after = 0; after <= 40; after += 0.25) {
      const world = pairWithWrites();
      inputEvery(world, 1_000, 5_000, 100);
      at(world, 2_000, () => sendCommand(world, told, { op: "drain" }));
      at(world, 2_000 + after, () => sendCommand(world, told, { op: "undrain" }));
      // While the change is being persisted, the operator is told to retry.
      at(world, 2_100, () => sendCommand(world, told, { op: "undrain" }));
      runTo(world, 8_000);
      const isWhole = HOSTS.every((host) => statusOf(world, host).derived === "duplex");
      t.ok(isWhole, `${told} after ${after} ms: ${commandResultsOf(world, told, 0).join(", ")}`);
    }
  }
  t.end();
});

await t.test("a copy is booted by force, and the returning peer resyncs from it", (t) => {
  const world = pairWithWrites();
  at(world, 2_000, () => {
    crash(world, "a");
    cutService(world);
  });
  at(world, 2_500, () => sendCommand(world, "b", { op: "force-boot", damaged: false, wallMs: 1 }));
  inputEvery(world, 3_200, 4_000, 100);
  runTo(world, 4_100);
  t.match(statusOf(world, "b"), { right: "sole", running: true, acceptsInput: true, completed: 9 });
  t.equal(world.hosts.b.disk.page?.gen?.kind, "forced", "its generation records that");
  t.match(world.hosts.b.disk.page?.hold, { kind: "force", wallMs: 1 });
  t.ok(alertCodesOf(world).includes("forced"), "and an alert");
  at(world, 4_200, () => {
    healService(world);
    restart(world, "a");
  });
  at(world, 4_205, () => openLinks(world));
  runTo(world, 9_000);
  assertDuplex(t, world, "b");
  t.equal(world.hosts.b.disk.page?.hold, null, "the pairing ends the hold");
  t.end();
});

await t.test("force is refused while the peer is up, and for an incomplete copy", (t) => {
  const world = pairWithWrites();
  at(world, 2_000, () => sendCommand(world, "b", { op: "force-boot", damaged: false, wallMs: 1 }));
  // b becomes a resync target, and its source dies during the resync.
  at(world, 2_100, () => crash(world, "b"));
  at(world, 3_000, () => startHost(world, "b"));
  at(world, 3_005, () => openLinks(world));
  world.onSend = (frame, from) => {
    if (frame.body.kind === "sums" && from === "b") at(world, world.now, () => crash(world, "a"));
    return frame;
  };
  inputEvery(world, 2_500, 3_000, 50);
  runTo(world, 6_000);
  t.match(world.hosts.b.disk.page, { right: "ceded", copy: "inconsistent" });
  t.match(statusOf(world, "b"), { running: false, derived: "resync-target" });
  at(world, 6_100, () => sendCommand(world, "b", { op: "force-boot", damaged: false, wallMs: 1 }));
  runTo(world, 6_500);
  t.same(commandResultsOf(world, "b", 0), ["force-boot refused", "force-boot refused"]);
  t.match(statusOf(world, "b"), { running: false });
  at(world, 6_600, () => sendCommand(world, "b", { op: "force-boot", damaged: true, wallMs: 2 }));
  runTo(world, 7_000);
  t.match(statusOf(world, "b"), { right: "sole", running: true, acceptsInput: true });
  t.equal(world.hosts.b.disk.page?.gen?.kind, "damaged", "marked for ever");
  t.end();
});

/** Both hosts were forced during a partition, and wrote. They reconnect at 4,100. */
function splitBrain(): World {
  const world = pairWithWrites();
  at(world, 2_000, () => {
    for (const host of HOSTS) kill(world, host);
    cutService(world);
  });
  at(world, 2_100, () => {
    for (const host of HOSTS) startHost(world, host);
  });
  at(world, 3_000, () => {
    for (const host of HOSTS)
      sendCommand(world, host, { op: "force-boot", damaged: false, wallMs: 1 });
  });
  inputEvery(world, 3_300, 4_000, 100);
  at(world, 4_100, () => openLinks(world));
  return world;
}

await t.test("both hosts detect a split brain, copy nothing, and keep serving", (t) => {
  const world = splitBrain();
  inputEvery(world, 4_200, 5_000, 100);
  runTo(world, 6_000);
  for (const host of HOSTS) {
    t.match(statusOf(world, host), { right: "sole", derived: "split-brain", running: true });
    t.match(world.hosts[host].disk.page?.hold, { kind: "split-brain" }, `${host} remembers it`);
  }
  t.equal(alertCodesOf(world).filter((code) => code === "split-brain").length, 2, "both alert");
  t.end();
});

for (const [told, keep] of [
  ["a", "a"],
  ["b", "a"],
  ["a", "b"],
] as const) {
  await t.test(`${told} is told to keep ${keep}: the other's blocks are saved first`, (t) => {
    const world = splitBrain();
    const loser = keep === "a" ? "b" : "a";
    let wasUnsaved = false;
    at(world, 5_000, () => {
      healService(world);
      sendCommand(world, told, { op: "resolve", keep, damaged: false });
    });
    world.afterEach = () => {
      const isGivenUp = world.hosts[loser].disk.page?.copy === "behind";
      if (isGivenUp && world.saved.length === 0) wasUnsaved = true;
    };
    runTo(world, 9_000);
    t.notOk(wasUnsaved, "no page discarded the copy before its blocks were saved");
    assertDuplex(t, world, keep);
    t.match(world.saved, [{ host: loser }], "once");
    t.end();
  });
}

await t.test("conflicting commands resolve nothing", (t) => {
  const world = splitBrain();
  at(world, 5_000, () => {
    for (const host of HOSTS)
      sendCommand(world, host, { op: "resolve", keep: host, damaged: false });
  });
  runTo(world, 9_000);
  for (const host of HOSTS)
    t.match(statusOf(world, host), { right: "sole", derived: "split-brain" });
  t.same(world.saved, [], "nothing was discarded");
  t.end();
});

await t.test("a command given without a session waits for one", (t) => {
  const world = splitBrain();
  at(world, 4_500, () => {
    for (const link of LINKS) closeLink(world, link);
  });
  at(world, 5_000, () => {
    healService(world);
    sendCommand(world, "b", { op: "resolve", keep: "a", damaged: false });
  });
  runTo(world, 6_000);
  t.match(statusOf(world, "b"), { running: false }, "b stopped");
  t.match(world.hosts.b.disk.page?.hold, { kind: "discard" }, "durably");
  at(world, 6_000, () => openLinks(world));
  runTo(world, 10_000);
  assertDuplex(t, world, "a");
  t.match(world.saved, [{ host: "b" }]);
  t.end();
});
