/**
 * However much a guest writes at once, and even if it never flushes, nothing waits for ever and no
 * queue grows without bound. The tests alter the guest's writes before they reach the core.
 * Scripted on two host cores (support/world.ts); times are virtual milliseconds.
 */
import t from "tap";
import { sumOfBlock } from "../../../../../node/core/block-sum.ts";
import type { GuestWrite, MachineResult } from "../../../../../node/core/machine/entry.ts";
import { BLOCK_SIZE, type Instant } from "../../../../../node/core/units.ts";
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
  // At 100 Mbit/s, the guest writes 900 blocks and flushes once, which takes 300 ms to send. `b`
  // waits for the whole epoch, so it acknowledges nothing, and that A-link's heartbeats queue
  // behind the writes.
  // Bug: `a` timed the link out, `b` dropped the partial epoch, and each new session started over.
  // The other links proved `b` alive, so no host went standalone. The flush never completed, and
  // eight epochs later the VM stopped accepting input.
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
  // The guest updates a counter in one block, and never flushes. Each write of the block needs its
  // own commit: the disk does 20 a second, but 1,000 inputs arrive.
  // Bug: only incomplete flushes held input back, so the queue and the unacknowledged writes grew
  // by 4 KiB per input until a host ran out of memory.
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

await t.test("the standby stores wrong bytes while the quorum service is briefly down", (t) => {
  // 1. The quorum service is down from 3,000, with the pair still armed. 2. `b` stores wrong bytes
  // for write 12, and acknowledges with their checksum. `a` excludes `b`, but gets no grant. 3. The
  // exclusion expires after a `stepTimeout`, and the hosts reconnect. `b` reports write 12 as
  // applied. 4. The service returns, and the pair is armed. 5. `a` dies.
  // Bug: `b` served the wrong bytes.
  const world = pairWithWrites();
  let changed = 0;
  world.lbaOf = (number) => (number >= 12 ? 300 : number % 7);
  world.onSend = (frame, from) => {
    const { body } = frame;
    if (from !== "a" || changed > 0 || body.kind !== "write" || world.now < 3_000) return frame;
    changed = body.write.number;
    const data = body.write.data.slice();
    data[100] = 7;
    return { ...frame, body: { ...body, write: { ...body.write, data, sum: sumOfBlock(data) } } };
  };
  let isUnproven = false;
  let wasAlone = false;
  world.afterEach = () => {
    const { right, completed } = statusOf(world, "a");
    wasAlone ||= changed > 0 && right === "sole";
    const [own, other] = [world.hosts.a, world.hosts.b].map((it) => it.disk.blocks.get(300)?.[100]);
    if (changed > 0 && !wasAlone && completed >= changed && own !== other) isUnproven = true;
  };
  at(world, 3_000, () => cutService(world));
  at(world, 3_100, () => input(world));
  at(world, 7_000, () => healService(world));
  runTo(world, 11_900);
  t.equal(changed, 12);
  t.notOk(isUnproven, "write 12 is not acknowledged to the client while only `a` has it");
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
  // 1. mgmt is 40 ms slower than the A-links. 2. `a`'s machine hangs in the first batch of boot 1.
  // After 5 s it is replaced by boot 2, in the same session. 3. `b` follows boot 2 and stores its
  // first write. 4. A heartbeat of boot 1 arrives over mgmt. 5. Much later an operator moves the VM
  // to `b`.
  // Bug: in step 4, `b` went back to boot 1 for 10 ms.
  const world = startedPair();
  world.runTime = () => (world.now < 1_000 ? 1e9 : 0.1);
  world.delay = (link) => (link === "mgmt" ? 40 : 0.3);
  inputEvery(world, 7_000, 9_000, 50);
  runTo(world, 19_990);
  t.match(statusOf(world, "a"), { running: true, acceptsInput: true, derived: "duplex" });
  t.same(statusOf(world, "a").intents, [], "nothing was written for 10 s");
  t.same(statusOf(world, "b").intents, [], "so no extent is warm here either");
  at(world, 20_000, () => sendCommand(world, "a", { op: "switch-over" }));
  runTo(world, 40_000);
  t.match(
    statusOf(world, "b"),
    { running: true, acceptsInput: true },
    "20 s later `b` runs the VM",
  );
  t.end();
});

await t.test("a VM boots during pairing, and the target's disk is slow", (t) => {
  // 1. The guest is idle. `b` was down, but lacks nothing. 2. Both start. `a`, which was
  // standalone, starts boot 2 as the hosts connect. `pair` directly follows `merged`, and names
  // boot 1. 3. `b` holds `pair` for the 12 ms that it needs to persist `inconsistent`. Meanwhile a
  // heartbeat names boot 2, and `b` follows it. 4. `b` handles `pair`. 5. The first write of boot 2
  // arrives before the next heartbeat.
  // Bug: in step 4, `b` went back to boot 1.
  for (let met = 11_270; met < 11_290; met += 1) {
    const world = pairWithWrites();
    at(world, 10_000, () => crash(world, "b"));
    at(world, 11_000, () => crash(world, "a"));
    at(world, 11_100, () => {
      for (const host of HOSTS) startHost(world, host);
      world.runTime = () => 9;
      world.commitTime = (host) => (host === "b" ? 4 : 3);
    });
    at(world, met, () => openLinks(world));
    at(world, 14_000, () => {
      world.runTime = () => 0.1;
      world.commitTime = () => 0.5;
    });
    inputEvery(world, 15_000, 15_500, 50);
    runTo(world, 19_990);
    t.match(statusOf(world, "a"), { running: true, acceptsInput: true, derived: "duplex" });
    t.same(statusOf(world, "b").intents, [], "nothing was written for 4 s, so no extent is warm");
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

await t.test("a clean block in a dirty extent is written while the target sends checksums", (t) => {
  // 1. `b` was down, and every other extent has one dirty block. 2. `b` sends its checksums extent
  // by extent. 3. The guest writes a clean block of the last extent. `b` stores and acknowledges
  // it, while `a`'s disk takes 40 ms. 4. That extent's checksums arrive. `b` has the new block,
  // `a`'s table has the old one, and no write is unacknowledged.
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

await t.test("the standby stores wrong bytes, and the link breaks during the resend", (t) => {
  // 1. The quorum service is down. 2. `b` stores wrong bytes for write 12. `a` excludes `b`, but
  // gets no grant. 3. They reconnect, and `a` resends write 12. alink0 breaks before it arrives.
  // 4. They reconnect over alink1, and `b` reports write 12 as applied. 5. `a` dies before it is
  // standalone.
  const world = pairWithWrites();
  let changed = 0;
  let resent = 0;
  world.lbaOf = (number) => (number >= 12 ? 300 : number % 7);
  world.onSend = (frame, from) => {
    const { body } = frame;
    if (from !== "a" || body.kind !== "write" || world.now < 3_000) return frame;
    if (changed === 0) {
      changed = body.write.number;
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
  let isUnproven = false;
  let wasAlone = false;
  world.afterEach = () => {
    const { right, completed } = statusOf(world, "a");
    wasAlone ||= changed > 0 && right === "sole";
    const [own, other] = [world.hosts.a, world.hosts.b].map((it) => it.disk.blocks.get(300)?.[100]);
    if (changed > 0 && !wasAlone && completed >= changed && own !== other) {
      if (!isUnproven) {
        crash(world, "a");
        healService(world);
      }
      isUnproven = true;
    }
  };
  at(world, 3_000, () => cutService(world));
  at(world, 3_100, () => input(world));
  runTo(world, 11_900);
  t.equal(changed, 12);
  t.notOk(isUnproven, "write 12 is not acknowledged to the client while only `a` has it");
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
  const spoilt = { number: 0 };
  world.lbaOf = (number) => (world.now >= 3_000 ? 300 : number % 7);
  const host = world.hosts.b;
  runTo(world, 2_990);
  const { core } = host;
  host.core = {
    peek: () => core.peek(),
    step: (event) => {
      if (event.kind !== "machine-result" || world.now < 3_000) return core.step(event);
      const writes = event.result.writes.map((write) => {
        if (spoilt.number !== 0) return write;
        spoilt.number = write.number;
        const data = write.data.slice();
        data[100] = 7;
        return { ...write, data, sum: sumOfBlock(data) };
      });
      return core.step({ ...event, result: { ...event.result, writes } });
    },
  };
  return spoilt;
}

/**
 * Kills `a` if it completes the corrupted write while `b` holds other bytes and `a` was never
 * standalone.
 */
function killUnproven(
  world: World,
  spoilt: { readonly number: number },
  then = (): void => undefined,
): { readonly isFound: boolean } {
  const found = { isFound: false };
  let wasAlone = false;
  world.afterEach = () => {
    if (spoilt.number === 0 || found.isFound) return;
    const { right, completed } = statusOf(world, "a");
    wasAlone ||= right === "sole";
    const [own, other] = [world.hosts.a, world.hosts.b].map((it) => it.disk.blocks.get(300)?.[100]);
    if (wasAlone || completed < spoilt.number || own === other) return;
    found.isFound = true;
    crash(world, "a");
    then();
  };
  return found;
}

await t.test("the standby's machine writes wrong bytes, ahead of the active machine", (t) => {
  const world = pairInLockstep();
  const spoilt = corruptWrite(world);
  world.sumOf = (name, entry) =>
    name === "b" && spoilt.number > 0 && world.now < 4_000 ? -entry : entry;
  world.runTime = (name) => (name === "a" ? 10 : 0.1);
  const unproven = killUnproven(world, spoilt, () => healService(world));
  at(world, 3_000, () => cutService(world));
  at(world, 3_100, () => input(world));
  runTo(world, 11_900);
  t.notOk(unproven.isFound, "the write is not acknowledged to the client while only `a` has it");
  t.equal(
    world.hosts.b.disk.blocks.get(300)?.[100],
    0,
    "b has the bytes that were acknowledged to the client",
  );
  t.end();
});

await t.test("the machines differ, and the standby's disk takes 20 ms for its write", (t) => {
  const world = pairInLockstep();
  const spoilt = corruptWrite(world);
  world.sumOf = (name, entry) =>
    name === "b" && world.now >= 3_000 && world.now < 4_000 ? -entry : entry;
  const unproven = killUnproven(world, spoilt);
  at(world, 3_000, () => {
    world.commitTime = (name) => (name === "b" ? 20 : 0.5);
  });
  at(world, 3_100, () => input(world));
  runTo(world, 8_000);
  t.ok(spoilt.number > 0);
  t.notOk(unproven.isFound, "the write is not acknowledged to the client while only `a` has it");
  t.equal(
    world.hosts.b.disk.blocks.get(300)?.[100],
    0,
    "b has the bytes that were acknowledged to the client",
  );
  t.end();
});
