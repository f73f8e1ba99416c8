/** The rules of docs/internals/protocol/checkpoints.md, on a feeder and replicas with a scripted log. */
import t from "tap";
import { forkRandom } from "../../../../harness/workload/random/forked-random.ts";
import { Feeder, type FeederHost } from "../../../../node/checkpoint/feeder.ts";
import { LogWindow } from "../../../../node/checkpoint/log-window.ts";
import { Memory, PAGE_BYTES } from "../../../../node/checkpoint/memory.ts";
import { type Checkpoint, encodePiece, piecesOf } from "../../../../node/checkpoint/pieces.ts";
import { Replica } from "../../../../node/checkpoint/replica.ts";
import { WorkingMemory } from "../../../../node/checkpoint/working-memory.ts";
import type { EntryPayload, MachineResult } from "../../../../node/core/machine/entry.ts";

const SPEC = { volumes: [{ id: 0, blocks: 8 }], pages: 64 };
const OPEN = { kind: "session", session: 7, what: "open" } as const;

/** Fills the first `count` pages with one byte. */
function filling(byte: number, count = SPEC.pages, more: Partial<Checkpoint> = {}): Checkpoint {
  const pages = new Map(
    Array.from({ length: count }, (_, page) => [page, Buffer.alloc(PAGE_BYTES, byte)]),
  );
  return { pages, disk: [], sessions: [], phase: "serving", ...more };
}

function payloadsOf(checkpoint: Checkpoint, { memory, registers }: Replica): EntryPayload[] {
  return Array.from(piecesOf(checkpoint, registers.checkpoints, memory), (bytes) => ({
    kind: "checkpoint",
    bytes,
  }));
}

function run(replica: Replica, payloads: readonly EntryPayload[]): MachineResult {
  const first = replica.registers.exec + 1;
  return replica.run(payloads.map((payload, index) => ({ ...payload, i: first + index, t: 0 })));
}

const contentsOf = (memory: Memory): Buffer =>
  new WorkingMemory(memory).read(0, memory.pages * PAGE_BYTES);

/** An active host whose log and emulator the test drives. */
class Active {
  readonly replica = new Replica(SPEC);
  readonly injected: EntryPayload[] = [];
  readonly calls: string[] = [];
  offer: (checkpoint: Checkpoint) => void = () => undefined;
  readonly feeder = new Feeder(this.replica, {
    startEmulator: (offer) => {
      this.offer = offer;
      this.calls.push(`start after ${this.replica.registers.checkpoints}`);
      return {
        takeInput: () => undefined,
        applied: () => this.calls.push("applied"),
        stop: () => this.calls.push("stop"),
      };
    },
    reportPower: (state) => this.calls.push(state),
    inject: (payloads) => this.injected.push(...payloads),
    defer: (act) => act(),
  });

  observe(host: Partial<FeederHost> = {}): void {
    this.feeder.observe({ running: true, lastEntry: 0, follower: null, completed: 0, ...host }, 0);
  }

  acknowledge(received = this.replica.registers.exec): void {
    this.observe({ follower: { received, hasMachine: true, copyRateKBps: 0 } });
  }

  execute(standby?: Replica): MachineResult {
    const payloads = this.injected.splice(0);
    if (standby !== undefined) run(standby, payloads);
    return run(this.replica, payloads);
  }

  join(): Replica {
    this.replica.freeze();
    return new Replica(SPEC, [this.replica.readFrozen() ?? new Uint8Array(0)]);
  }
}

await t.test("the emulator starts after the inherited log", async (t) => {
  const active = new Active();
  const inherited = payloadsOf(filling(1), active.replica);
  active.observe({ lastEntry: inherited.length });
  run(active.replica, inherited);
  active.observe();
  t.same(active.calls, ["start after 1"]);
});

await t.test("a host that gets the VM back starts a new emulator", async (t) => {
  const active = new Active();
  active.observe();
  active.observe({ running: false });
  run(active.replica, payloadsOf(filling(1), active.replica));
  active.observe();
  t.same(active.calls, ["start after 0", "stop", "start after 1"]);
});

await t.test("a part of a checkpoint has no effect", async (t) => {
  const replica = new Replica(SPEC);
  const data = Buffer.alloc(PAGE_BYTES, 9);
  const disk = [{ kind: "write", lba: 3, data }, { kind: "flush" }] as const;
  const sessions = [{ kind: "data", session: 7, bytes: data }] as const;
  run(replica, [OPEN]);
  const partial = run(replica, payloadsOf(filling(1, 2, { disk, sessions }), replica).slice(0, -1));
  t.same([partial.writes, partial.outputs], [[], []]);
  const whole = run(replica, payloadsOf(filling(2, 1, { disk, sessions }), replica));
  t.same([replica.memory.page(0)[0], replica.memory.page(1)[0]], [2, 0]);
  t.equal(whole.writes.length, 1);
  t.match(whole.outputs, [{ cause: whole.exec, barrier: 1 }], "the reply waits for both");
});

await t.test("a damaged or repeated checkpoint fails the machine", async (t) => {
  const first = payloadsOf(filling(1, 1), new Replica(SPEC));
  const damaged = [
    Buffer.alloc(0),
    Buffer.alloc(13, 99),
    encodePiece({ kind: "end", phase: "serving" }),
    encodePiece({ kind: "copy", from: 0, to: 1, change: Buffer.alloc(9, 1) }),
  ];
  const logs = [
    [...first, ...first],
    ...damaged.map((bytes) => [{ kind: "checkpoint", bytes } as const]),
  ];
  for (const log of logs) t.match(run(new Replica(SPEC), log).trap, { why: /damaged checkpoint/ });
});

await t.test("a join ends under a guest that rewrites all its memory", async (t) => {
  const active = new Active();
  run(active.replica, payloadsOf(filling(1), active.replica));
  const standby = active.join();
  active.acknowledge();
  let byte = 1;
  for (let round = 0; round < 100 && standby.registers.copiedTo < SPEC.pages; round += 1) {
    if (active.calls.splice(0).length > 0) {
      byte += 1;
      active.offer(filling(byte));
    }
    active.execute(standby);
    active.acknowledge();
  }
  t.equal(standby.registers.copiedTo, SPEC.pages);
  t.ok(contentsOf(standby.memory).equals(contentsOf(active.replica.memory)));
});

await t.test("a copy never undoes a checkpoint", async (t) => {
  const active = new Active();
  run(active.replica, payloadsOf(filling(1, 1), active.replica));
  active.observe();
  active.offer(filling(2, 1));
  const standby = active.join();
  for (let round = 0; round < 3; round += 1) {
    active.acknowledge();
    active.execute(standby);
  }
  t.equal(standby.memory.page(0)[0], 2);
});

await t.test("the guest waits for a link that carries nothing", async (t) => {
  const active = new Active();
  active.acknowledge();
  active.offer(filling(1));
  for (const received of [0, undefined]) {
    for (let round = 0; round < 50; round += 1) {
      active.execute();
      active.acknowledge(received);
    }
    t.equal(active.calls.includes("applied"), received !== 0);
  }
});

await t.test("the window fills a link that changes, and keeps its queue short", async (t) => {
  const window = new LogWindow();
  const ackTimes: number[] = [];
  const follower = { received: 0, hasMachine: true, copyRateKBps: 0 };
  let now = 0;
  let freeAt = 0;
  for (const [linkKBps, roundTripMs, guestKBps] of [
    [100_000, 1, 200],
    [100, 10, 200],
    [100, 10, 50_000],
    [4_000, 200, 50_000],
  ] as const) {
    const seen = { bytes: 0, queueMs: 0, dueAt: now };
    for (const end = now + 10_000; now < end; now += 2) {
      while ((ackTimes[follower.received] ?? end) <= now) follower.received += 1;
      if (window.room(follower, now) === 0 || now < seen.dueAt) continue;
      freeAt = Math.max(freeAt, now) + 12_000 / linkKBps;
      window.logged(ackTimes.push(freeAt + roundTripMs), 12_000, now);
      // The window has the first half of the time to adapt.
      if (end - now <= 5_000) seen.bytes += 12_000;
      seen.queueMs = Math.max(seen.queueMs, freeAt - now);
      seen.dueAt = now + 12_000 / guestKBps;
    }
    const share = seen.bytes / 5_000 / Math.min(linkKBps, guestKBps);
    t.ok(seen.queueMs < 500 && share > 0.8, `queue ${seen.queueMs} ms, share ${share}`);
  }
});

await t.test("input is acknowledged only as fast as the guest consumes it", async (t) => {
  const replica = new Replica(SPEC);
  const segments = [{ session: 7, position: 1, bytes: Buffer.alloc(300_000) }];
  t.match(run(replica, [OPEN, { kind: "input", segments }]).receives, [{ position: 262_145 }]);
  const sessions = [{ kind: "consumed", session: 7, position: 100_001 }] as const;
  t.match(run(replica, payloadsOf(filling(0, 0, { sessions }), replica)).receives, [
    { position: 300_001 },
  ]);
  t.equal(replica.registers.streams.get(7)?.bytes.length, 200_000);
});

await t.test("changes reproduce any series of writes", async (t) => {
  const random = forkRandom(1, "writes");
  const memory = new Memory(8);
  const working = new WorkingMemory(memory);
  const model = Buffer.alloc(8 * PAGE_BYTES);
  for (let round = 0; round < 30; round += 1) {
    for (let left = random.below(200); left > 0; left -= 1) {
      const bytes = Buffer.alloc(random.below(left % 20 === 0 ? 9_000 : 9), random.below(3));
      const offset = random.below(model.length - bytes.length + 1);
      working.write(offset, bytes);
      model.set(bytes, offset);
    }
    for (const change of [...memory.changesTo(working.cut())]) memory.apply(change);
    t.ok(contentsOf(memory).equals(model));
  }
});

await t.test("a shutdown takes effect once its writes are durable", async (t) => {
  const disk = [{ kind: "write", lba: 3, data: Buffer.alloc(PAGE_BYTES, 9) }] as const;
  for (const phase of ["rebooting", "off"] as const) {
    const active = new Active();
    active.observe();
    active.offer(filling(0, 0, { disk, phase }));
    active.execute();
    active.observe();
    t.same(active.calls.splice(0), ["start after 0"]);
    active.observe({ completed: 1 });
    t.equal(active.feeder.powerOn(), phase === "off");
    const wait = phase === "off" ? ["off"] : [];
    t.same(active.calls.splice(0), ["applied", "stop", ...wait, "rebooting", "start after 1"]);
    for (const next of ["starting", "serving"] as const) {
      active.offer(filling(1, 1, { phase: next }));
      active.execute();
      active.observe({ completed: 1 });
    }
    t.same(active.calls, ["applied", "applied", "on"], "it is on once the replica takes clients");
  }
});

await t.test("a reboot keeps no memory and no connection", async (t) => {
  const replica = new Replica(SPEC);
  run(replica, [...payloadsOf(filling(1), replica), OPEN, { ...OPEN, session: 8 }]);
  const sessions = [{ kind: "fin", session: 8 }] as const;
  const last = payloadsOf(filling(0, 0, { sessions, phase: "rebooting" }), replica);
  const { outputs } = run(replica, [...last, { ...OPEN, session: 9 }]);
  t.same(
    outputs.map(({ session, what }) => `${session} ${what}`),
    ["8 fin", "7 reset", "9 accept", "9 reset"],
  );
  t.same([replica.registers.streams.size, replica.memory.page(0)[0]], [0, 0]);
});

await t.test("the memory of a boot reaches the replica in parts", async (t) => {
  const memory = new Memory(2_500);
  const working = new WorkingMemory(memory);
  const model = Buffer.alloc(memory.pages * PAGE_BYTES, "eleven byte");
  working.beginBoot();
  working.write(5, model.subarray(5));
  working.write(0, model.subarray(0, 5));
  const sizes: number[] = [];
  while (working.isBooting) {
    const pages = working.cutBoot();
    sizes.push(pages.size);
    t.ok(working.read(0, model.length).equals(model));
    for (const change of [...memory.changesTo(pages)]) memory.apply(change);
  }
  t.same(sizes, [1_024, 1_024, 452]);
  t.ok(contentsOf(memory).equals(model));
});
