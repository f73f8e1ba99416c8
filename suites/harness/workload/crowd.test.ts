/** The clients that write just before each fault of a series. */
import t from "tap";
import { Crowd } from "../../../harness/workload/probe/crowd.ts";
import { virtualClock } from "../../chaos/timeline/model-application.ts";

interface Server {
  /** It serves one write at a time. */
  readonly workMs: number;
  readonly timeoutMs: number;
  /** It refuses a write while this many are queued. */
  readonly capacity?: number;
}

/** Runs the crowd until it is full, and for a minute more. */
async function crowdAt({ workMs, timeoutMs, capacity = Infinity }: Server) {
  const clock = virtualClock();
  const seen = { queued: 0, refused: 0, slowestMs: 0 };
  let freeAt = 0;
  const crowd = new Crowd(clock, 1_000 * timeoutMs, (ended) => {
    if (seen.queued >= capacity) {
      seen.refused += 1;
      return ended({ kind: "fail" });
    }
    freeAt = Math.max(freeAt, clock.now()) + 1_000 * workMs;
    seen.queued += 1;
    seen.slowestMs = Math.max(seen.slowestMs, (freeAt - clock.now()) / 1_000);
    clock.after(freeAt - clock.now(), () => {
      seen.queued -= 1;
      ended({ kind: "ok" });
    });
  });
  crowd.start();
  const isFull = await clock.until(() => crowd.state() === "full", 60e6);
  const whenFull = seen.queued;
  await clock.until(() => false, clock.now() + 60e6);
  crowd.stop();
  const isOff = await clock.until(() => crowd.state() === "off", clock.now() + 1_000 * timeoutMs);
  return { ...seen, whenFull, hasEnded: isFull && isOff };
}

t.has(
  await crowdAt({ workMs: 5, timeoutMs: 2_000 }),
  { whenFull: 8, queued: 0, hasEnded: true },
  "a quick server has eight writes in flight",
);
t.has(
  await crowdAt({ workMs: 900, timeoutMs: 30_000 }),
  { whenFull: 3, slowestMs: 2_700, hasEnded: true },
  "an emulated one still has three, and its queue does not grow",
);
t.has(
  await crowdAt({ workMs: 900, timeoutMs: 2_000 }),
  { whenFull: 1, slowestMs: 900, hasEnded: true },
  "no write comes near its timeout",
);
const limited = await crowdAt({ workMs: 5, timeoutMs: 2_000, capacity: 4 });
t.has(limited, { whenFull: 4, hasEnded: true }, "a small pool is filled");
t.ok(limited.refused <= 8, `and is not flooded: ${limited.refused} refused`);
t.has(
  await crowdAt({ workMs: 5, timeoutMs: 2_000, capacity: 0 }),
  { refused: 1, hasEnded: true },
  "a server that is down gets one write",
);
