/**
 * A machine is copied only to a host that would execute it identically. Everything that needs no
 * second machine works between different builds. Here each host's hello names a different engine.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host needs a grant from the quorum
 *   service to continue. `sole` is standalone.
 * - A machine is one host's instance of the VM. Level 2 mirrors the disk, and Level 3 also runs
 *   both instances in lockstep.
 * - A hello starts or answers a handshake.
 * - A drained host leaves the pair on request. `derived` is the state that operators see. Duplex
 *   means redundant.
 */
import t from "tap";
import { describeIncompatibility } from "../../../../../node/core/pair/lockstep/compatibility.ts";
import {
  alertCodesOf,
  assertDuplex,
  commandResultsOf,
  crash,
  pairWithWrites,
  sendCommand,
} from "../../support/schedules.ts";
import { blocksOf, inputEvery, openLinks, restart, statusOf } from "../../support/world.ts";
import { at, createWorld, MACHINE, runTo, type World } from "../../support/world-state.ts";

/** As after upgrading the package on one host. */
function incompatiblePair(): World {
  const world = createWorld();
  makeIncompatible(world);
  return pairWithWrites(world);
}

function makeIncompatible(world: World): void {
  world.onSend = (frame, from) => {
    const { body } = frame;
    if (body.kind !== "hello") return frame;
    const machine = { ...body.view.machine, engine: `V8 of ${from}` };
    return { ...frame, body: { ...body, view: { ...body.view, machine } } };
  };
}

/** Whether the active host last reported lockstep as on. */
function isInLockstep(world: World): boolean {
  const said = world.notes.flatMap(({ host, note }) =>
    host === "a" && note.what === "lockstep" ? [note.state] : [],
  );
  return said.at(-1) === "on";
}

await t.test("a difference is reported with both values, and a hash by its prefix", (t) => {
  t.equal(describeIncompatibility(MACHINE, { ...MACHINE }), null);
  const here = "0123456789abcdef".repeat(4);
  const peer = "f".repeat(64);
  t.equal(
    describeIncompatibility(
      { ...MACHINE, guest: here },
      { ...MACHINE, guest: peer, processor: "arm64" },
    ),
    "lockstep needs matching hosts: guest 0123456789ab… here and ffffffffffff… at the peer, processor family p here and arm64 at the peer",
  );
  t.end();
});

await t.test("Level 3 and live migration are refused, and the VM keeps serving", (t) => {
  const world = incompatiblePair();
  runTo(world, 1_000);
  sendCommand(world, "a", { op: "level", level: 3 });
  sendCommand(world, "a", { op: "migrate" });
  runTo(world, 3_000);
  t.same(commandResultsOf(world, "a"), ["level refused", "migrate refused"]);
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("a standby that comes back with another engine leaves the VM at Level 2", (t) => {
  const world = pairWithWrites();
  at(world, 1_000, () => sendCommand(world, "a", { op: "level", level: 3 }));
  runTo(world, 2_000);
  t.ok(isInLockstep(world), "in lockstep");
  makeIncompatible(world);
  at(world, 2_000, () => crash(world, "b"));
  at(world, 3_000, () => restart(world, "b"));
  at(world, 3_005, () => openLinks(world));
  inputEvery(world, 3_100, 7_900, 100);
  runTo(world, 8_000);
  // In sync, but below the requested level.
  t.match(statusOf(world, "a"), { right: "open", derived: "joining", acceptsInput: true });
  t.same(blocksOf(world, "b"), blocksOf(world, "a"), "equal disks");
  t.notOk(isInLockstep(world), "no copy of the machine was made");
  t.same(
    alertCodesOf(world, 3_000).filter((code) => code === "hosts-unlike"),
    ["hosts-unlike"],
    "one alert is raised",
  );
  t.end();
});

await t.test("a drain and a switch-over reboot the guest on the peer", (t) => {
  const world = incompatiblePair();
  inputEvery(world, 1_000, 6_000, 50);
  runTo(world, 2_000);
  sendCommand(world, "a", { op: "switch-over" });
  runTo(world, 3_000);
  t.same(commandResultsOf(world, "a"), ["switch-over accepted", "switch-over done"]);
  assertDuplex(t, world, "b");
  sendCommand(world, "b", { op: "drain" });
  runTo(world, 7_000);
  t.same(commandResultsOf(world, "b"), ["drain accepted", "drain done"]);
  t.match(
    statusOf(world, "a"),
    { right: "sole", running: true, acceptsInput: true },
    "a serves standalone",
  );
  t.end();
});
