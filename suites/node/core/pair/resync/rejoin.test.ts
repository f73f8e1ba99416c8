/**
 * Regression tests for a peer's rejoin. Each schedule once violated an invariant or left the pair
 * stuck.
 *
 * The tests script two hosts, `a` and `b`, on a virtual clock in milliseconds (support/world.ts).
 * `a` normally runs the VM first.
 *
 * - `right` is what a host may do without its peer. An `open` host that loses its peer claims the
 *   VM from the quorum service, which grants it to one host. An `elected` host may continue
 *   unasked, because its peer has `ceded` (agreed not to). `sole` is standalone.
 * - The pair arms by registering with a quorum service.
 * - The page is a host's persisted metadata. A generation is like a data generation UUID in DRBD.
 *   Intents are the bits of the write-intent log. Pairing is the last step of a resync.
 * - `alink0` and `alink1` are the replication links. A hello starts or answers a handshake.
 * - `derived` is the state that operators see. Duplex means redundant.
 *
 * Rule numbers refer to docs/internals/protocol.
 */
import t from "tap";
import {
  alertCodesOf,
  assertDuplex,
  crash,
  pairWithWrites,
  resyncingPair,
  watchPeerCurrent,
} from "../../support/schedules.ts";
import {
  closeLink,
  completedWritesOf,
  healService,
  inputEvery,
  kill,
  missingOn,
  openLinks,
  restart,
  startHost,
  statusOf,
} from "../../support/world.ts";
import { deliver } from "../../support/world-effects.ts";
import { at, blankDisk, createWorld, HOSTS, LINKS, runTo } from "../../support/world-state.ts";

await t.test("a peer that was down while nothing was written is paired again", (t) => {
  // 1. The guest is idle, so every intent is cleared.
  // 2. `b` dies, and `a` goes standalone with an empty dirty map.
  // 3. `b` returns.
  // Regression: the frame that ends the resync (`pair`) directly followed the one that starts it
  // (`merged`), while the target was still persisting `inconsistent`. It was ignored and timed out,
  // in every session.
  const world = resyncingPair();
  runTo(world, 12_100);
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("writes that are queued when the dirty maps merge do not block the pairing", (t) => {
  // 1. `a` is standalone, with a slow disk.
  // 2. The guest writes to extents without a write-intent bit. The writes are not mirrored, and
  //    wait in the queue.
  // 3. The merged map is durable.
  // 4. The writes start, and only then set their dirty bits.
  // Regression: those blocks were never queued for copying, so the map never emptied.
  const world = resyncingPair();
  world.commitTime = (host) => (host === "a" && world.now > 11_900 ? 3 : 0.5);
  world.lbaOf = (number) => (number < 20 ? number % 7 : ((number >> 1) * 64) % 1_000);
  inputEvery(world, 11_996, 12_020, 0.7);
  runTo(world, 13_000);
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("a block with a queued write is not both mirrored and copied", (t) => {
  // 1. `a` is standalone. In one extent, one block is dirty and another, X, is clean.
  // 2. Write w1 to X is not mirrored, and is queued while the maps merge.
  // 3. Write w2 to X follows.
  // 4. The target's checksums arrive. X is now dirty, and is copied with w3 in it.
  // Regression: w2 found X clean, because the bit is set with w1's data, and was mirrored. On the
  // slow target it landed after the copy, and the disks counted as equal. Only writes to clean
  // blocks may be mirrored (rule P21).
  const world = resyncingPair();
  const missing = watchPeerCurrent(world);
  world.commitTime = (host) => {
    if (world.now < 11_900) return 0.5;
    if (host === "b") return 9;
    return world.now < 12_013.7 ? 2 : 0.5;
  };
  world.lbaOf = (number) => (number <= 12 ? number % 7 : 64 * 5 + (number === 13 ? 1 : 2));
  inputEvery(world, 10_500, 10_520, 10);
  inputEvery(world, 12_011.7, 12_030, 0.33);
  runTo(world, 13_500);
  assertDuplex(t, world, "a");
  t.same([...missing], [], "the peer has every completed write");
  t.end();
});

await t.test(
  "unacknowledged mirrored writes are marked dirty if the peer dies during pairing",
  (t) => {
    // 1. `paired` arrives, and a slow disk is persisting the page `elected`.
    // 2. The guest writes w. The disk still says `sole`; w is mirrored, and waits in the queue.
    // 3. `b` dies. `a` becomes elected, then standalone.
    // Regression: w counted as mirrored and got no dirty bit, and its intent was cleared a second
    // later. The next resync did not copy w, and skipped its extent's digest because another block
    // there was dirty.
    const world = resyncingPair();
    world.commitTime = (host) => (host === "a" && world.now > 11_900 ? 5 : 0.5);
    world.lbaOf = (number) => (number <= 12 ? number % 7 : (number * 64) % 1_000);
    inputEvery(world, 12_006, 12_250, 0.66);
    let isCut = false;
    world.onSend = (frame) => {
      if (isCut || world.now < 11_000 || frame.body.kind !== "paired") return frame;
      isCut = true;
      at(world, world.now + 5, () => {
        crash(world, "b");
        for (const path of ["alink0", "alink1"])
          deliver(world, world.hosts.a, { kind: "path-refused", path });
      });
      return frame;
    };
    at(world, 15_000, () => startHost(world, "b"));
    at(world, 15_005, () => openLinks(world));
    runTo(world, 14_900);
    t.ok(isCut, "the cut came during the pairing");
    t.match(statusOf(world, "a"), { right: "sole", running: true, acceptsInput: true });
    runTo(world, 19_000);
    assertDuplex(t, world, "a");
    t.same(alertCodesOf(world, 15_000), [], "and there was no undetected mismatch");
    t.end();
  },
);

await t.test("a block that the target lost is found in an extent that has a dirty one", (t) => {
  // 1. `b` dies and loses a block, as after restoring a snapshot taken since its last start.
  // 2. `a` writes to another block of that extent.
  // 3. `b` returns.
  // Regression: the dirty block explained the different digest, so only dirty blocks were compared.
  const world = resyncingPair();
  at(world, 10_010, () => world.hosts.b.disk.blocks.delete(3));
  world.lbaOf = (number) => (number <= 12 ? number % 7 : 20);
  inputEvery(world, 10_500, 10_520, 10);
  runTo(world, 13_500);
  assertDuplex(t, world, "a");
  t.ok(alertCodesOf(world, 12_000).includes("silent-divergence"), "and an alert was raised");
  t.end();
});

await t.test("a corrupt dirty block is copied once the guest has overwritten it", (t) => {
  // 1. A dirty block of the source is corrupted. The resync cannot finish, and raises an alert.
  // 2. The guest overwrites the block.
  // Regression: it counted as being copied for the rest of the session.
  const world = resyncingPair();
  world.lbaOf = (number) => (number <= 11 ? number % 7 : 3);
  inputEvery(world, 10_500, 10_520, 10);
  at(world, 10_900, () => world.hosts.a.disk.corrupt.add(3));
  runTo(world, 14_000);
  t.match(statusOf(world, "a"), { right: "sole", derived: "resync-source" });
  t.same(alertCodesOf(world, 10_000), ["bad-block"]);
  inputEvery(world, 14_000, 14_001, 5);
  runTo(world, 14_500);
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("a snapshot taken during a resync gets a full resync", (t) => {
  // 1. `b` is a resync target, and a snapshot of its disk is taken.
  // 2. The link fails, `b` restarts, and `a` records that start.
  // 3. The snapshot is restored. Its page names `a`'s generation as its source, but it lacks half
  //    of the copied blocks.
  // Regression: the handshake recognised the snapshot (reconnect case D4) and made it a target, but
  // the named generation allowed a delta resync.
  const world = resyncingPair();
  world.lbaOf = (number) => (number <= 12 ? number % 7 : 64 * (number % 15));
  inputEvery(world, 10_500, 10_800, 10);
  let snapshot = blankDisk();
  world.onSend = (frame) => {
    const { body } = frame;
    if (world.now < 10_000) return frame;
    if (body.kind === "sums" && snapshot.page?.resyncFrom == null)
      snapshot = structuredClone(world.hosts.b.disk);
    // The resync must never finish.
    return body.kind === "pair" && world.now < 15_000 ? null : frame;
  };
  at(world, 13_000, () => restart(world, "b"));
  at(world, 13_005, () => openLinks(world));
  at(world, 14_900, () => {
    kill(world, "b");
    world.hosts.b.disk = structuredClone(snapshot);
    restart(world, "b");
  });
  at(world, 14_905, () => openLinks(world));
  runTo(world, 17_000);
  t.ok(snapshot.page?.resyncFrom, "the snapshot names a source");
  assertDuplex(t, world, "a");
  const fullResyncs = world.notes.flatMap(({ time, note }) =>
    time > 14_905 && note.what === "resync" && note.state === "started" ? [note.isFull] : [],
  );
  t.same(fullResyncs, [true], "every block was compared");
  t.end();
});

await t.test("a standby that lost blocks stays suspect although its first session was cut", (t) => {
  // 1. `b`'s disk is restored to a snapshot from 100 ms earlier in the same process. Its
  //    write-intent bits are set.
  // 2. It reconnects. It has restarted and differs, so `a` should go standalone.
  // 3. The session dies at once.
  // Regression: `a` had recorded the new process, and at the next hello took it for the one that
  // had acknowledged every write.
  const world = pairWithWrites();
  inputEvery(world, 1_000, 2_000, 10);
  let snapshot = blankDisk();
  at(world, 1_900, () => {
    snapshot = structuredClone(world.hosts.b.disk);
  });
  let required: ReturnType<typeof completedWritesOf> = new Map();
  at(world, 2_005, () => {
    required = completedWritesOf(world, "a");
    kill(world, "b");
    world.hosts.b.disk = snapshot;
    restart(world, "b");
  });
  at(world, 2_006, () => openLinks(world));
  at(world, 2_007, () => {
    for (const link of LINKS) closeLink(world, link);
    openLinks(world);
  });
  runTo(world, 5_000);
  assertDuplex(t, world, "a");
  t.ok(required.size > 3, "blocks were complete");
  t.same(missingOn(world, "b", required), [], "and are on both");
  t.end();
});

await t.test("a late reply from one quorum service is not attributed to another", (t) => {
  // 1. `a` registers with q1, whose reply takes a second.
  // 2. The session is cut. In the next one q1 is unreachable, and `a` registers with q2.
  // 3. q1's reply arrives with the same request number, because numbers are per connection.
  // Regression: `a` armed with q1 for a generation that q1 did not know, and reported duplex. When
  // `b` died, its claim was refused and the VM stopped.
  const world = createWorld();
  for (const host of HOSTS) startHost(world, host);
  at(world, 250, () => {
    healService(world, "q2");
    world.serviceDelays.set("q1", 500);
  });
  at(world, 400, () => openLinks(world));
  at(world, 410, () => {
    for (const link of LINKS) closeLink(world, link);
  });
  at(world, 580, () => world.serviceDelays.set("q2", 800));
  at(world, 590, () => openLinks(world));
  at(world, 3_000, () => world.serviceDelays.clear());
  runTo(world, 5_900);
  assertDuplex(t, world, "a");
  at(world, 6_000, () => crash(world, "b"));
  runTo(world, 7_000);
  t.match(statusOf(world, "a"), { right: "sole", running: true, acceptsInput: true });
  t.end();
});
