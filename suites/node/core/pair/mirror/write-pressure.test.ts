/**
 * The mirror under heavy or faulty writes. However much a guest writes at once, and even if it
 * never flushes, nothing waits for ever and no queue grows without bound. A write that the standby
 * stored wrongly is never acknowledged as mirrored.
 *
 * The tests script two host cores, `a` and `b`, on a virtual clock in milliseconds
 * (support/world.ts). Each starts from an in-sync pair in which `a` runs the VM. An epoch is the
 * writes between two guest flushes. An intent bit marks a region with recent writes, and `sole`
 * means standalone.
 */
import t from "tap";
import { sumOfBlock } from "../../../../../node/core/block-sum.ts";
import type { GuestWrite, MachineResult } from "../../../../../node/core/machine/entry.ts";
import { BLOCK_SIZE, type Instant } from "../../../../../node/core/units.ts";
import { sized } from "../../../../support/size.ts";
import {
  alertCodesOf,
  assertDuplex,
  crash,
  pairInLockstep,
  pairWithWrites,
  sendCommand,
  startedPair,
} from "../../support/schedules.ts";
import { limitRate } from "../../support/slow-links.ts";
import {
  closeLink,
  cutService,
  healService,
  input,
  inputEvery,
  openLink,
  openLinks,
  startHost,
  statusOf,
} from "../../support/world.ts";
import { at, HOSTS, runTo, type World } from "../../support/world-state.ts";

/** Changes what the machine of `a` reports. */
function changeResults(
  world: World,
  change: (result: MachineResult, bootNumber: number) => MachineResult,
): void {
  world.resultOf = (host, result, bootNumber) =>
    host === "a" ? change(result, bootNumber) : result;
}

/** The tests corrupt byte 100 of block 300. */
function doCopiesDiffer({ hosts }: World): boolean {
  return hosts.a.disk.blocks.get(300)?.[100] !== hosts.b.disk.blocks.get(300)?.[100];
}

/** Adds `more` writes, each to its own block, to the epoch of the first write after `since`. */
function burst(world: World, since: Instant, more: number): void {
  let added = 0;
  changeResults(world, (result, bootNumber) => {
    const [first] = result.writes;
    const isDue = added === 0 && first !== undefined && world.now >= since;
    const others = isDue
      ? Array.from({ length: more }, (_, at): GuestWrite => {
          const data = new Uint8Array(BLOCK_SIZE);
          const view = new DataView(data.buffer);
          view.setUint32(0, bootNumber);
          view.setUint32(4, first.number + at);
          return { ...first, number: first.number + at, lba: 10 + at, data, sum: sumOfBlock(data) };
        })
      : [];
    added += others.length;
    const own = result.writes.map((write) => ({ ...write, number: write.number + added }));
    return { ...result, writes: [...others, ...own] };
  });
}

await t.test("an epoch whose transfer outlasts the failure timeout completes", (t) => {
  // At 100 Mbit/s, the guest writes 900 blocks and flushes once. Sending them takes 300 ms, and
  // heartbeats on that link queue behind them.
  // The risk: the link times out, and each new session starts the epoch again.
  const world = pairWithWrites();
  limitRate(world, 12_500);
  burst(world, 2_000, 900);
  at(world, 2_000, () => input(world));
  inputEvery(world, 2_100, 3_000, 50);
  runTo(world, 10_000);
  t.notOk(world.hosts.a.core.peek().hasPendingWrites, "every write is on both disks");
  assertDuplex(t, world, "a");
  t.end();
});

await t.test("a guest that never flushes is still throttled by its disk", (t) => {
  // The guest updates one block 1,000 times a second, and its disk makes 20 commits a second.
  // The risk: only incomplete flushes hold input back, so the queue grows until memory runs
  // out.
  const world = pairWithWrites();
  changeResults(world, (result) => ({
    ...result,
    flushes: 0,
    writes: result.writes.map((write) => ({ ...write, epoch: 1 })),
    outputs: result.outputs.map((output) => ({ ...output, barrier: 0 })),
  }));
  at(world, 2_000, () => {
    world.lbaOf = () => 3;
    world.commitTime = () => 50;
  });
  inputEvery(world, 2_000, 8_000, 1);
  runTo(world, 8_000);
  const made = world.hosts.a.guest?.writes.length ?? 0;
  t.ok(made > 100, "it was served");
  t.ok(made - statusOf(world, "a").completed <= 4_200, "and did not outrun its disk");
  t.end();
});

await t.test("a write that the standby stored wrongly is not complete after a reconnect", (t) => {
  // 1. The quorum service is down. `b` stores wrong bytes for write 12, and reports their
  //    checksum.
  // 2. `a` drops `b`, but cannot become standalone, so the hosts reconnect. `b` reports write
  //    12 as stored.
  // 3. The quorum service returns, and `a` dies.
  // The risk: `b` serves the wrong bytes.
  const world = pairWithWrites();
  let corruptedWrite = 0;
  world.lbaOf = (number) => (number >= 12 ? 300 : number % 7);
  world.onSend = (frame, from) => {
    const { body } = frame;
    if (from !== "a" || corruptedWrite > 0 || body.kind !== "write" || world.now < 3_000)
      return frame;
    corruptedWrite = body.write.number;
    const data = body.write.data.slice();
    data[100] = 7;
    return { ...frame, body: { ...body, write: { ...body.write, data, sum: sumOfBlock(data) } } };
  };
  let wasAcknowledgedEarly = false;
  let wasStandalone = false;
  world.afterEach = () => {
    const { right, completed } = statusOf(world, "a");
    wasStandalone ||= corruptedWrite > 0 && right === "sole";
    if (
      corruptedWrite > 0 &&
      !wasStandalone &&
      completed >= corruptedWrite &&
      doCopiesDiffer(world)
    )
      wasAcknowledgedEarly = true;
  };
  at(world, 3_000, () => cutService(world));
  at(world, 3_100, () => input(world));
  at(world, 7_000, () => healService(world));
  runTo(world, 11_900);
  t.equal(corruptedWrite, 12);
  t.notOk(wasAcknowledgedEarly, "write 12 is not acknowledged to the client while only `a` has it");
  const written12 = world.hosts.a.disk.blocks.get(300)?.[100];
  at(world, 12_000, () => crash(world, "a"));
  runTo(world, 13_000);
  t.match(statusOf(world, "b"), { running: true, acceptsInput: true }, "`b` took over");
  t.equal(
    world.hosts.b.disk.blocks.get(300)?.[100],
    written12,
    "with the bytes that were acknowledged to the client",
  );
  t.end();
});

await t.test("a late heartbeat from a boot that hung does not break a later switch-over", (t) => {
  // 1. The management link is 40 ms slower than the replication links.
  // 2. The machine of `a` hangs and is rebooted. `b` stores the first write of boot 2.
  // 3. A heartbeat of boot 1 arrives over the slow link. Much later the VM is moved to `b`.
  // The risk: `b` returns to boot 1 for a moment, and keeps an intent bit that blocks the move.
  const world = startedPair();
  world.runTime = () => (world.now < 1_000 ? 1e9 : 0.1);
  world.delay = (link) => (link === "mgmt" ? 40 : 0.3);
  inputEvery(world, 7_000, 9_000, 50);
  runTo(world, 19_990);
  t.match(statusOf(world, "a"), { running: true, acceptsInput: true, derived: "duplex" });
  t.same(statusOf(world, "a").intents, [], "nothing was written for 10 s");
  t.same(statusOf(world, "b").intents, [], "so `b` has no intent bits either");
  at(world, 20_000, () => sendCommand(world, "a", { op: "switch-over" }));
  runTo(world, 40_000);
  t.match(
    statusOf(world, "b"),
    { running: true, acceptsInput: true },
    "20 s later `b` runs the VM",
  );
  t.end();
});

await t.test("a boot at the end of a resync does not break a later switch-over", (t) => {
  // 1. Both hosts start, and `b` lacks nothing. `a` begins boot 2 as they connect.
  // 2. The message `pair`, which ends the resync, names boot 1. It waits for the slow disk of
  //    `b`.
  // 3. Meanwhile a heartbeat tells `b` of boot 2. Then `b` handles `pair`.
  // The risk: `b` returns to boot 1, and keeps an intent bit that blocks the move.
  for (let connectAt = 11_270; connectAt < 11_290; connectAt += sized({ small: 10, full: 1 })) {
    const world = pairWithWrites();
    at(world, 10_000, () => crash(world, "b"));
    at(world, 11_000, () => crash(world, "a"));
    at(world, 11_100, () => {
      for (const host of HOSTS) startHost(world, host);
      world.runTime = () => 9;
      world.commitTime = (host) => (host === "b" ? 4 : 3);
    });
    at(world, connectAt, () => openLinks(world));
    at(world, 14_000, () => {
      world.runTime = () => 0.1;
      world.commitTime = () => 0.5;
    });
    inputEvery(world, 15_000, 15_500, 50);
    runTo(world, 19_990);
    t.match(statusOf(world, "a"), { running: true, acceptsInput: true, derived: "duplex" });
    t.same(
      statusOf(world, "b").intents,
      [],
      "nothing was written for 4 s, so no intent bit is set",
    );
    at(world, 20_000, () => sendCommand(world, "a", { op: "switch-over" }));
    runTo(world, 30_000);
    t.match(
      statusOf(world, "b"),
      { running: true, acceptsInput: true },
      "10 s later `b` runs the VM",
    );
  }
  t.end();
});

await t.test("a mirrored write during a resync is not reported as divergence", (t) => {
  // 1. `b` was down. At the start of its resync it sends its checksums, extent by extent.
  // 2. The guest writes a block of the last extent. `b` stores it at once, and `a` takes 40 ms.
  // 3. The checksums of that extent arrive, and differ from those that `a` has stored so far.
  const world = pairWithWrites();
  let isMerged = false;
  world.lbaOf = (number) => (isMerged ? 64 * 14 + 5 : (number * 128) % 1_024);
  at(world, 10_000, () => crash(world, "b"));
  inputEvery(world, 10_300, 10_900, 10);
  at(world, 11_000, () => startHost(world, "b"));
  at(world, 11_005, () => openLinks(world));
  world.onSend = (frame, from) => {
    if (isMerged || from !== "a" || frame.body.kind !== "merged") return frame;
    isMerged = true;
    world.commitTime = (host) => (host === "a" ? 40 : 0.3);
    at(world, world.now + 0.1, () => input(world));
    return frame;
  };
  runTo(world, 15_000);
  t.ok(isMerged);
  t.same(alertCodesOf(world, 11_000), [], "no unmarked difference is reported");
  t.end();
});

await t.test("a wrongly stored write is not complete if its resend is lost", (t) => {
  // 1. The quorum service is down. `b` stores wrong bytes for write 12, and `a` drops it.
  // 2. They reconnect and `a` resends the write, but the link breaks before it arrives.
  // 3. They reconnect over the other link, and `b` reports write 12 as stored.
  const world = pairWithWrites();
  let corruptedWrite = 0;
  let resent = 0;
  world.lbaOf = (number) => (number >= 12 ? 300 : number % 7);
  world.onSend = (frame, from) => {
    const { body } = frame;
    if (from !== "a" || body.kind !== "write" || world.now < 3_000) return frame;
    if (corruptedWrite === 0) {
      corruptedWrite = body.write.number;
      const data = body.write.data.slice();
      data[100] = 7;
      return { ...frame, body: { ...body, write: { ...body.write, data, sum: sumOfBlock(data) } } };
    }
    if (resent === 0) {
      resent = world.now;
      at(world, world.now + 0.1, () => closeLink(world, "alink0"));
      at(world, world.now + 50, () => openLink(world, "alink0"));
    }
    return frame;
  };
  let wasAcknowledgedEarly = false;
  let wasStandalone = false;
  world.afterEach = () => {
    const { right, completed } = statusOf(world, "a");
    wasStandalone ||= corruptedWrite > 0 && right === "sole";
    if (
      corruptedWrite > 0 &&
      !wasStandalone &&
      completed >= corruptedWrite &&
      doCopiesDiffer(world)
    ) {
      if (!wasAcknowledgedEarly) {
        crash(world, "a");
        healService(world);
      }
      wasAcknowledgedEarly = true;
    }
  };
  at(world, 3_000, () => cutService(world));
  at(world, 3_100, () => input(world));
  runTo(world, 11_900);
  t.equal(corruptedWrite, 12);
  t.notOk(wasAcknowledgedEarly, "write 12 is not acknowledged to the client while only `a` has it");
  t.equal(
    world.hosts.b.disk.blocks.get(300)?.[100],
    0,
    "b has the bytes that were acknowledged to the client",
  );
  t.end();
});

/**
 * From 3,000 the VM writes block 300. `b`'s machine gets one byte of the first such write wrong.
 * `number` is 0 until then.
 */
function corruptWrite(world: World): { readonly number: number } {
  const corrupted = { number: 0 };
  world.lbaOf = (number) => (world.now >= 3_000 ? 300 : number % 7);
  const host = world.hosts.b;
  runTo(world, 2_990);
  const { core } = host;
  host.core = {
    peek: () => core.peek(),
    step: (event) => {
      if (event.kind !== "machine-result" || world.now < 3_000) return core.step(event);
      const writes = event.result.writes.map((write) => {
        if (corrupted.number !== 0) return write;
        corrupted.number = write.number;
        const data = write.data.slice();
        data[100] = 7;
        return { ...write, data, sum: sumOfBlock(data) };
      });
      return core.step({ ...event, result: { ...event.result, writes } });
    },
  };
  return corrupted;
}

/**
 * Kills `a` if it completes the corrupted write while `b` holds other bytes and `a` was never
 * standalone.
 */
function killOnEarlyAck(
  world: World,
  corrupted: { readonly number: number },
  then = (): void => undefined,
): { readonly isFound: boolean } {
  const found = { isFound: false };
  let wasStandalone = false;
  world.afterEach = () => {
    if (corrupted.number === 0 || found.isFound) return;
    const { right, completed } = statusOf(world, "a");
    wasStandalone ||= right === "sole";
    if (wasStandalone || completed < corrupted.number || !doCopiesDiffer(world)) return;
    found.isFound = true;
    crash(world, "a");
    then();
  };
  return found;
}

await t.test("in lockstep, a wrong write of the faster standby is not acknowledged", (t) => {
  const world = pairInLockstep();
  const corrupted = corruptWrite(world);
  world.sumOf = (name, entry) =>
    name === "b" && corrupted.number > 0 && world.now < 4_000 ? -entry : entry;
  world.runTime = (name) => (name === "a" ? 10 : 0.1);
  const earlyAck = killOnEarlyAck(world, corrupted, () => healService(world));
  at(world, 3_000, () => cutService(world));
  at(world, 3_100, () => input(world));
  runTo(world, 11_900);
  t.notOk(earlyAck.isFound, "the write is not acknowledged to the client while only `a` has it");
  t.equal(
    world.hosts.b.disk.blocks.get(300)?.[100],
    0,
    "b has the bytes that were acknowledged to the client",
  );
  t.end();
});

await t.test("in lockstep, a wrong write on the standby's slow disk is not acknowledged", (t) => {
  const world = pairInLockstep();
  const corrupted = corruptWrite(world);
  world.sumOf = (name, entry) =>
    name === "b" && world.now >= 3_000 && world.now < 4_000 ? -entry : entry;
  const earlyAck = killOnEarlyAck(world, corrupted);
  at(world, 3_000, () => {
    world.commitTime = (name) => (name === "b" ? 20 : 0.5);
  });
  at(world, 3_100, () => input(world));
  runTo(world, 8_000);
  t.ok(corrupted.number > 0);
  t.notOk(earlyAck.isFound, "the write is not acknowledged to the client while only `a` has it");
  t.equal(
    world.hosts.b.disk.blocks.get(300)?.[100],
    0,
    "b has the bytes that were acknowledged to the client",
  );
  t.end();
});
