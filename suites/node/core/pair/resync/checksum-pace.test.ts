/** A resync's target sends checksums ahead of the copy, without flooding a source that has work. */
import t from "tap";
import { ResyncTarget } from "../../../../../node/core/pair/state/resync-target.ts";

const EXTENTS = 4_000;

/** The extents whose checksums leave in 100 ms, if the source acknowledges each frame at once. */
function extentsSent(storedPerMs: number): number {
  const target = new ResyncTarget();
  const blocks = Array.from({ length: storedPerMs }, (_, lba) => [lba, 0] as const);
  target.merged([{ volume: 0, extents: Array.from({ length: EXTENTS }, (_, at) => at) }]);
  let sent = 0;
  for (let now = 0; now < 100; now += 1) {
    if (storedPerMs > 0) target.stored(0, blocks, now);
    for (let run = target.takeRun(now); run !== undefined; run = target.takeRun(now)) {
      sent += run.count;
      target.runAcknowledged(now);
    }
  }
  return sent;
}

t.equal(extentsSent(0), EXTENTS, "nothing limits them while no block differs");
t.equal(extentsSent(8), 144, "beside a copy of 33 MB/s they are paced");
t.ok(extentsSent(320) > 500, "they stay ahead of a copy of 1.3 GB/s, which takes 500 extents");
