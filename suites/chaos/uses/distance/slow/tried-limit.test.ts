/** Holds the limits of made-up applications, whose counts and tails are known, against arithmetic. */
import t from "tap";
import { findingsOf } from "../../../../../chaos/uses/distance/decision/findings.ts";
import { triedLimitOf } from "../../../../../chaos/uses/distance/decision/tried-limit.ts";
import { nextLook } from "../../../../../chaos/uses/distance/measurement/looks.ts";
import {
  samplingOfTry,
  TRIES_MAX,
} from "../../../../../chaos/uses/distance/measurement/placements.ts";
import { objectivesOf } from "../../../../../chaos/uses/distance/question/settings.ts";
import { forkRandom } from "../../../../../harness/workload/random/forked-random.ts";
import type { Measurement } from "../../../../../reports/limits/sweep.ts";
import { MEASURED, point, sweepOf } from "../../../../reports/slow/limits/support.ts";

const RTT_MAX_MS = 400;
const NOISE_MS = 4;
const basis = { ...MEASURED, rttMaxMs: RTT_MAX_MS };
const random = forkRandom(1, "applications");
const unit = (): number => random.below(1e6) / 1e6;
const oneOf = (...values: number[]): number => values[random.below(values.length)] ?? NaN;

/** `slowShare` of the requests take `slowTrips`, as with a cache miss. */
type Request = Readonly<Record<"ownMs" | "trips" | "slowTrips" | "slowShare", number>>;
type Question = Readonly<Record<"rttMs" | "percentile" | "boundMs", number>>;

function trueLimitOf(
  { ownMs, trips, slowTrips, slowShare }: Request,
  { percentile, boundMs }: Question,
): number {
  return (boundMs - ownMs - NOISE_MS / 2) / (slowShare > 1 - percentile / 100 ? slowTrips : trips);
}

function draw(
  { ownMs, trips, slowTrips, slowShare }: Request,
  rttMs: number,
  length: number,
): number[] {
  return Array.from(
    { length },
    () => ownMs + NOISE_MS * unit() + rttMs * (unit() < slowShare ? slowTrips : trips),
  );
}

/** Samples, tries and judges as the product does. The write and the read are those after a failover. */
function ask(write: Request, read: Request, { rttMs, percentile, boundMs }: Question) {
  const objectives = objectivesOf([`request p${percentile} < ${boundMs}ms`]);
  const method = {
    bed: { isRealTime: true },
    objectives,
    basis,
    firstLook: Math.max(20, 100 / (100 - percentile)),
  };
  const sample = (request: Request, setRttMs: number, first?: Measurement): Measurement => {
    const count = {
      nearRttMs: 10,
      farRttMs: 50,
      nearMs: draw(request, 10, 12),
      farMs: draw(request, 50, 12),
    };
    const requests = { ms: [] as number[], ownMs: 0, failed: 0 };
    const own = point(setRttMs, {
      setRttMs,
      writesMs: [],
      isTriedLimit: first !== undefined,
      requests,
      counts: first?.counts ?? { request: count },
    });
    const sampling = first
      ? samplingOfTry(first, method)
      : { samples: 500, isAdaptive: true, isAsked: true };
    const look = () => nextLook({ ...method, ...sampling }, own, "request", requests.ms.length);
    for (let goal = look(); goal !== null; goal = look())
      requests.ms.push(...draw(request, setRttMs, goal - requests.ms.length));
    return own;
  };
  const writes = [sample(write, rttMs)];
  const reads = [sample(read, rttMs)];
  for (let tried = 0; tried < TRIES_MAX; tried += 1) {
    const { next } = triedLimitOf([writes, reads], { objectives, basis, rttMaxMs: RTT_MAX_MS });
    if (next === null) break;
    const points = next.request === 0 ? writes : reads;
    points.push(sample(next.request === 0 ? write : read, next.rttMs, points[0]));
  }
  const beside = [sample({ ...write, trips: 0, slowShare: 0 }, rttMs)];
  const series = (
    [
      ["read", false, beside],
      ["write", true, writes],
      ["read", true, reads],
    ] as const
  ).map(([request, isAfterFailover, measurements]) => ({
    request,
    isAfterFailover,
    measurements,
    stretchMeasurements: [],
  }));
  const sweep = sweepOf(beside, {
    basis,
    request: "./requests.http",
    rttsMs: [rttMs],
    application: { site: "a", series },
  });
  const [curve] = findingsOf(sweep, objectives).curves;
  return { ...curve?.afterFailover, decision: curve?.decision };
}

await t.test(
  "no limit is a tenth too far, and nine in ten clear questions are decided",
  async (t) => {
    const seen = { clear: 0, decided: 0, wrong: 0, tooFar: 0, near: 0 };
    const draws = 120;
    for (let drawn = 0; drawn < draws; drawn += 1) {
      const question = {
        rttMs: oneOf(1, 3.5, 10, 30),
        percentile: oneOf(50, 90, 95, 99),
        boundMs: oneOf(100, 300, 1_000),
      };
      const request = (): Request => {
        const trips = oneOf(1, 2, 5, 20);
        const slowShare = Math.min(0.9, oneOf(0, 0.2, 2, 4) * (1 - question.percentile / 100));
        return { ownMs: oneOf(2, 10, 40), trips, slowTrips: trips + oneOf(1, 5, 20), slowShare };
      };
      const both = [request(), request()] as const;
      const trueMs = Math.min(RTT_MAX_MS, ...both.map((one) => trueLimitOf(one, question)));
      const { answer, limitRttMs } = ask(...both, question);
      seen.tooFar += Number(Number(limitRttMs) > 1.1 * trueMs);
      seen.near += Number(Number(limitRttMs) > trueMs / 1.5);
      if (Math.abs(question.rttMs / trueMs - 1) < 0.1) continue;
      seen.clear += 1;
      seen.decided += Number(answer !== "undecided");
      seen.wrong += Number(answer === (question.rttMs < trueMs ? "no" : "yes"));
    }
    t.comment(JSON.stringify(seen));
    t.has(seen, { wrong: 0, tooFar: 0 });
    t.ok(seen.decided >= 0.9 * seen.clear, "decided", seen);
    t.ok(seen.near >= 0.9 * draws, "1.5 times the limit misses the objective", seen);
  },
);

await t.test("one cache miss in ten sets the limit, and is not blamed on the disks", async (t) => {
  const request = { ownMs: 8, trips: 2, slowTrips: 22, slowShare: 0.1 };
  const quick = { ...request, slowShare: 0 };
  const question = { rttMs: 3.55, percentile: 95, boundMs: 300 };
  const shares = Array.from(
    { length: 30 },
    () => Number(ask(request, quick, question).limitRttMs) / trueLimitOf(request, question),
  );
  t.comment(`${Math.min(...shares)} to ${Math.max(...shares)} of the true limit`);
  t.same(
    shares.filter((share) => share < 0.8 || share > 1),
    [],
  );
  const { decision } = ask(request, quick, { ...question, rttMs: 24 });
  t.same([decision?.answer, decision?.cause], ["no", "the round trips"]);
});
