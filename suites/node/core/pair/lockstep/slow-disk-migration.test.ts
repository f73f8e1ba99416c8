/**
 * A live migration waits for the writes in flight, even if both hosts have executed all input.
 *
 * The tests script two hosts, `a` and `b`, with a real network switch, on a virtual clock in
 * milliseconds (support/switch-and-clients.ts). `a` normally runs the VM first.
 *
 * - Level 2 mirrors the disk, and Level 3 also runs the VM on both hosts in lockstep.
 * - Duplex means redundant.
 */
import t from "tap";
import { assertDuplex, sendCommand } from "../../support/schedules.ts";
import { CLIENT_7, servingPair } from "../../support/switch-and-clients.ts";
import { missingOnPeer } from "../../support/world.ts";
import { HOSTS, runTo } from "../../support/world-state.ts";

const REQUESTS = 4;
const SLOW_COMMIT_MS = 40;

for (const slow of HOSTS) {
  await t.test(`a VM migrates without losing a write while ${slow}'s disk is slow`, async (t) => {
    const { world, lan } = servingPair(HOSTS);
    lan.tickEvery(10);
    sendCommand(world, "a", { op: "level", level: 3 });
    lan.switchEvent({ kind: "client-accepted", vm: "vm1", session: CLIENT_7 });
    runTo(world, 2_000);
    world.commitTime = (host) => (host === slow ? SLOW_COMMIT_MS : 0.5);
    for (let nth = 0; nth < REQUESTS; nth += 1) {
      lan.clientSends(CLIENT_7, `SET k ${nth}`);
      runTo(world, world.now + 2);
    }
    const missing = new Set<string>();
    world.afterEach = () => {
      for (const write of missingOnPeer(world)) missing.add(write);
    };
    sendCommand(world, "a", { op: "migrate" });
    runTo(world, 3_000);
    t.same([...missing], [], "a write completes only when both disks have it");
    t.equal(lan.received.get(CLIENT_7), "+OK".repeat(REQUESTS));
    lan.clientSends(CLIENT_7, "SET k last");
    runTo(world, 4_000);
    t.equal(lan.received.get(CLIENT_7), "+OK".repeat(REQUESTS + 1));
    t.same(lan.reset, []);
    assertDuplex(t, world, "b");
  });
}
