/** The burst of writes that begins a warm-up. */
import t from "tap";
import { BurstPacer } from "../../../harness/workload/probe/burst.ts";

const BURST = { writes: 100, withinMs: 1_000 };

/** Counts the writes that one write of the timetable sets off. */
function extraWrites(latencyMs: number, kind: "ok" | "fail" = "ok", waiting = 0): number {
  let now = 0;
  const pacer = new BurstPacer({ now: () => now }, BURST);
  for (let count = 0; count < waiting; count += 1) pacer.sent();
  for (let count = 0; ; count += 1) {
    pacer.sent();
    now += 1_000 * latencyMs;
    if (!pacer.ended({ kind })) return count;
  }
}

t.equal(extraWrites(1), 100, "a quick system gets all the writes");
t.equal(extraWrites(100), 9, "a slow one gets those that fit in the time");
t.equal(extraWrites(1, "fail"), 0, "a failure is not repeated");
t.equal(extraWrites(1, "ok", 2), 0, "a system that is busy already gets no more");
