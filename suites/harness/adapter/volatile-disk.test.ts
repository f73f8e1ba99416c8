/** What a server's disk holds after a power loss, and how its faults affect flushes. */
import { closeSync, openSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { VolatileDisk } from "../../../harness/systems/adapter/devices/volatile-disk.ts";
import { forkRandom } from "../../../harness/workload/forked-random.ts";

const SIZE = 16 * 4_096;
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
    if (!disk.read(0, SIZE).equals(current)) wrong += 1;
  }
  t.equal(wrong, 0);
  t.equal(disk.erase(), 16);
  t.same(disk.read(0, SIZE), Buffer.alloc(SIZE));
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
    return `${state}, ${disk.read(0, 1)[0] === count ? "kept" : "lost"}`;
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
