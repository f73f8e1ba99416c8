/** Tests the estimate of a latency from its parts, on synthetic machines of different speeds. */
import t from "tap";
import { decide } from "../../../../chaos/uses/distance/decision/decision.ts";
import { findingsOf } from "../../../../chaos/uses/distance/decision/findings.ts";
import { objectivesOf } from "../../../../chaos/uses/distance/question/settings.ts";
import { forkRandom } from "../../../../harness/workload/random/forked-random.ts";
import { describeCost } from "../../../../reports/limits/cost.ts";
import { reasonsOf } from "../../../../reports/limits/direct-answer.ts";
import type { Basis, Measurement } from "../../../../reports/limits/sweep.ts";
import { MEASURED, point, sweepOf } from "./support.ts";

const P99 = objectivesOf(["write p99 < 15ms"]);
const CALCULATED: Basis = { ...MEASURED, source: "calculated" };
const SIMULATED: Basis = { ...MEASURED, source: "simulated" };
const stating = (ms: number, medianMs?: number): Basis => ({
  ...MEASURED,
  stated: { kind: "write", ms, medianMs },
});

/** A write takes `ownMs` to 1.5 times that, plus its round trips. The proxy adds 1 ms to the link. */
function measuredOn(ownMs: number, rttMs: number, tripsOf = (_index: number) => 1): Measurement {
  const random = forkRandom(1, "machine");
  const at = (linkMs: number): number[] =>
    Array.from(
      { length: 2_000 },
      (_, index) => ownMs * (1 + random.below(500) / 1_000) + tripsOf(index) * linkMs,
    );
  const write = {
    nearRttMs: rttMs + 10,
    farRttMs: rttMs + 50,
    nearMs: at(rttMs + 11),
    farMs: at(rttMs + 51),
  };
  return point(rttMs + 1, {
    isPlain: true,
    counts: { write },
    writesMs: at(rttMs + 1),
    withoutDistance: { write: at(0) },
  });
}

function ask(measured: Measurement, basis: Basis) {
  const findings = findingsOf(
    sweepOf([measured], { bed: "local", given: "rtt", rttsMs: [measured.setRttMs], basis }),
    P99,
  );
  return { ...findings.curves[0], reason: reasonsOf(findings).join() };
}

await t.test(
  "a built-in guest gets the same estimate on a fast and on a slow, busy machine",
  async (t) => {
    for (const [ownMs, overload] of [
      [0.5, []],
      [20, ["busy"]],
    ] as const) {
      const on = (rttMs: number) => ({ ...measuredOn(ownMs, rttMs), overload: [...overload] });
      const near = ask(on(4), CALCULATED);
      t.has(near.decision, {
        answer: "yes",
        estimate: { value: 6, low: 6, high: 6 },
        holdsUpToRttMs: 13,
      });
      t.match(
        near.reason,
        /adds 4 ms to each write\. The objective holds if a write takes under 11 ms without distance/,
      );
      t.ok((near.cost?.observedMs ?? 0) > ownMs + 5, "the machine's own figure stands beside it");
      t.equal(ask(on(13.5), CALCULATED).decision?.answer, "no");
      t.equal(decide({ ...on(4), model: measuredOn(2, 4) }, P99, SIMULATED).answer, "yes");
    }
  },
);

await t.test("real processes overrule the simulator on round trips and on safety", async (t) => {
  const model = measuredOn(2, 8);
  t.equal(decide({ ...measuredOn(5, 8), model }, P99, SIMULATED).answer, "yes");
  t.equal(decide({ ...measuredOn(5, 8, () => 2), model }, P99, SIMULATED).answer, "no");
  t.equal(
    decide({ ...measuredOn(5, 8), model, violations: ["lost"] }, P99, SIMULATED).answer,
    "no",
  );
  t.equal(
    decide({ ...measuredOn(5, 8), model: { ...model, falseFailovers: 1 } }, P99, SIMULATED).answer,
    "no",
  );
});

await t.test("the user's application is measured, unless its time is stated", async (t) => {
  const slow = ask(measuredOn(20, 4), MEASURED);
  t.has(slow.decision, { answer: "no", isMissedWithoutDistance: true });
  t.match(slow.reason, /also missed without distance.*--base-latency/);
  t.equal(ask(measuredOn(20, 4), stating(10.9)).decision?.answer, "yes");
  const far = ask(measuredOn(20, 4), stating(11.1));
  t.same([far.decision?.answer, far.decision?.isMissedWithoutDistance], ["no", undefined]);
  t.equal(
    ask(measuredOn(2, 11.5), MEASURED).decision?.answer,
    "yes",
    "the proxy's delay is not distance",
  );
});

await t.test("an occasional extra round trip counts once it reaches the percentile", async (t) => {
  const withOneIn = (count: number) =>
    ask(
      measuredOn(2, 8, (index) => (index % count === 0 ? 2 : 1)),
      CALCULATED,
    );
  t.has(withOneIn(20), {
    decision: { answer: "no" },
    cost: { roundTrips: { value: 1 }, addedMs: 16 },
  });
  t.has(withOneIn(500), { decision: { answer: "yes" }, cost: { addedMs: 8 } });
});

await t.test("on a link with a tail, the remedy of an undecided answer decides it", async (t) => {
  const clean = measuredOn(0.1, 4);
  const writesMs = clean.writesMs.map((ms, index) => ms + (index % 20 === 0 ? 6 : 0));
  const spiky = { ...clean, isPlain: false, writesMs };
  t.match(decide(spiky, P99, stating(6)), { doubt: "spread", remedy: /--base-latency 3ms,6ms/ });
  t.equal(decide(spiky, P99, stating(6, 3)).answer, "yes");
  t.equal(decide(spiky, P99, stating(6, 6)).answer, "no");
});

await t.test(
  "a run that ends before its samples still gives the cost and the budget",
  async (t) => {
    const { reason } = ask(
      { ...measuredOn(2, 4), writesMs: [], isOutOfTime: true },
      { ...MEASURED, timeLimitMs: 180_000 },
    );
    t.match(reason, /--time-limit 9m.* adds 4 ms to each write.* under 11 ms without distance/);
  },
);

await t.test("a resync is extrapolated from its steady rate, if it has one", async (t) => {
  const answerTo = (hours: number, lateRates: [number, number]) => {
    const resync = { dataBytes: 3.6e9, copiedBytes: 1e6, ms: 5_000, needed: 0, lateRates };
    return decide(point(5, { resync }), objectivesOf([`resync < ${hours}h`]), SIMULATED);
  };
  t.same(
    [0.9, 1.1].map((hours) => answerTo(hours, [1e6, 1e6]).answer),
    ["no", "yes"],
  );
  t.match(answerTo(0.9, [5e5, 1e6]), { doubt: "ramp", remedy: /--bandwidth/ });
});

await t.test("a flush that outlasts the hosts' patience is a no, however rare", async (t) => {
  const withSlowest = (slowestMs: number) =>
    decide(point(5), P99, { ...MEASURED, disk: { slowestMs, timeoutMs: 1_000 } });
  t.equal(withSlowest(900).answer, "yes");
  t.match(withSlowest(2_600), { answer: "no", why: /--failure-timeout 3s/ });
});

await t.test("a stated boot time adds no error to the downtime", async (t) => {
  const basis = { ...SIMULATED, failover: { timeoutMs: 200, bootMs: 45_000, heartbeatMs: 25 } };
  const answers = ["45.2s", "45.3s", "45.4s"].map(
    (bound) =>
      decide(point(5, { downtimeMs: 45_290 }), objectivesOf([`downtime < ${bound}`]), basis).answer,
  );
  t.same(answers, ["no", "undecided", "yes"]);
});

await t.test("a busy machine casts no doubt on a miss by the known parts alone", async (t) => {
  const clean = measuredOn(2, 10);
  const writesMs = clean.writesMs.map((ms, index) => ms + (index % 20));
  const busy = { ...clean, isPlain: false, writesMs, overload: ["busy"] };
  t.has(decide(busy, P99, stating(6)), { answer: "no", estimate: { low: 16 } });
  t.has(decide(busy, P99, stating(4)), { doubt: "busy" });
});

await t.test("only a no says that the distance alone misses", async (t) => {
  const { sweep, curves } = findingsOf(
    sweepOf([measuredOn(2, 16)], { bed: "local", given: "rtt", rttsMs: [16], basis: stating(4) }),
    P99,
  );
  for (const curve of curves) {
    t.match(describeCost(curve, sweep), /adds 16 ms to each write\. That alone misses/);
    const decision = curve.decision && { ...curve.decision, answer: "undecided" as const };
    t.match(describeCost({ ...curve, decision }, sweep), /adds 16 ms to each write\.$/);
  }
  t.equal(curves.length, 1);
});
