/**
 * `VolatileDisk` is the block device under an external server. Tests what it holds after a power
 * loss, and how its faults affect flushes. A tear is a power loss that keeps some unflushed
 * sectors.
 */
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { VolatileDisk } from "../../../../../harness/servers/adapter/devices/volatile-disk.ts";
import { forkRandom } from "../../../../../harness/workload/random/forked-random.ts";

const SIZE = 16 * 4_096;
/** The start of an ext4 journal of two blocks. */
const JOURNAL_HEADER = "c03b399800000004000000000000100000000002";
const ignore = (): void => undefined;

function open(t: Test): VolatileDisk {
  const fd = openSync(join(t.testdir(), "disk"), "w+");
  t.teardown(() => closeSync(fd));
  return new VolatileDisk(fd, SIZE, ignore);
}

await t.test("a power loss leaves exactly what was there at the last flush", async (t) => {
  const [disk, random] = [open(t), forkRandom(1, "disk")];
  let [flushed, current] = [Buffer.alloc(SIZE), Buffer.alloc(SIZE)];
  let wrong = 0;
  for (let step = 0; step < 2_000; step += 1) {
    const offset = random.below(SIZE);
    const bytes = Buffer.alloc(random.below(Math.min(SIZE - offset, 10_000)), step);
    disk.write(offset, bytes, ignore);
    bytes.copy(current, offset);
    if (random.below(5) === 0) {
      disk.flush(ignore);
      flushed = Buffer.from(current);
    } else if (random.below(4) === 0) {
      disk.losePower();
      current = Buffer.from(flushed);
    }
    if (!disk.bytesAt(0, SIZE).equals(current)) wrong += 1;
  }
  t.equal(wrong, 0);
  t.equal(disk.erase(), 16);
  t.same(disk.bytesAt(0, SIZE), Buffer.alloc(SIZE));
});

await t.test("only a flush that was performed makes a write durable", async (t) => {
  const disk = open(t);
  let count = 0;
  const outcome = (before: () => void, after = ignore): string => {
    let state = "waiting";
    count += 1;
    disk.setFault({ kind: "none" });
    before();
    disk.write(0, Buffer.of(count), ignore);
    disk.flush(() => {
      state = "acknowledged";
    });
    after();
    disk.losePower();
    return `${state}, ${disk.bytesAt(0, 1)[0] === count ? "kept" : "lost"}`;
  };
  const stall = (): void => disk.setFault({ kind: "stall" });
  const heal = (): void => disk.setFault({ kind: "none" });
  const hold = (): void => disk.hold();
  const slow = (): void => disk.setFault({ kind: "slow", ms: 60_000 });
  const lie = (): void => disk.setFault({ kind: "lost-flushes" });
  t.same(
    [outcome(heal), outcome(stall, heal), outcome(slow, heal)],
    Array(3).fill("acknowledged, kept"),
  );
  t.same(
    [outcome(stall), outcome(slow), outcome(hold), outcome(hold, heal)],
    Array(4).fill("waiting, lost"),
  );
  t.equal(outcome(lie), "acknowledged, lost");
});

/** A disk whose journal is in blocks 2 and 3, with every byte overwritten since its last flush. */
function overwritten(t: Test, meanwhile: (disk: VolatileDisk) => void = ignore) {
  const disk = open(t);
  const before = Buffer.alloc(SIZE, 1);
  before.write(JOURNAL_HEADER, 2 * 4_096, "hex");
  disk.write(0, before, ignore);
  disk.flush(ignore);
  disk.write(0, Buffer.alloc(SIZE, 2), ignore);
  meanwhile(disk);
  const [kept] = disk.tear(forkRandom(1, "tear"));
  disk.beginPowerLoss();
  disk.write(0, Buffer.alloc(SIZE, 3), ignore);
  disk.flush(ignore);
  disk.losePower();
  const sectors = Array.from({ length: SIZE / 512 }, (_, index) => {
    const sector = disk.bytesAt(512 * index, 512);
    if (sector.equals(Buffer.alloc(512, 2))) return "n";
    return sector.equals(before.subarray(512 * index, 512 * (index + 1))) ? "o" : "?";
  });
  return { kept, sectors: sectors.join("") };
}

await t.test("a tear keeps a seeded subset of whole sectors, outside the journal", async (t) => {
  const { kept, sectors } = overwritten(t);
  t.match(sectors, /^o{8}[on]{8}o{16}[on]+$/);
  t.match(sectors.slice(32), /on+o/, "a later sector can stay without an earlier one");
  t.equal(sectors.replaceAll("o", "").length, kept);
  t.equal(overwritten(t).sectors, sectors);
});

await t.test("a disk that skipped a flush is not torn", async (t) => {
  const { sectors } = overwritten(t, (disk) => {
    disk.setFault({ kind: "lost-flushes" });
    disk.flush(ignore);
  });
  t.match(sectors, /^o+$/);
});

await t.test("a tear of new blocks changes no other block and no other disk", async (t) => {
  const disk = open(t);
  // The first write makes the journal known. Blocks 4 and 5 have never been written.
  disk.write(2 * 4_096, Buffer.from(JOURNAL_HEADER.padEnd(1_024, "0"), "hex"), ignore);
  disk.flush(ignore);
  disk.write(4 * 4_096, Buffer.alloc(4_096, 4), ignore);
  disk.write(5 * 4_096, Buffer.alloc(4_096, 5), ignore);
  const [kept, lost] = disk.tear(forkRandom(1, "tear"));
  disk.losePower();
  const count = (block: number, byte: number): number =>
    disk.bytesAt(block * 4_096, 4_096).filter((stored) => stored === byte).length / 512;
  t.same([count(4, 4) + count(5, 5), count(4, 0) + count(5, 0)], [kept, lost]);
  t.equal(kept + lost, 16);
  const other = open(t);
  other.write(0, Buffer.alloc(4_096, 9), ignore);
  other.losePower();
  t.same(other.bytesAt(0, 4_096), Buffer.alloc(4_096), "a lost first write leaves zeros");
});

await t.test("a disk is not torn after a failed request, until it has lost power", async (t) => {
  const failOnce = (disk: VolatileDisk): void => {
    disk.setFault({ kind: "error", on: ["write"], code: "EIO" });
    t.equal(disk.errorOf("read"), 0);
    t.not(disk.errorOf("write"), 0);
    disk.setFault({ kind: "none" });
  };
  t.match(overwritten(t, failOnce).sectors, /^o+$/);
  const afterPowerLoss = overwritten(t, (disk) => {
    failOnce(disk);
    disk.losePower();
    disk.write(0, Buffer.alloc(SIZE, 2), ignore);
  });
  t.match(afterPowerLoss.sectors, /n/);
});
