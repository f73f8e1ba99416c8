/**
 * Tests the yes, no or undecided of `faultline limits` on synthetic samples, and its search for the
 * limit: the distance at which an objective first fails.
 *
 * A point is the measurements at one distance. These have no count of round trips, so their
 * samples decide as they are. parts.test.ts tests the estimate.
 */
import t from "tap";
import { decide } from "../../../../chaos/uses/distance/decision/decision.ts";
import { findingsOf } from "../../../../chaos/uses/distance/decision/findings.ts";
import { nextLook } from "../../../../chaos/uses/distance/measurement/looks.ts";
import { objectivesOf } from "../../../../chaos/uses/distance/question/settings.ts";
import { nextRtt } from "../../../../chaos/uses/distance/search.ts";
import { forkRandom } from "../../../../harness/workload/random/forked-random.ts";
import { DOUBTS } from "../../../../reports/limits/curves.ts";
import { answerOf, reasonsOf } from "../../../../reports/limits/direct-answer.ts";
import type { Measurement, Sweep } from "../../../../reports/limits/sweep.ts";
import { warningsOf } from "../../../../reports/limits/warnings.ts";
import { MEASURED, point, sweepOf } from "./support.ts";

const P99 = objectivesOf(["write p99 < 15ms"]);
const series = (length: number, isSlow: (index: number) => boolean = () => false): number[] =>
  Array.from({ length }, (_, index) => (isSlow(index) ? 300 : 7));
const decided = (more: Partial<Measurement>, objectives = P99) =>
  decide(point(5, more), objectives);

await t.test("a p99 needs 349 samples for a yes, but few for a no", async (t) => {
  t.has(decided({ writesMs: series(348) }), { answer: "undecided", why: DOUBTS.few });
  t.has(decided({ writesMs: series(349) }), { answer: "yes", margin: 8 / 15 });
  t.has(decided({ writesMs: series(500, (it) => it === 9) }), { why: DOUBTS.close });
  t.has(decided({ writesMs: series(100, (it) => it % 10 === 0) }), { answer: "no" });
});

await t.test("slow samples in one burst count as one", async (t) => {
  t.equal(decided({ writesMs: series(4_000, (it) => it % 200 === 0) }).answer, "yes");
  t.equal(decided({ writesMs: series(4_000, (it) => it < 20) }).answer, "undecided");
});

await t.test("an open loop must run long enough to meet a stall, and must keep up", async (t) => {
  const openLoop = { perSecond: 100, meanStallMs: 200 };
  t.equal(decided({ openLoop, writesMs: series(2_000) }).why, DOUBTS.few);
  t.equal(decided({ openLoop, writesMs: series(10_000) }).answer, "yes");
  const writesMs = series(10_000).map((ms, index) => ms + index / 100);
  t.equal(decided({ openLoop, writesMs }, objectivesOf(["write p50 < 1s"])).answer, "undecided");
});

await t.test("a system that just misses its objective seldom gets a yes", async (t) => {
  const random = forkRandom(1, "stalls");
  const yeses = (perMille: number): number =>
    Array.from({ length: 200 }, () =>
      decided({ writesMs: series(2_000, () => random.below(1_000) < perMille) }),
    ).filter(({ answer }) => answer === "yes").length;
  t.ok(yeses(11) <= 4);
  t.ok(yeses(2) >= 180);
});

await t.test("a time that does not vary has no undecided band", async (t) => {
  const answers = ["6.99ms", "7.01ms"].map(
    (bound) => decided({}, objectivesOf([`write p99 < ${bound}`])).answer,
  );
  t.same(answers, ["no", "yes"]);
});

await t.test(
  "modelled loss is uncertain in how often requests wait, not in the rest",
  async (t) => {
    const withOneSlowIn = (count: number, modelledLoss = 0.1) =>
      decided({ modelledLoss, writesMs: series(20_000, (index) => index % count === 0) });
    t.same(
      [50, 80, 130, 250].map((count) => withOneSlowIn(count).answer),
      ["no", "undecided", "undecided", "yes"],
    );
    t.match(withOneSlowIn(130), { doubt: "tail", remedy: /--ssh/ });
    t.same(
      [80, 130].map((count) => withOneSlowIn(count, 0).answer),
      ["no", "yes"],
    );
  },
);

await t.test("throughput has an undecided band on both sides of its bound", async (t) => {
  const answers = [850, 950, 1_000, 1_050, 1_150].map(
    (writesPerSecondAt32) =>
      decided({ writesPerSecondAt32 }, objectivesOf(["throughput > 1000/s"])).answer,
  );
  t.same(answers, ["no", "undecided", "undecided", "undecided", "yes"]);
});

await t.test("a single sample cannot give a close yes", async (t) => {
  t.equal(decided({ downtimeMs: 250 }, objectivesOf(["downtime < 260ms"])).doubt, "single");
});

await t.test("a broken requirement is a no, unless it could not be checked", async (t) => {
  t.equal(decided({ falseFailovers: 1 }).answer, "no");
  t.equal(decided({ incomplete: "any words" }).answer, "no");
  t.equal(decided({ incomplete: "any words", isUnchecked: true }).answer, "undecided");
});

await t.test("the load must leave room on the link, for itself and for a resync", async (t) => {
  const openLoop = { perSecond: 1, meanStallMs: 0 };
  const using = (needed: number) => ({ openLoop, bandwidth: { needed, link: 1_000 } });
  const answers = [900, 990, 1_000].map((needed) => decided(using(needed)).answer);
  t.same(answers, ["yes", "undecided", "no"]);
  const resync = { dataBytes: 1e6, copiedBytes: 1e3, ms: 1_000, needed: 700 };
  t.equal(decided({ ...using(700), resync }).answer, "yes");
  for (const without of [{ ms: null }, { needed: 1_000 }])
    t.has(decided({ ...using(700), resync: { ...resync, ...without } }), {
      answer: "no",
      objective: "room for a resync",
    });
  const borrowed = decided({ ...using(700), resync }, objectivesOf(["resync < 30m"]));
  t.equal(borrowed.answer, "no", "a copy gets no more than the load leaves");
});

await t.test("sampling on a real bed stops early, and seldom gives a false yes", async (t) => {
  const random = forkRandom(2, "looks");
  const bed = { isRealTime: true };
  const sampling = { bed, samples: 500, objectives: P99, isAdaptive: true, isAsked: true };
  const sampled = (isSlow: (index: number) => boolean): Measurement => {
    const measured = point(5, { writesMs: [] });
    const { writesMs } = measured;
    for (
      let goal = nextLook(sampling, measured, "write", 0);
      goal !== null;
      goal = nextLook(sampling, measured, "write", goal)
    )
      while (writesMs.length < goal) writesMs.push(isSlow(writesMs.length) ? 300 : 7);
    return measured;
  };
  const counts = [0, 1, 2].map(
    (slow) => sampled((index) => index % 100 === 0 && index < 100 * slow).writesMs.length,
  );
  t.same(counts, [349, 664, 838]);
  const answers = Array.from(
    { length: 100 },
    () =>
      decide(
        sampled(() => random.below(1_000) < 10),
        P99,
      ).answer,
  );
  t.ok(answers.filter((answer) => answer === "yes").length <= 7, "at a true share of exactly 1 %");
});

await t.test("a busy machine still gives an answer if the margin dwarfs its noise", async (t) => {
  const overload = ["busy"];
  const spread = (from: number, to: number): number[] =>
    Array.from({ length: 500 }, (_, index) => from + ((to - from) * ((37 * index) % 100)) / 100);
  t.equal(decided({ overload, writesMs: spread(7, 10) }).answer, "yes");
  t.equal(decided({ overload, writesMs: spread(7, 16) }).why, DOUBTS.busy);
  t.equal(decided({ overload, writesMs: spread(20, 60) }).why, DOUBTS.busy);
  t.equal(decided({ overload, writesMs: spread(60, 70) }).answer, "no");
  t.equal(decided({ overload, falseFailovers: 1 }).why, DOUBTS.busy);
});

await t.test(
  "a bed whose loss is inexact gives only answers that its error cannot turn",
  async (t) => {
    const firewall = { inexactLoss: { by: "firewall", percent: 1 } } as const;
    t.equal(decided(firewall).why, DOUBTS.firewall);
    t.equal(decided(firewall, objectivesOf(["write p99 < 22ms"])).answer, "yes");
    const writesMs = series(500, (it) => it % 10 === 0);
    t.equal(decided({ ...firewall, writesMs }).answer, "no");
    const stalls = { inexactLoss: { by: "stalls", percent: 1 } } as const;
    t.equal(decided({ ...stalls, writesMs }).why, DOUBTS.stalls);
    t.equal(decided(stalls, objectivesOf(["write p99 < 5ms"])).answer, "no");
  },
);

await t.test("replies larger than TCP's first window get a warning", async (t) => {
  const warningsAt = (largestBurst: number) =>
    warningsOf(
      findingsOf(sweepOf([point(5, { largestBurst })], { rttsMs: [4], basis: MEASURED }), P99),
    );
  t.same(warningsAt(14_000), []);
  t.match(warningsAt(300_000), [/300 kB .* 4 more round trips/]);
});

await t.test("one distance gets a direct answer, and how far it holds", async (t) => {
  const asked = { rttsMs: [4], unit: "km" } satisfies Partial<Sweep>;
  const findings = findingsOf(sweepOf([point(5), point(20)], asked), P99);
  t.equal(answerOf(findings), "272 km: yes");
  t.match(reasonsOf(findings), [/with 8 ms to spare.* holds up to about 816 km/]);
  const slow = point(5, { level: 3, writesMs: series(500, () => true) });
  const both = sweepOf([point(5), slow], { ...asked, levels: [2, 3] });
  t.equal(answerOf(findingsOf(both, P99)), "272 km: yes at Level 2, no at Level 3");
  const unsafe = sweepOf([point(5), point(20, { violations: ["lost"] })], asked);
  t.equal(answerOf(findingsOf(unsafe, P99)), "272 km: no");
});

await t.test("a URL that does not slow down with distance proves nothing", async (t) => {
  const answer = (trips: number): string => {
    const points = [5, 20].map((rtt) => {
      const ms = Array<number>(500).fill(1 + trips * rtt);
      return point(rtt, { requests: { ms, ownMs: 0, failed: 0 } });
    });
    const sweep = sweepOf(points, { rttsMs: [4], given: "rtt", isExternal: true });
    return answerOf(findingsOf(sweep, objectivesOf(["request p99 < 1s"])));
  };
  t.same([0, 2].map(answer), ["4 ms round trip: undecided", "4 ms round trip: yes"]);
});

await t.test("the search closes in on a straight line, a bend and a cliff", async (t) => {
  const shapes: Record<string, (rtt: number) => Partial<Measurement>> = {
    line: () => ({}),
    bend: (rtt) => ({ writesMs: Array<number>(500).fill(15 * (rtt / 13) ** 2) }),
    cliff: (rtt) => ({ writesMs: series(500), falseFailovers: rtt > 13 ? 1 : 0 }),
  };
  for (const [name, shape] of Object.entries(shapes)) {
    const measure = (set: number): Measurement => point(set, { setRttMs: set, ...shape(set) });
    const sweep = sweepOf([0, 40].map(measure), { rttsMs: [0, 40] });
    for (let rtt = nextRtt(sweep, 2, P99); rtt !== null; rtt = nextRtt(sweep, 2, P99))
      sweep.measurements.push(measure(rtt));
    const { rttMs = 0, low = 0, high = 0 } = findingsOf(sweep, P99).curves[0]?.limit ?? {};
    t.ok(
      Math.abs(rttMs - 13) <= 2 && low <= 13.01 && high >= 12.99,
      `${name}: ${low} ${rttMs} ${high}`,
    );
  }
});

await t.test("a percentile that can expect a lost retransmission allows for it", async (t) => {
  const lossy = { modelledLoss: 2, writesMs: series(6_000) };
  const answerTo = (text: string, more = lossy) => decided(more, objectivesOf([text]));
  t.has(answerTo("write p99.9 < 15ms"), { answer: "undecided", why: DOUBTS.tail });
  t.equal(answerTo("write p99.9 < 15ms", { ...lossy, modelledLoss: 0.1 }).answer, "yes");
  t.equal(answerTo("write p99.9 < 250ms").answer, "yes");
  t.equal(answerTo("write p99 < 15ms").answer, "yes");
});
