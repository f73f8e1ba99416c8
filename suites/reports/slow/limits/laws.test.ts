/** No decision of `faultline limits` breaks a physical law, on seeded synthetic machines and links. */
import fc from "fast-check";
import t from "tap";
import { resyncRateOf } from "../../../../chaos/uses/distance/decision/capacity.ts";
import { costOf } from "../../../../chaos/uses/distance/decision/cost.ts";
import { decide } from "../../../../chaos/uses/distance/decision/decision.ts";
import { BacklogWatch } from "../../../../chaos/uses/distance/measurement/backlog.ts";
import { objectivesOf } from "../../../../chaos/uses/distance/question/settings.ts";
import { forkRandom } from "../../../../harness/workload/random/forked-random.ts";
import type { Basis, Measurement } from "../../../../reports/limits/sweep.ts";
import { MEASURED, point } from "./support.ts";

const RUNS = { seed: 7, numRuns: 40 };
const whole = (min: number, max: number) => fc.integer({ min, max });
const stating = (ms: number, medianMs?: number): Basis => ({
  ...MEASURED,
  stated: { kind: "write", ms, medianMs },
});
const bases = fc.constantFrom<Basis>(
  MEASURED,
  { ...MEASURED, source: "simulated" },
  { ...MEASURED, source: "calculated" },
  stating(0.1),
  stating(8, 2),
);

/** Of 1,000 writes, `delayed` wait for two more round trips, as after a loss or in a queue. */
type World = Readonly<Record<"rttMs" | "ownMs" | "delayed", number>>;
const worlds = fc.record({
  rttMs: whole(1, 60),
  ownMs: whole(1, 9),
  delayed: fc.oneof(fc.constant(0), whole(1, 200)),
});

function measure({ rttMs, ownMs, delayed }: World, trips = 1): Measurement {
  const at = (linkMs: number): number[] => Array<number>(100).fill(ownMs + trips * linkMs);
  const writesMs = Array.from(
    { length: 1_000 },
    (_, index) => ownMs + rttMs * (trips + ((index * 617) % 1_000 < delayed ? 2 : 0)),
  );
  const write = { nearRttMs: 10, farRttMs: 50, nearMs: at(10), farMs: at(50) };
  return point(rttMs, {
    setRttMs: rttMs,
    isPlain: delayed === 0,
    writesMs,
    counts: { write },
    withoutDistance: { write: at(0) },
  });
}

const ask = (measured: Measurement, text: string, basis: Basis) =>
  decide(measured, objectivesOf([text]), basis);

function law<Values>(name: string, property: fc.IProperty<Values>): Promise<unknown> {
  return t.test(name, async (t) => t.doesNotThrow(() => fc.assert(property, RUNS)));
}

await law(
  "a durable write takes a round trip, however late the pings were",
  fc.property(
    worlds,
    bases,
    whole(0, 20),
    fc.constantFrom("p1", "avg", "p90"),
    (world, basis, lateMs, rank) => {
      const pingMs = world.rttMs + lateMs;
      const late = { ...measure(world), rttBeforeMs: pingMs, rttAfterMs: pingMs };
      return (
        ask(late, `write ${rank} < ${world.rttMs}ms`, basis).answer !== "yes" &&
        ask(measure(world, 0), "write p50 < 1s", basis).answer !== "yes"
      );
    },
  ),
);

await law(
  "throughput exceeds neither the link nor the clients over the latency",
  fc.property(worlds, bases, whole(2, 500), whole(1e5, 1e8), (world, basis, clients, link) => {
    const valueBytes = 4_096;
    const perSecond = Math.min(link / 4_400, (1_000 * clients) / (world.rttMs + world.ownMs));
    const measured = {
      ...measure(world),
      bandwidth: { needed: 0, link },
      throughputs: [{ clients, perSecond, bytesEach: 4_400, isExact: false }],
    };
    const { value = NaN, high = NaN } =
      ask(measured, `throughput@${clients} > 1/s`, { ...basis, valueBytes }).estimate ?? {};
    const latencyMs = ask(measured, "write p50 < 1s", basis).estimate?.value ?? NaN;
    return high <= link / valueBytes && Math.floor(value) <= (1_000 * clients) / latencyMs;
  }),
);

await law(
  "a long copy does not exceed TCP's steady rate",
  fc.property(worlds, whole(1, 10_000), whole(1e5, 1e9), (world, perMillion, rate) => {
    const lateRates: [number, number] = [rate, rate];
    const resync = { dataBytes: 1e12, copiedBytes: rate, ms: 1_000, needed: 0, lateRates };
    const found = resyncRateOf({ ...measure(world), resync, modelledLoss: perMillion / 1e4 });
    return (found?.value ?? NaN) <= (1_448_000 / world.rttMs) * Math.sqrt(1.5e6 / perMillion);
  }),
);

await law(
  "more distance or more delayed writes never turn a no into a yes",
  fc.property(worlds, bases, whole(0, 3), whole(0, 50), (world, basis, fartherMs, more) => {
    const lowMs = ask(measure(world), "write p90 < 1s", basis).estimate?.low ?? NaN;
    const text = `write p90 < ${(lowMs - 0.01).toFixed(2)}ms`;
    const worse = { ...world, rttMs: world.rttMs + fartherMs, delayed: world.delayed + more };
    return (
      ask(measure(world), text, basis).answer === "no" &&
      ask(measure(worse), text, basis).answer !== "yes"
    );
  }),
);

await law(
  "a time just inside the budget gets a yes",
  fc.property(worlds, bases, whole(5, 300), (world, basis, bound) => {
    const budgetMs =
      costOf({ kind: "write", percentile: 90 }, bound, measure(world), basis)?.budgetMs ?? 0;
    fc.pre(budgetMs > 0.01);
    return (
      ask(measure(world), `write p90 < ${bound}ms`, {
        ...stating(budgetMs - 0.01),
        source: basis.source,
      }).answer === "yes"
    );
  }),
);

await t.test("two tails that each stay beyond the percentile reach it together", async (t) => {
  const clean = measure({ rttMs: 4, ownMs: 1, delayed: 1 });
  const writesMs = Array.from({ length: 10_000 }, (_, index) => (index % 200 === 0 ? 55 : 5));
  const { doubt, estimate } = ask({ ...clean, writesMs }, "write p99 < 15ms", stating(10, 2));
  t.equal(doubt, "shape");
  t.equal(estimate?.value.toFixed(0), "16", "4 ms and the hardware's p99.5");
});

await t.test(
  "a queue is saturated above its capacity, and not below it or by a stall",
  async (t) => {
    const reachedAt = (rate: number, seed: number): number | null => {
      const random = forkRandom(seed, "arrivals");
      const watch = new BacklogWatch(0);
      const ends: number[] = [];
      let ended = 0;
      for (let at = 0; at < 3e7; at += (-1e6 * Math.log((1 + random.below(1e6)) / 1e6)) / rate) {
        const stallUs = ends.length === 20 * seed ? 500_000 : 0;
        ends.push(Math.max(at, ends.at(-1) ?? 0) + 10_000 + stallUs);
        while ((ends[ended] ?? Infinity) <= at) ended += 1;
        const reached = watch.check({ at, started: ends.length, ended, served: ended });
        if (reached !== null) return reached;
      }
      return null;
    };
    const seeds = Array.from({ length: 20 }, (_, index) => index + 1);
    t.ok(seeds.every((seed) => reachedAt(85, seed) === null));
    t.ok(seeds.every((seed) => (reachedAt(130, seed) ?? Infinity) < 102));
  },
);
