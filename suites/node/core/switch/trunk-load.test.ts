/**
 * Clients that are routed over the link between two sites' switches (the trunk) are served while it
 * is busy, and get each byte once even if it flaps. The tests use two real switches, a host core
 * and links of 100 Mbit/s (support/trunk-bed.ts). Times are virtual milliseconds.
 */
import t from "tap";
import { sessionOf } from "../../../../node/core/switch/home.ts";
import { twoSites } from "../support/trunk-bed.ts";
import { runTo } from "../support/world-state.ts";

const MIB = 1024 * 1024;
const CLIENT_7 = sessionOf(1, 7);
const CLIENT_8 = sessionOf(1, 8);
/** Bytes per millisecond. */
const SLOW = 12_500;
const FAST = 125_000;

await t.test("a large reply is sent at most twice when the trunk flaps", (t) => {
  // 1. A client reads 4 MiB over the trunk, which is cut for 20 ms. 2. Every frame still in flight
  // arrives after the gap.
  // Bug: the switch requested a retransmission for each, and the host resent everything each time:
  // 180 MiB, and a wait of 14 s for another client.
  const bed = twoSites(SLOW);
  const { world, sent, received } = bed;
  for (const session of [CLIENT_7, CLIENT_8]) bed.accept(session);
  runTo(world, 600);
  bed.request(CLIENT_7, 4 * MIB);
  runTo(world, 700);
  bed.cutTrunk();
  runTo(world, 720);
  bed.healTrunk();
  runTo(world, 1_500);
  bed.request(CLIENT_8, 3);
  runTo(world, 1_600);
  t.equal(received.get(CLIENT_8), 3, "another client gets its reply at once");
  runTo(world, 3_000);
  t.equal(received.get(CLIENT_7), 4 * MIB);
  t.ok(sent.trunk < 3 * 4 * MIB, `${(sent.trunk / MIB).toFixed(1)} MiB`);
  t.end();
});

await t.test("a busy trunk with late heartbeat replies is not considered dead", (t) => {
  // Ten clients keep reading 1 MiB, and a heartbeat's reply queues behind that for longer than the
  // failure timeout.
  // Bug: the switch dropped the path, and reset each new client.
  const bed = twoSites(SLOW, FAST);
  const { world, received } = bed;
  const readers = Array.from({ length: 10 }, (_, index) => ({
    session: sessionOf(1, index + 1),
    asked: 0,
  }));
  for (const { session } of readers) bed.accept(session);
  for (let time = 600; time < 4_000; time += 2) {
    runTo(world, time);
    for (const reader of readers) {
      if ((received.get(reader.session) ?? 0) < reader.asked * MIB) continue;
      reader.asked += 1;
      bed.request(reader.session, MIB);
    }
    if (time % 50 === 0) bed.accept(sessionOf(1, 1_000 + time));
  }
  t.same(bed.reset, [], "no client is refused");
  t.end();
});
