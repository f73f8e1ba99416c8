/** What injected faults do to a real disk file and to a host's clock readings. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { sumOfBlock } from "../../../node/core/block-sum.ts";
import { type DiskFault, HEALTHY } from "../../../node/core/faults/hardware.ts";
import { SkewedClock } from "../../../node/core/faults/skewed-clock.ts";
import { BLOCK_SIZE } from "../../../node/core/units.ts";
import { openHostDisk } from "../../../node/io/shared/disk/host-disk.ts";
import { HostHardware } from "../../../node/io/shared/disk/host-hardware.ts";

const OWNER = { cluster: "c-1", host: "a", vm: "vm1", volumes: [{ id: 0, blocks: 64 }] };
const block = (fill: number): Uint8Array => new Uint8Array(BLOCK_SIZE).fill(fill);

function open(t: Test) {
  const path = join(t.testdir(), "disk");
  const reports: unknown[] = [];
  const hardware = new HostHardware({ event: (_what, fields) => void reports.push(fields) });
  const device = hardware.openDisk(path, null);
  t.teardown(() => device.close());
  return {
    hardware,
    device,
    reports,
    inject: (disk: DiskFault) => hardware.set({ ...HEALTHY, disk }),
    flush: () => new Promise((resolve) => device.flush(resolve)),
    /** The first byte of each block in the file. */
    stored: () => [...readFileSync(path)].filter((_, at) => at % BLOCK_SIZE === 0),
  };
}

await t.test("a failed disk works again after a reload, repaired or blank", async (t) => {
  const { hardware, device, inject, reports } = open(t);
  const disk = await openHostDisk(device, OWNER);
  const write = (data: Uint8Array) =>
    new Promise((done) =>
      disk.commit([{ op: "block", volume: 0, lba: 3, data, sum: sumOfBlock(data) }], done),
    );
  const read = () => new Promise((done) => disk.readBlocks(0, [3], done));
  const reload = () => new Promise((done) => disk.reload(done));
  const holding = (fill: number) => [{ sum: sumOfBlock(block(fill)), isBad: false }];
  await write(block(1));
  inject({ kind: "error", on: ["write"], code: "ENOSPC" });
  t.equal(await write(block(2)), "ENOSPC");
  t.match(reports, [{ diskCalls: 1 }]);
  t.same(await read(), { error: "ENOSPC" }, "stale data is not returned");
  t.match(await reload(), { error: /ENOSPC/ });
  inject({ kind: "none" });
  t.equal(await write(block(3)), "ENOSPC", "a lost write is not forgotten before a reload");
  await reload();
  t.match(await read(), holding(1));

  hardware.swapDisk();
  t.equal(await write(block(4)), "ENODEV");
  t.match(await reload(), { contents: { page: { starts: 0 } } });
  t.match(await read(), holding(0));
  t.equal(await write(block(5)), null);
});

for (const fault of [{ kind: "stall" }, { kind: "slow", ms: 3_600_000 }] as const) {
  await t.test(`${fault.kind}: a flush waits, and completes when healed`, async (t) => {
    const { device, inject, flush, stored } = open(t);
    inject(fault);
    device.write(0, block(1));
    const flushed = flush();
    t.same([stored(), device.isIdle], [[], false]);
    inject({ kind: "none" });
    t.same([await flushed, stored()], [null, [1]]);
  });
}

await t.test("a lost flush succeeds without reaching the file", async (t) => {
  const { device, inject, flush, stored } = open(t);
  inject({ kind: "lost-flushes" });
  device.write(0, block(1));
  t.same([await flush(), device.read(0, 1)[0], stored()], [null, 1, []]);
});

await t.test("exactly one write is misdirected", async (t) => {
  const { device, inject, flush, stored } = open(t);
  inject({ kind: "misdirected", from: BLOCK_SIZE, onto: BLOCK_SIZE });
  for (const lba of [0, 1, 2, 3]) device.write(lba * BLOCK_SIZE, block(10 + lba));
  t.same([await flush(), stored()], [null, [10, 12, 0, 13]]);
});

await t.test("a skewed clock stays continuous, and its readings map back", async (t) => {
  const clock = new SkewedClock();
  clock.set({ jumpMs: -500, rate: 2 }, 100);
  t.same([clock.monotonic(100), clock.monotonic(150), clock.wall(150, 9_000)], [100, 200, 8_550]);
  clock.set(HEALTHY.clock, 200);
  t.same([clock.monotonic(200), clock.monotonic(250), clock.wall(250, 9_000)], [300, 350, 9_100]);
  const trueTimes = [50, 200, 350].map((reading) => clock.trueTimeOf(reading));
  t.same(trueTimes, [50, 150, 250]);
});
