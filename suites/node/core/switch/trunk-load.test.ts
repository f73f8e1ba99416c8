/**
 * Clients that are routed over the link between two sites' switches (the trunk) are served while it
 * is busy, and get each byte once even if it flaps. The tests use two real switches, a host core
 * and links of 100 Mbit/s (support/two-sites.ts). Times are virtual milliseconds.
 */
import t from "tap";
import { sessionOf } from "../../../../node/core/switch/home.ts";
import { twoSites } from "../support/two-sites.ts";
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
  const sites = twoSites(SLOW);
  const { world, sent, received } = sites;
  for (const session of [CLIENT_7, CLIENT_8]) sites.accept(session);
  runTo(world, 600);
  sites.request(CLIENT_7, 4 * MIB);
  runTo(world, 700);
  sites.cutTrunk();
  runTo(world, 720);
  sites.healTrunk();
  runTo(world, 1_500);
  sites.request(CLIENT_8, 3);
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
  const sites = twoSites(SLOW, FAST);
  const { world, received } = sites;
  const readers = Array.from({ length: 10 }, (_, index) => ({
    session: sessionOf(1, index + 1),
    asked: 0,
  }));
  for (const { session } of readers) sites.accept(session);
  for (let time = 600; time < 4_000; time += 2) {
    runTo(world, time);
    for (const reader of readers) {
      if ((received.get(reader.session) ?? 0) < reader.asked * MIB) continue;
      reader.asked += 1;
      sites.request(reader.session, MIB);
    }
    if (time % 50 === 0) sites.accept(sessionOf(1, 1_000 + time));
  }
  t.same(sites.reset, [], "no client is refused");
  t.end();
});
