/**
 * A restarted peer is resynced without the wait for flapping links, unless it keeps crashing. The
 * tests script two hosts on a virtual clock in milliseconds (support/world.ts). `a` runs the VM.
 */
import t from "tap";
import { BLOCK_SIZE } from "../../../../../../node/core/units.ts";
import { assertDuplex, crash, pairWithWrites, sendCommand } from "../../../support/schedules.ts";
import { closeLink, inputEvery, openLinks, startHost, statusOf } from "../../../support/world.ts";
import { at, HOSTS, LINKS, runTo, type World } from "../../../support/world-state.ts";

/** When each resync started, rounded down to a tenth of a second. */
function resyncsIn(world: World): readonly number[] {
  return world.notes.flatMap(({ time, note }) =>
    note.what === "resync" && note.state === "started" ? 100 * Math.floor(time / 100) : [],
  );
}

function crashAndReturn(world: World, crashAt: number, startAt: number): void {
  at(world, crashAt, () => crash(world, "b"));
  at(world, startAt, () => startHost(world, "b"));
  at(world, startAt + 5, () => openLinks(world));
}

function cutAndMend(world: World, cutAt: number, mendAt: number): void {
  at(world, cutAt, () => {
    for (const link of LINKS) closeLink(world, link);
  });
  at(world, mendAt, () => openLinks(world));
}

await t.test("a host that stays up between its crashes is resynced at once each time", (t) => {
  const world = pairWithWrites();
  inputEvery(world, 2_100, 2_400, 50);
  crashAndReturn(world, 2_000, 2_500);
  crashAndReturn(world, 3_700, 4_200);
  runTo(world, 4_600);
  t.same(resyncsIn(world), [2_500, 4_200]);
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("a host in a crash loop is resynced once, and again when it stays up", (t) => {
  const world = pairWithWrites();
  for (let crashAt = 2_000; crashAt <= 8_000; crashAt += 1_000)
    crashAndReturn(world, crashAt, crashAt + 500);
  runTo(world, 10_000);
  t.same(resyncsIn(world), [2_500, 9_500]);
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("a link that returns still waits, and longer with each flap", (t) => {
  const world = pairWithWrites();
  cutAndMend(world, 2_000, 2_500);
  cutAndMend(world, 3_000, 3_500);
  cutAndMend(world, 4_000, 4_500);
  runTo(world, 7_000);
  t.same(resyncsIn(world), [6_500]);
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("a restart behind a flapping link does not end the wait", (t) => {
  const world = pairWithWrites();
  cutAndMend(world, 2_000, 2_500);
  crashAndReturn(world, 3_000, 3_500);
  runTo(world, 5_000);
  t.same(resyncsIn(world), [4_500]);
  t.end();
});

await t.test("a link that flaps after a restart waits", (t) => {
  const world = pairWithWrites();
  crashAndReturn(world, 2_000, 2_500);
  cutAndMend(world, 3_000, 3_500);
  runTo(world, 5_000);
  t.same(resyncsIn(world), [2_500, 4_500]);
  t.end();
});

await t.test("a resync does not begin while its source has a corrupt block", (t) => {
  // Only `a` has written block 131, which is then erased. So it equals the unwritten one of `b`.
  // The risk: the copies count as in sync, and `b` boots without the acknowledged write.
  const world = pairWithWrites();
  at(world, 2_000, () => crash(world, "b"));
  world.lbaOf = () => (world.now < 2_000 ? 3 : 131);
  inputEvery(world, 3_000, 3_100, 50);
  runTo(world, 20_000);
  crash(world, "a");
  const { disk } = world.hosts.a;
  t.ok(disk.blocks.has(131), "the block was written");
  disk.blocks.set(131, new Uint8Array(BLOCK_SIZE));
  disk.corrupt.add(131);
  for (const host of HOSTS) startHost(world, host);
  at(world, 20_005, () => openLinks(world));
  runTo(world, 30_000);
  for (const host of HOSTS) t.match(statusOf(world, host), { running: false }, `${host} waits`);
  t.equal(world.hosts.b.disk.page?.copy, "behind", "the older copy is still whole");
  sendCommand(world, "a", { op: "force-boot", damaged: true, wallMs: 1 });
  runTo(world, 40_000);
  t.match(statusOf(world, "a"), { running: true }, "an operator may accept the loss");
  t.equal(world.hosts.b.disk.page?.copy, "in-sync");
  t.end();
});
