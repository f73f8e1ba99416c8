/**
 * The harness must find a sustainable request rate, measure a healthy baseline before the fault,
 * and detect the recovery after it. These tests use model applications with random capacity,
 * latency and start times. A probe is one of the requests that the harness sends at that rate.
 */
import t from "tap";
import type { Plan } from "../../../chaos/plan/plan.ts";
import { withObservedDeadline } from "../../../chaos/run/steps/recovery.ts";
import type { Rig } from "../../../harness/rig/rig.ts";
import { Backlog } from "../../../harness/workload/probe/backlog.ts";
import { SteadinessMeter } from "../../../harness/workload/probe/steadiness.ts";
import { forkRandom } from "../../../harness/workload/random/forked-random.ts";
import { sized } from "../../support/size.ts";
import { DEADLINE_MS, type Model, OUTAGES, runModel } from "./model-application.ts";

const SEEDS = sized({ small: 15, full: 150 });

/** A random application that can serve from 3 to 16,000 requests a second. */
function drawModel(seed: number): Model {
  const random = forkRandom(seed, "model");
  return {
    seed,
    workers: 2 ** random.below(5),
    workMs: 1 + random.below([10, 100, 300][random.below(3)] ?? 0),
    latencyMs: 1 + random.below([5, 500][random.below(2)] ?? 0),
    warmUpMs: random.below(2) * random.below(60_000),
    outage: OUTAGES[random.below(OUTAGES.length)] ?? "refuse",
    // The last second is left for the first request to be sent and served.
    outageMs: random.below(DEADLINE_MS - 1_000),
  };
}

const MODELS = Array.from({ length: SEEDS }, (_, index) => drawModel(index + 1));
const capacityOf = ({ workers, workMs }: Model): number => (1_000 * workers) / workMs;
/** One worker that serves 10 requests a second. */
const SLOW: Model = { ...drawModel(1), workers: 1, workMs: 100, latencyMs: 1, warmUpMs: 0 };

await t.test("an application that recovers within the deadline passes", async (t) => {
  const wrong: string[] = [];
  for (const model of MODELS) {
    const { verdict, why, rate, faultAtMs } = await runModel(model);
    const hasRoom = rate <= 0.65 * capacityOf(model) && rate <= 50;
    if (verdict !== "pass" || !hasRoom || faultAtMs < model.warmUpMs)
      wrong.push(`${JSON.stringify(model)}: ${verdict} at ${rate}/s: ${why}`);
  }
  t.same(wrong, []);
});

await t.test("an application that stays down fails", async (t) => {
  const wrong: string[] = [];
  for (const model of MODELS) {
    const { verdict, why } = await runModel({ ...model, outageMs: Infinity });
    if (verdict !== "fail") wrong.push(`${JSON.stringify(model)}: ${verdict}: ${why}`);
  }
  t.same(wrong, []);
});

await t.test("an application that recovers after the deadline fails", async (t) => {
  const late = await runModel({ ...SLOW, outage: "refuse", outageMs: DEADLINE_MS + 1_000 });
  t.match(late, { verdict: "fail", why: /not served steadily within 20 s/ });
});

await t.test(
  "slow replies are not steady while later probes overtake one that hangs",
  async (t) => {
    const periodUs = 140_000;
    const slowUs = 1_300_000;
    /** Five slow probes, one that hangs, and one that takes `lastUs`. */
    const isSteadyWith = (lastUs: number): boolean => {
      const meter = new SteadinessMeter(periodUs);
      for (const slot of [0, 1, 2, 3, 4])
        meter.sent(slot * periodUs)(true, slot * periodUs + slowUs);
      meter.sent(5 * periodUs);
      meter.sent(6 * periodUs)(true, 6 * periodUs + lastUs);
      return meter.status(6 * periodUs + slowUs).isSteady;
    };
    t.notOk(isSteadyWith(150_000));
    t.ok(isSteadyWith(slowUs), "control: a reply that is only out of order");
  },
);

await t.test("replies in batches are steady, unless their queue grows or drains", async (t) => {
  const periodUs = 10_000;
  const batchUs = 400_000;
  /** Each batch is answered one batch later, plus a wait that changes by `slope`. */
  const isEverSteady = (slope: number): boolean => {
    const meter = new SteadinessMeter(periodUs);
    const states = Array.from({ length: 10 }, (_, batch) => {
      const from = batch * batchUs;
      const repliedAt = from + 2 * batchUs + slope * (slope < 0 ? from - 10 * batchUs : from);
      for (let at = from; at < from + batchUs; at += periodUs) meter.sent(at)(true, repliedAt);
      return meter.status(repliedAt).isSteady;
    });
    return states.includes(true);
  };
  t.ok(isEverSteady(0));
  t.notOk(isEverSteady(0.3), "grows");
  t.notOk(isEverSteady(-0.3), "drains");
});

await t.test("at a low rate, a few lucky replies after a relapse are no recovery", async (t) => {
  const periodUs = 200_000;
  /** @param probes those after the baseline: `+` is served, and `-` fails */
  const isSteadyAfter = (probes: string): boolean => {
    const meter = new SteadinessMeter(periodUs);
    let now = 0;
    const send = (outcomes: string): void => {
      for (const outcome of outcomes) {
        now += periodUs;
        meter.sent(now)(outcome === "+", now + 1_000);
      }
    };
    meter.beginBaseline();
    send("++++++++");
    meter.endBaseline();
    send(probes);
    return meter.status(now).isSteady;
  };
  t.equal(isSteadyAfter("-----+++++"), true, "one outage");
  t.equal(isSteadyAfter("-----+-++--+++++"), false);
  t.equal(isSteadyAfter(`-----+-${"+".repeat(19)}`), false);
  t.equal(isSteadyAfter(`-----+-${"+".repeat(20)}`), true);
});

await t.test("at a low rate, the downtime ends with the first reply", async (t) => {
  const { verdict, downtimeMs } = await runModel({
    ...SLOW,
    rate: 2,
    outage: "refuse",
    outageMs: 9_000,
  });
  t.equal(verdict, "pass");
  t.ok(downtimeMs !== null && Math.abs(downtimeMs - 10_000) <= 1_000, `${downtimeMs} ms`);
});

await t.test("an application with room for the default rate gets it, also if far", async (t) => {
  t.match(await runModel({ ...SLOW, workMs: 2 }), { verdict: "pass", rate: 50 });
  t.match(await runModel({ ...SLOW, workMs: 2, latencyMs: 200 }), { verdict: "pass", rate: 50 });
});

await t.test("the rate falls below an application's rate limit", async (t) => {
  const { verdict, rate } = await runModel({ ...SLOW, workMs: 1, rateLimit: 30 });
  t.equal(verdict, "pass");
  t.ok(rate <= 30, `${rate} a second`);
});

await t.test("the probe's own backlog does not keep an application down", async (t) => {
  // Every request of the outage would take 200 s to work off at this rate.
  const model = { ...SLOW, workers: 10, rate: 90, outage: "freeze", outageMs: 19_000 } as const;
  const { verdict, longestQueue } = await runModel(model);
  t.equal(verdict, "pass");
  t.ok(longestQueue < 5 * model.rate, `${longestQueue} requests were queued`);
});

await t.test("nor does it where some requests are served by luck", async (t) => {
  const model = {
    ...SLOW,
    workMs: 30,
    contention: 2.3,
    outage: "freeze",
    outageMs: 3_000,
  } as const;
  for (let seed = 1; seed <= 10; seed += 1)
    t.match(await runModel({ ...model, seed }), { verdict: "pass" }, `seed ${seed}`);
  t.match(
    await runModel({ ...model, contention: 6 }),
    { verdict: "fail" },
    "a collapse of its own",
  );
});

await t.test("one replica that hangs does not lower the rate for the others", async (t) => {
  const periodUs = 100_000;
  /** Every other request times out, and the others take `latencyUs`. */
  const isThinnedAt = (latencyUs: number): boolean => {
    const backlog = new Backlog(2_000_000, 0);
    for (let slot = 0; slot < 300; slot += 1) {
      const now = slot * periodUs;
      if (!backlog.admit(now, periodUs)) return true;
      if (slot % 2 === 0) backlog.ended({ kind: "ok", value: null }, now - latencyUs, now);
      else backlog.ended({ kind: "info", error: "TIMEOUT" }, now - 2_000_000, now);
    }
    return false;
  };
  t.notOk(isThinnedAt(20_000));
  t.ok(isThinnedAt(1_500_000), "unlike congestion");
});

await t.test("no fault is injected without a healthy baseline", async (t) => {
  const refusal = { code: "WORKLOAD_FAILED", message: /too few probes succeeded/ };
  await t.rejects(runModel({ ...SLOW, warmUpMs: Infinity }), refusal, "it never warms up");
  await t.rejects(runModel({ ...SLOW, rate: 50 }), { message: /lower --rate/ }, "overloaded");
  await t.rejects(runModel({ ...SLOW, rate: 13 }), { message: /lower --rate/ }, "its queue grows");
  const timeouts = /\d+ × timeout .*raise --client-timeout$/;
  await t.rejects(runModel({ ...SLOW, latencyMs: 60_000, rate: 1 }), { message: timeouts });
  await t.rejects(runModel({ ...SLOW, warmUpMs: Infinity }), { message: /\(waited \d+ s\)$/ });
});

await t.test(
  "a restart gets the time of the first warm-up, unless a deadline is set",
  async (t) => {
    const deadlineAfter = (what: string, warmUpMs: number, isDeadlineOpen = true): number => {
      const rig = { events: () => [{ what }], firstWarmUpMs: () => warmUpMs } as unknown as Rig;
      return withObservedDeadline({ deadlineMs: 20_000, isDeadlineOpen } as Plan, rig).deadlineMs;
    };
    t.equal(deadlineAfter("started", 70_000), 105_000);
    t.equal(deadlineAfter("started", 3_000), 20_000, "it is never shortened");
    t.equal(deadlineAfter("fault", 70_000), 20_000, "nothing restarted");
    t.equal(deadlineAfter("started", 70_000, false), 20_000);
  },
);

await t.test("a rate limit that no rate fits is named without the long wait", async (t) => {
  const limited = { ...SLOW, workMs: 1, status: 429 };
  // The service would be steady after 15 s, so a run that had waited would go on.
  const strict = { ...limited, warmUpMs: 15_000 };
  await t.rejects(runModel(strict), { message: /raise that limit for the test$/ });
  await t.rejects(runModel({ ...strict, rate: 20 }), { message: /test, or lower --rate$/ });
  t.match(await runModel({ ...limited, rateLimit: 8 }), { verdict: "pass" }, "a rate that fits");
});

await t.test("the deadline counts from a retry that the service has logged", async (t) => {
  const model: Model = { ...SLOW, outage: "refuse", outageMs: 59_000, isDeadlineOpen: true };
  const verdictOf = async (changes: Partial<Model>): Promise<string> =>
    (await runModel({ ...model, logs: "Retry in 60 secs.", ...changes })).verdict;
  for (const logs of [
    "Retry in 60 secs.",
    "reconnecting in 60000ms",
    "retrying the write in 1m0s",
    "waiting 1 minute before retrying",
  ])
    t.equal(await verdictOf({ logs }), "pass", logs);
  for (const logs of ["served in 60 s", "retry in 60 ms", "retry in 60 minutes"])
    t.equal(await verdictOf({ logs }), "fail", logs);
  t.equal(await verdictOf({ outageMs: Infinity }), "fail", "the line alone proves nothing");
  t.equal(await verdictOf({ isDeadlineOpen: false }), "fail", "the user's deadline holds");
});
