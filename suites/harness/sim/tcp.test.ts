/**
 * Tests the model of TCP's loss recovery (`LossyConnection`): how long a lost segment delays each
 * message, on a path with a round trip of 20 ms.
 */
import t from "tap";
import { createClock } from "../../../harness/bed/sim/clock.ts";
import { LossyConnection, type Way } from "../../../harness/bed/tcp/connection.ts";
import { forkRandom } from "../../../harness/workload/random/forked-random.ts";

type Message = readonly [atMs: number, bytes: number, way?: Way];
const THREE_SEGMENTS = 4_200;

/**
 * Sends the messages, and returns the time in milliseconds at which each leaves the model. `isLost`
 * selects the transmissions to drop by their number, from 1.
 */
function leavingTimes(isLost: (nth: number) => boolean, ...messages: readonly Message[]): number[] {
  const clock = createClock(forkRandom(1, "ties"));
  let transmissions = 0;
  const connection = new LossyConnection({
    now: () => clock.now() / 1_000,
    after: (ms, act) => clock.after(Math.ceil(1_000 * ms), act),
    random: () => (isLost(++transmissions) ? 0 : 0.99),
    pathOf: () => ({ delayMs: 10, lossPercent: 1 }),
  });
  const times: number[] = [];
  for (const [atMs, bytes, way = "forward"] of messages)
    clock.at(1_000 * atMs, () => connection.send(way, bytes, (at) => times.push(at)));
  while (clock.next() !== null) clock.step();
  return times;
}

const losing =
  (...lost: number[]) =>
  (nth: number) =>
    lost.includes(nth);

await t.test("without a loss nothing waits", async (t) => {
  t.same(leavingTimes(losing(), [0, THREE_SEGMENTS], [5, 100]), [0, 5]);
});

await t.test("a later segment shows the gap, and waits behind it", async (t) => {
  t.same(leavingTimes(losing(1), [0, 100], [25, 100]), [45, 45], "a heartbeat");
  t.same(leavingTimes(losing(1), [0, THREE_SEGMENTS]), [31], "after the reordering window");
  t.same(leavingTimes(losing(1), [0, 2 * THREE_SEGMENTS]), [20], "at once after three");
});

await t.test("only a silent connection waits for the timer, which doubles", async (t) => {
  t.same(leavingTimes(losing(1), [0, 100]), [220]);
  t.same(leavingTimes(losing(3), [0, THREE_SEGMENTS]), [240]);
  t.same(leavingTimes(losing(1, 2, 3), [0, 100]), [220 + 220 + 440]);
});

await t.test("a tail loss probe finds the loss of the second of two segments", async (t) => {
  const two: Message[] = [
    [0, 100],
    [1, 100],
  ];
  t.same(leavingTimes(losing(2), ...two), [0, 47]);
  t.same(
    leavingTimes(losing(2), ...two, [11, 100, "backward"]),
    [0, 11, 241],
    "unless a reply leaves one",
  );
});

await t.test("under heavy loss every message still leaves, in order", async (t) => {
  const random = forkRandom(1, "loss");
  const messages = Array.from(
    { length: 300 },
    (_, index): Message => [7 * index, 1 + random.below(9_000)],
  );
  const times = leavingTimes(() => random.below(10) < 2, ...messages);
  t.equal(times.length, messages.length);
  t.same(
    times,
    times.toSorted((left, right) => left - right),
  );
});
