/** When a host tells a compose guest the time, and what it knows of that guest's clock. */
import t from "tap";
import { GuestClock } from "../../../../node/qemu/guest-clock.ts";

/** The guest runs for 20 ms of every 40. Returns its worst lag, and the one that its host saw. */
function lagsOf(doesStep: boolean) {
  const clock = new GuestClock(null);
  const worst = { trueMs: 0, seenMs: 0, steps: 0 };
  let guestMs = 0;
  for (let nowMs = 40; nowMs <= 60_000; nowMs += 40) {
    guestMs += 20;
    worst.seenMs = Math.max(worst.seenMs, nowMs - clock.stopAfter(nowMs - 40, nowMs - 20));
    worst.trueMs = Math.max(worst.trueMs, nowMs - guestMs);
    if (!clock.claimStep(nowMs)) continue;
    worst.steps += 1;
    if (!doesStep) continue;
    guestMs = nowMs;
    clock.take(guestMs, nowMs);
  }
  return worst;
}

await t.test("a guest that is paused half of the time stays close", async (t) => {
  t.match(lagsOf(true), { trueMs: 260, seenMs: 260 });
  t.ok(lagsOf(true).steps < 2 * 60);
});

await t.test("the lag of a guest that does not answer is reported in full", async (t) => {
  t.match(lagsOf(false), { trueMs: 30_000, seenMs: 30_000 });
  t.ok(lagsOf(false).steps <= 4 * 60);
});

await t.test("a takeover tells the time at once", async (t) => {
  t.ok(new GuestClock(1_000).claimStep(1_100));
});
