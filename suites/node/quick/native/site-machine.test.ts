/** A native guest's copy at a recovery site, on a host that the test steps. */
import { setImmediate } from "node:timers/promises";
import t from "tap";
import { forkRandom } from "../../../../harness/workload/random/forked-random.ts";
import type { CopyReply, CopyRequest } from "../../../../node/core/dr/contract/messages.ts";
import type { GuestWrite } from "../../../../node/core/machine/entry.ts";
import { BLOCK_SIZE } from "../../../../node/core/units.ts";
import { NO_TRAFFIC } from "../../../../node/native/program.ts";
import { SiteMachine } from "../../../../node/native/site-machine.ts";
import { MirroredVolume, type StoredVolume } from "../../../../node/native/volume.ts";
import { storedOf } from "../../../support/native.ts";

/** More than the journal's cache and one block of its index. */
const BLOCKS = 1_100;
const nothing = (): void => undefined;
const filled = (byte: number) => new Uint8Array(BLOCK_SIZE).fill(byte);
const assign = (role: "active" | "released" | "replica"): CopyRequest => ({
  kind: "assign",
  to: { role, epoch: 2, isForced: false, hasUnshipped: false },
  lineage: "own",
});

function guestOn(stored: StoredVolume) {
  const volume = new MirroredVolume({ id: 0, blocks: BLOCKS }, stored, nothing);
  return {
    volume,
    isServing: false,
    start: nothing,
    stop: (done: () => void) => done(),
    run: () => ({
      ...NO_TRAFFIC,
      exec: 0,
      trap: null,
      writes: volume.take(0),
      flushes: volume.flushes,
    }),
    settle: (completed: number) => volume.settle(completed),
    flush: (done: () => void) => volume.flush(done),
    wake: nothing,
    setFrozen: nothing,
    fail: nothing,
  };
}

class Host {
  readonly writes: GuestWrite[];
  readonly replies: CopyReply[] = [];
  readonly machine: SiteMachine;
  guest: ReturnType<typeof guestOn> | undefined;
  largestRun = 0;
  isDiskStalled = false;
  /** A read's result arrives one step late. */
  readonly #answers: (() => void)[] = [];

  constructor(writes: GuestWrite[] = []) {
    this.writes = writes;
    const openVolume = (id: number): StoredVolume => ({
      ...storedOf([]),
      read: (first, count, done) =>
        storedOf(writes.filter(({ volume }) => volume === id)).read(first, count, (bytes) =>
          this.#answers.push(() => done(bytes)),
        ),
    });
    const createGuest = () => {
      this.guest = guestOn(openVolume(0));
      return this.guest;
    };
    this.machine = new SiteMachine({
      guestBlocks: BLOCKS,
      openVolume,
      checksums: () => [],
      createGuest,
      wake: nothing,
      revokeRoute: nothing,
    });
    this.machine.start();
  }

  async step(request?: CopyRequest): Promise<void> {
    const answers = this.#answers.splice(0);
    const result = this.machine.run(request ? [{ kind: "dr", request, i: 1, t: 0 }] : []);
    this.writes.push(...result.writes);
    this.replies.push(...(result.replies ?? []));
    this.largestRun = Math.max(this.largestRun, result.writes.length);
    if (!this.isDiskStalled) this.machine.settle(this.writes.at(-1)?.number ?? 0);
    for (const answer of answers) answer();
    await setImmediate();
  }

  async reply(request?: CopyRequest): Promise<CopyReply | undefined> {
    await this.step(request);
    for (let left = 200; left > 0 && this.replies.length === 0; left -= 1) await this.step();
    return this.replies.shift();
  }

  async receive(byte: number): Promise<void> {
    for (let first = 0; first < BLOCKS; first += 100) {
      const slots = Array.from({ length: 100 }, (_, index) => first + index);
      const blocks = slots.map((slot) => ({ lba: BLOCKS - 1 - slot, data: filled(byte) }));
      const commit = first + 100 < BLOCKS ? null : { dataEpoch: 1, lineage: "far", count: BLOCKS };
      await this.reply({ kind: "stage", blocks, slots, commit });
    }
  }

  /** The distinct contents of the guest's blocks. */
  versions(): string {
    const own = this.writes.filter(({ volume }) => volume === 0);
    return [...new Set(new Map(own.map(({ lba, data }) => [lba, data[0]])).values())].join("+");
  }
}

async function activeHost() {
  const host = new Host();
  await host.reply(assign("active"));
  const early = await host.reply({ kind: "start" });
  const { guest } = host;
  if (guest === undefined) throw new Error("the guest did not start");
  guest.isServing = true;
  return { host, volume: guest.volume, early, late: await host.reply() };
}

await t.test("a power loss in a large batch leaves the old copy or the new one", async (t) => {
  const host = new Host();
  await host.receive(1);
  const before = host.writes.length;
  await host.receive(2);
  t.ok(host.largestRun <= 256, "the batch is written in pieces");
  const random = forkRandom(1, "power");
  const found = { raw: new Set<string>(), recovered: new Set<string>() };
  for (let cut = before; cut < host.writes.length; cut += 277) {
    const open = host.writes[cut]?.epoch;
    const left = host.writes
      .slice(0, cut)
      .filter(({ epoch }) => epoch !== open || random.below(2) === 0);
    const rebooted = new Host(left);
    found.raw.add(rebooted.versions());
    await rebooted.reply({ kind: "inspect" });
    found.recovered.add(rebooted.versions());
  }
  t.match([...found.raw].join(), "+", "without the journal, some copies are mixed");
  t.same([...found.recovered], ["1", "2"]);
});

await t.test("a large batch waits for a slow disk", async (t) => {
  const host = new Host();
  await host.receive(1);
  const before = host.writes.length;
  host.isDiskStalled = true;
  const commit = { dataEpoch: 1, lineage: "far", count: BLOCKS };
  t.equal(await host.reply({ kind: "stage", blocks: [], slots: [], commit }), undefined);
  t.ok(host.writes.length - before < 768, "less than 3 MiB are queued");
  host.isDiskStalled = false;
  t.ok(await host.reply());
});

await t.test("a promotion ends when the program serves", async (t) => {
  const { early, late } = await activeHost();
  t.same([early, late?.record.role], [undefined, "active"]);
});

await t.test("a site that boots as active reports its role without its program", async (t) => {
  const host = new Host((await activeHost()).host.writes);
  t.has(await host.reply({ kind: "inspect" }), { record: { role: "active" }, needsStart: true });
  t.equal(host.guest, undefined);
});

await t.test("a site steps down while its program is still starting", async (t) => {
  const host = new Host();
  await host.reply(assign("active"));
  t.equal(await host.reply({ kind: "start" }), undefined);
  t.has(await host.reply(assign("replica")), { record: { role: "replica" }, needsStart: false });
});

await t.test("a read for the catch-up returns a write that overtook it", async (t) => {
  const { host, volume } = await activeHost();
  await host.step({ kind: "read", lbas: [0] });
  volume.write(0, filled(7), () => volume.flush(nothing));
  t.equal((await host.reply())?.blocks?.[0]?.data[0], 7);
});

await t.test("a planned move keeps unsynced writes, and takes none after them", async (t) => {
  const { host, volume } = await activeHost();
  volume.write(0, filled(7), nothing);
  t.equal((await host.reply(assign("released")))?.record.role, "released");
  volume.write(0, filled(8), () => volume.flush(nothing));
  await host.step();
  t.same([host.versions(), host.machine.isServing], ["7", false]);
  t.ok(
    host.writes.every(({ number }, index) => number === index + 1),
    "one numbering",
  );
});
