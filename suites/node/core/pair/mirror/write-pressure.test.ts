/**
 * Goal: whatever a guest writes at once, or never flushes, the pair goes on: nothing waits for ever, nothing grows without bound.
 * Method: host cores in the small world of world.ts; what its guest writes is changed on the way to the core. Times are milliseconds of virtual time.
 */
import t from "tap";
import { sumOfBlock } from "../../../../../node/core/block-sum.ts";
import type { GuestWrite, MachineResult } from "../../../../../node/core/machine/entry.ts";
import { BLOCK_SIZE, type Instant } from "../../../../../node/core/units.ts";
import { ask, codesOf, die, isDuplex, locked, started, written } from "../../support/courses.ts";
import { limitRate } from "../../support/slow-links.ts";
import {
  boot,
  close,
  cutService,
  healService,
  input,
  inputEvery,
  open,
  openAll,
  stand,
} from "../../support/world.ts";
import { at, HOSTS, runTo, type World } from "../../support/world-state.ts";

/** Changes what the machine of `a` reports. */
function changeResults(
  world: World,
  change: (result: MachineResult, bootN: number) => MachineResult,
): void {
  world.resultOf = (host, result, bootN) => (host === "a" ? change(result, bootN) : result);
}

/** The first write from `since` on comes with `more` others in its epoch, each to a block of its own. */
function burst(world: World, since: Instant, more: number): void {
  let added = 0;
  changeResults(world, (result, bootN) => {
    const [first] = result.writes;
    const isDue = added === 0 && first !== undefined && world.now >= since;
    const others = isDue
      ? Array.from({ length: more }, (_, at): GuestWrite => {
          const data = new Uint8Array(BLOCK_SIZE);
          const view = new DataView(data.buffer);
          view.setUint32(0, bootN);
          view.setUint32(4, first.number + at);
          return { ...first, number: first.number + at, lba: 10 + at, data, sum: sumOfBlock(data) };
        })
      : [];
    added += others.length;
    const own = result.writes.map((write) => ({ ...write, number: write.number + added }));
    return { ...result, writes: [...others, ...own] };
  });
}

await t.test("an epoch that takes longer than a silence on its way completes", (t) => {
  // 1. 100 Mbit/s. The guest writes 900 blocks and flushes once: 300 ms on the way. 2. `b` begins no part of an epoch whose rest is being sent, so it answers nothing; the beats of that
  // A-link wait behind the writes. 3. After a silence `a` gives the link up; `b` drops what it has. 4. The next session sends all of it again, over the next link, for ever. The other ways
  // prove that `b` lives, so nobody goes alone: the flush never completes, eight epochs later the VM takes in nothing more. All links and both hosts are well.
  const world = written();
  limitRate(world, 12_500);
  burst(world, 2_000, 900);
  at(world, 2_000, () => input(world));
  inputEvery(world, 2_100, 3_000, 50);
  runTo(world, 10_000);
  t.notOk(world.hosts.a.core.peek().hasPendingWrites, "every write is on both disks");
  isDuplex(t, world, "a");
  t.end();
});

await t.test("a guest that never flushes waits for its disk all the same", (t) => {
  // 1. The guest counts something in one block, and never flushes. 2. Each write of the block is a round of its own, which the disk makes 20 times a second; inputs come a thousand
  // times. 3. Only incomplete flushes hold input back: queue, and what the peer has not answered, grow by 4 KiB an input until a host has no memory left.
  const world = written();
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
  t.ok(made - stand(world, "a").completed <= 4_200, "and did not run away from its disk");
  t.end();
});

await t.test("stored differently while the arbiter is away for a moment", (t) => {
  // 1. The service is away from 3,000 on; the pair is still armed. 2. `b` stores write 12 with other bytes, and answers with their sum: `a` gives `b` up
  // and would go alone, but nobody grants it that. 3. After a `stepTimeout` the bar is in vain and the hosts meet: `b` says that it has
  // applied write 12. 4. The service is back, both are armed. 5. `a` dies: `b` serves the other bytes.
  const world = written();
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
    const { right, completed } = stand(world, "a");
    wasAlone ||= changed > 0 && right === "sole";
    const [own, other] = [world.hosts.a, world.hosts.b].map((it) => it.disk.blocks.get(300)?.[100]);
    if (changed > 0 && !wasAlone && completed >= changed && own !== other) isUnproven = true;
  };
  at(world, 3_000, () => cutService(world));
  at(world, 3_100, () => input(world));
  at(world, 7_000, () => healService(world));
  runTo(world, 11_900);
  t.equal(changed, 12);
  t.notOk(isUnproven, "write 12 is not answered to the client while only `a` has it");
  const written12 = world.hosts.a.disk.blocks.get(300)?.[100];
  at(world, 12_000, () => die(world, "a"));
  runTo(world, 13_000);
  t.match(stand(world, "b"), { running: true, intake: true }, "`b` took over");
  t.equal(
    world.hosts.b.disk.blocks.get(300)?.[100],
    written12,
    "with what the client was answered for",
  );
  t.end();
});

await t.test("a late beat of a boot that hung, and a switch-over much later", (t) => {
  // 1. mgmt is 40 ms slower than the A-links. 2. The machine of `a` hangs in the first run of boot 1; 5 s later it is replaced, in the same session (boot 2).
  // 3. `b` follows boot 2 and stores its first write. 4. A beat of boot 1 comes over mgmt: `b` follows boot 1 again, and 10 ms later boot 2. 5. Much later an
  // operator moves the VM to `b`.
  const world = started();
  world.runTime = () => (world.now < 1_000 ? 1e9 : 0.1);
  world.delay = (way) => (way === "mgmt" ? 40 : 0.3);
  inputEvery(world, 7_000, 9_000, 50);
  runTo(world, 19_990);
  t.match(stand(world, "a"), { running: true, intake: true, derived: "duplex" });
  t.same(stand(world, "a").intents, [], "nothing was written for 10 s");
  t.same(stand(world, "b").intents, [], "so no extent is warm here either");
  at(world, 20_000, () => ask(world, "a", { op: "switch-over" }));
  runTo(world, 40_000);
  t.match(stand(world, "b"), { running: true, intake: true }, "20 s later `b` runs the VM");
  t.end();
});

await t.test("a VM boots while its host is paired, and the target's disk is slow", (t) => {
  // 1. All is idle; `b` was away, and lacks nothing. 2. Both start. `a`, which was alone, boots the VM (boot 2) as the hosts meet: `merged` and `pair` follow each other, and `pair` names boot 1.
  // 3. `b` holds `pair` back until its page says `inconsistent`, which takes 12 ms; meanwhile a beat names boot 2, and `b` follows it. 4. `b` takes the pair, and with it boot 1. 5. The first write
  // of boot 2 comes before the next beat.
  for (let met = 11_270; met < 11_290; met += 1) {
    const world = written();
    at(world, 10_000, () => die(world, "b"));
    at(world, 11_000, () => die(world, "a"));
    at(world, 11_100, () => {
      for (const host of HOSTS) boot(world, host);
      world.runTime = () => 9;
      world.commitTime = (host) => (host === "b" ? 4 : 3);
    });
    at(world, met, () => openAll(world));
    at(world, 14_000, () => {
      world.runTime = () => 0.1;
      world.commitTime = () => 0.5;
    });
    inputEvery(world, 15_000, 15_500, 50);
    runTo(world, 19_990);
    t.match(stand(world, "a"), { running: true, intake: true, derived: "duplex" });
    t.same(stand(world, "b").intents, [], "nothing was written for 4 s, so no extent is warm");
    at(world, 20_000, () => ask(world, "a", { op: "switch-over" }));
    runTo(world, 30_000);
    t.match(stand(world, "b"), { running: true, intake: true }, "10 s later `b` runs the VM");
  }
  t.end();
});

await t.test("a clean block beside a dirty one is written while the target tells its sums", (t) => {
  // 1. `b` was away; every other extent has one dirty block. 2. `b` tells the sums of one extent after the other. 3. The guest writes a clean block of the last extent: `b` stores it and answers, `a`'s disk
  // takes 40 ms. 4. The sums of that extent come: `b` has the new block, `a`'s book the old one, and nothing is unanswered.
  const world = written();
  let isMerged = false;
  world.lbaOf = (number) => (isMerged ? 64 * 14 + 5 : (number * 128) % 1_024);
  at(world, 10_000, () => die(world, "b"));
  inputEvery(world, 10_300, 10_900, 10);
  at(world, 11_000, () => boot(world, "b"));
  at(world, 11_005, () => openAll(world));
  world.onSend = (frame, from) => {
    if (isMerged || from !== "a" || frame.body.kind !== "merged") return frame;
    isMerged = true;
    world.commitTime = (host) => (host === "a" ? 40 : 0.3);
    at(world, world.now + 0.1, () => input(world));
    return frame;
  };
  runTo(world, 15_000);
  t.ok(isMerged);
  t.same(codesOf(world, 11_000), [], "nothing differs that no map names");
  t.end();
});

await t.test("stored differently, and the link breaks as the write is sent again", (t) => {
  // 1. The service is away. 2. `b` stores write 12 with other bytes: `a` bars `b`, and is granted nothing. 3. They meet, and `a` sends write 12 again; alink0 breaks before it
  // arrives. 4. They meet over alink1: `b` says that it has applied write 12. 5. `a` dies before it is alone.
  const world = written();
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
      at(world, world.now + 0.1, () => close(world, "alink0"));
      at(world, world.now + 50, () => open(world, "alink0"));
    }
    return frame;
  };
  let isUnproven = false;
  let wasAlone = false;
  world.afterEach = () => {
    const { right, completed } = stand(world, "a");
    wasAlone ||= changed > 0 && right === "sole";
    const [own, other] = [world.hosts.a, world.hosts.b].map((it) => it.disk.blocks.get(300)?.[100]);
    if (changed > 0 && !wasAlone && completed >= changed && own !== other) {
      if (!isUnproven) {
        die(world, "a");
        healService(world);
      }
      isUnproven = true;
    }
  };
  at(world, 3_000, () => cutService(world));
  at(world, 3_100, () => input(world));
  runTo(world, 11_900);
  t.equal(changed, 12);
  t.notOk(isUnproven, "write 12 is not answered to the client while only `a` has it");
  t.equal(world.hosts.b.disk.blocks.get(300)?.[100], 0, "b has what the client was answered for");
  t.end();
});

/** From 3,000 on the VM writes block 300. The machine of `b` makes the first of these writes with another byte; `number` is 0 until then. */
function spoilWrite(world: World): { readonly number: number } {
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

/** `a` dies as soon as the spoilt write is complete there, `b` holds something else, and `a` was never alone. */
function killUnproven(
  world: World,
  spoilt: { readonly number: number },
  then = (): void => undefined,
): { readonly isFound: boolean } {
  const found = { isFound: false };
  let wasAlone = false;
  world.afterEach = () => {
    if (spoilt.number === 0 || found.isFound) return;
    const { right, completed } = stand(world, "a");
    wasAlone ||= right === "sole";
    const [own, other] = [world.hosts.a, world.hosts.b].map((it) => it.disk.blocks.get(300)?.[100]);
    if (wasAlone || completed < spoilt.number || own === other) return;
    found.isFound = true;
    die(world, "a");
    then();
  };
  return found;
}

await t.test("the standby's machine writes other bytes, ahead of the runner's", (t) => {
  const world = locked();
  const spoilt = spoilWrite(world);
  world.sumOf = (name, entry) =>
    name === "b" && spoilt.number > 0 && world.now < 4_000 ? -entry : entry;
  world.runTime = (name) => (name === "a" ? 10 : 0.1);
  const unproven = killUnproven(world, spoilt, () => healService(world));
  at(world, 3_000, () => cutService(world));
  at(world, 3_100, () => input(world));
  runTo(world, 11_900);
  t.notOk(unproven.isFound, "the write is not answered to the client while only `a` has it");
  t.equal(world.hosts.b.disk.blocks.get(300)?.[100], 0, "b has what the client was answered for");
  t.end();
});

await t.test("the machines differ, and the standby's disk takes 20 ms for its write", (t) => {
  const world = locked();
  const spoilt = spoilWrite(world);
  world.sumOf = (name, entry) =>
    name === "b" && world.now >= 3_000 && world.now < 4_000 ? -entry : entry;
  const unproven = killUnproven(world, spoilt);
  at(world, 3_000, () => {
    world.commitTime = (name) => (name === "b" ? 20 : 0.5);
  });
  at(world, 3_100, () => input(world));
  runTo(world, 8_000);
  t.ok(spoilt.number > 0);
  t.notOk(unproven.isFound, "the write is not answered to the client while only `a` has it");
  t.equal(world.hosts.b.disk.blocks.get(300)?.[100], 0, "b has what the client was answered for");
  t.end();
});
