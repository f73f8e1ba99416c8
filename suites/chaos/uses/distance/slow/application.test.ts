/** The method of `faultline limits` for a whole application, on made-up latencies. */
import t from "tap";
import { findingsOf } from "../../../../../chaos/uses/distance/decision/findings.ts";
import { chooseStep } from "../../../../../chaos/uses/distance/measurement/count.ts";
import {
  requireApplicationQuestion,
  withRoomToCount,
} from "../../../../../chaos/uses/distance/question/application.ts";
import { objectivesOf } from "../../../../../chaos/uses/distance/question/settings.ts";
import { partsTableOf } from "../../../../../reports/limits/cost.ts";
import { answerOf, reasonsOf } from "../../../../../reports/limits/direct-answer.ts";
import { renderLimitsPage } from "../../../../../reports/limits/page.ts";
import type { RequestSeries, Sweep } from "../../../../../reports/limits/sweep.ts";
import { renderLimits } from "../../../../../reports/limits/text.ts";
import { MEASURED, point, sweepOf } from "../../../../reports/slow/limits/support.ts";

const OWN_MS = 20;

function seriesOf(
  request: RequestSeries["request"],
  isAfterFailover: boolean,
  trips: number,
  rttsMs: readonly number[],
): RequestSeries {
  const at = (rttMs: number): number[] => Array<number>(100).fill(OWN_MS + trips * rttMs);
  const counts = { request: { nearRttMs: 10, farRttMs: 50, nearMs: at(10), farMs: at(50) } };
  const measurements = rttsMs.map((rttMs) =>
    point(rttMs, {
      setRttMs: rttMs,
      writesMs: [],
      requests: { ms: at(rttMs), ownMs: 0, failed: 0 },
      downtimeMs: null,
      counts,
      isAfterFailover,
    }),
  );
  return { request, isAfterFailover, measurements, stretchMeasurements: [] };
}

/** A write takes 2 round trips and a read none. After a failover they take 10 and `readTrips`. */
function applicationAt(rttsMs: number[], readTrips = 4): Sweep {
  const series = [
    seriesOf("read", false, 0, rttsMs),
    seriesOf("write", true, 10, rttsMs),
    seriesOf("read", true, readTrips, rttsMs),
  ];
  return sweepOf(seriesOf("write", false, 2, rttsMs).measurements, {
    bed: "compose",
    given: "rtt",
    request: "./requests.http",
    basis: MEASURED,
    rttsMs,
    application: { site: "a", series },
  });
}

const judged = (sweep: Sweep, objective: string) => findingsOf(sweep, objectivesOf([objective]));

await t.test("the answer is that of the worse placement, and the headline has both", async (t) => {
  const missed = judged(applicationAt([5]), "request p95 < 60ms");
  t.equal(answerOf(missed), "5 ms round trip: no (yes beside the database, no after a failover)");
  t.same(partsTableOf(missed).slice(1), [
    ["round trips of a write", "2", "10"],
    ["round trips of a read", "0", "4"],
    ["request p95, estimated", "30 ms", "70 ms"],
    ["limit", "at least 5 ms", "not known"],
  ]);
  t.match(reasonsOf(missed)[0], /for writes after a failover.*send fewer statements/);
  t.match(reasonsOf(missed)[0], "protect the application too (--guest ./compose.yml,");
  const [tight] = reasonsOf(judged(applicationAt([5]), "request p95 < 33ms"));
  t.notMatch(tight, "protect the application", "the clients' own round trip would miss it");
  t.has(judged(applicationAt([5]), "request p95 < 100ms").curves[0]?.decision, {
    answer: "yes",
    holdsUpToRttMs: 5,
  });
});

await t.test("the better placement never shows an untried limit as the shorter one", async (t) => {
  const findings = judged(applicationAt([5]), "request p95 < 1s");
  const limitsAt = (limitRttMs: number) => {
    const curves = findings.curves.map(({ afterFailover, ...curve }) => ({
      ...curve,
      ...(afterFailover && { afterFailover: { ...afterFailover, limitRttMs } }),
    }));
    return partsTableOf({ ...findings, curves })[4];
  };
  t.same(limitsAt(90), ["limit", "not searched", "at least 90 ms"]);
  t.same(limitsAt(5), ["limit", "at least 5 ms", "at least 5 ms"]);
});

await t.test("a read with many statements decides too", async (t) => {
  const [reason] = reasonsOf(judged(applicationAt([5], 30), "request p95 < 100ms"));
  t.match(reason, /for reads after a failover, request p95 is an estimated 170 ms/);
});

await t.test("a placement that was not measured rules out a yes", async (t) => {
  const sweep = applicationAt([5]);
  const series = sweep.application?.series.filter(({ isAfterFailover }) => !isAfterFailover) ?? [];
  const findings = judged({ ...sweep, application: { site: "a", series } }, "request p95 < 1s");
  t.match(answerOf(findings), /: undecided \(yes beside the database, undecided after/);
  t.same(partsTableOf(findings)[3], ["request p95, estimated", "30 ms", "an unknown time"]);
});

await t.test(
  "an estimate without an upper bound shows the lower end of its interval",
  async (t) => {
    const findings = judged(applicationAt([5]), "request p95 < 1s");
    const estimate = { value: 141, low: 14, high: 200, isBounded: false };
    const curves = findings.curves.map((curve) => ({
      ...curve,
      ...(curve.afterFailover && { afterFailover: { ...curve.afterFailover, estimate } }),
    }));
    t.same(partsTableOf({ ...findings, curves })[3]?.slice(1), ["30 ms", "14 ms or more"]);
  },
);

await t.test("a try counts for its proxy's delay, and not for its aim", async (t) => {
  const sweep = { ...applicationAt([2, 7.6]), rttsMs: [2] };
  const limitWith = (proxyDelayMs: number) => {
    for (const { measurements } of sweep.application?.series ?? [])
      Object.assign(measurements[1] ?? {}, { isTriedLimit: true, proxyDelayMs });
    return judged(sweep, "request p95 < 100ms").curves[0]?.afterFailover?.limitRttMs;
  };
  t.same([6, 8].map(limitWith), [6, 7.6]);
});

await t.test("a link that was too short gives slow requests no yes", async (t) => {
  const sweep = applicationAt([3.5]);
  // One write in ten takes 50 round trips, and so 195 ms on the link that was asked for.
  const ms = Array.from({ length: 200 }, (_, at) => OWN_MS + 3 * (at % 10 === 0 ? 50 : 10));
  const short = { rttBeforeMs: 3, rttAfterMs: 3, requests: { ms, ownMs: 0, failed: 0 } };
  Object.assign(sweep.application?.series[1]?.measurements[0] ?? {}, short);
  t.match(answerOf(judged(sweep, "request p95 < 194ms")), ": undecided");
  t.match(answerOf(judged(sweep, "request p95 < 196ms")), ": yes");
});

await t.test("a range has the limit of each placement", async (t) => {
  const findings = judged(applicationAt([0, 30]), "request p95 < 60ms");
  t.match(answerOf(findings), /\(4\.0 ms round.*after a failover.*\(20\.0 ms round.*beside/);
  t.equal(findings.curves[0]?.planRttMs, 4);
});

await t.test("data that was not checked leaves a distance and a range undecided", async (t) => {
  for (const rttsMs of [[5], [0, 5]]) {
    const sweep = applicationAt(rttsMs);
    const incomplete = "mirror could not be checked: no write reached the disk";
    Object.assign(sweep.measurements[0] ?? {}, { incomplete, isUnchecked: true });
    const findings = judged(sweep, "request p95 < 1s");
    t.notMatch(answerOf(findings), /yes|reaches/);
    t.match(reasonsOf(findings)[0], incomplete);
    t.notMatch(reasonsOf(findings)[0], "idle machine");
    t.has(
      findings.curves[0],
      rttsMs.length > 1 ? { outcome: "unknown" } : { decision: { answer: "undecided" } },
    );
  }
});

await t.test("requests that never reach the guest get no answer", async (t) => {
  for (const rttsMs of [[5], [0, 5]]) {
    const { measurements } = seriesOf("write", false, 0, rttsMs);
    const application = { site: "a", series: [seriesOf("write", true, 0, rttsMs)] };
    for (const objective of ["request p95 < 1s", "request p95 < 1ms"]) {
      const findings = judged({ ...applicationAt(rttsMs), measurements, application }, objective);
      t.match(answerOf(findings), /: undecided|has no answer/);
      t.match(reasonsOf(findings)[0], "never reached the guest");
      t.equal(findings.curves[0]?.afterFailover?.limitRttMs, null);
    }
  }
});

await t.test("the count's link grows with the noise, and shrinks with the trips", async (t) => {
  const stepFor = (trips: number, noiseMs: number): Promise<number> =>
    chooseStep(
      [400, 400 + noiseMs, 400 + noiseMs].map((ms) => ms + 10 * trips),
      400,
      async (stepMs) => [400 + trips * (10 + stepMs)],
    );
  t.equal(await stepFor(3, 2), 40);
  t.equal(await stepFor(3, 300), 400);
  const stepMs = await stepFor(107, 300);
  t.ok(stepMs >= 20 && 107 * stepMs <= 4_000, `${stepMs} ms`);
});

await t.test("the timeouts leave room for that link, within the user's own", async (t) => {
  t.equal(withRoomToCount({ rtt: "4ms" }).assumedRtt, "404ms");
  t.equal(withRoomToCount({ rtt: "4ms", failureTimeout: "1s" }).assumedRtt, "204ms");
  t.equal(withRoomToCount({ rtt: "4ms", assumedRtt: "9ms" }).assumedRtt, "9ms");
});

await t.test("what an application's cluster does not measure is refused", async (t) => {
  const requests = objectivesOf(["request p95 < 1s"]);
  t.doesNotThrow(() => requireApplicationQuestion({}, requests));
  t.throws(() => requireApplicationQuestion({}, objectivesOf(["downtime < 5s"])), /faultline run/);
  t.throws(() => requireApplicationQuestion({ dataSize: "1TB" }, requests), /--data-size/);
});

await t.test("warnings about other distances than the asked one take one line", async (t) => {
  const sweep = { ...applicationAt([5, 8, 9]), rttsMs: [5] };
  const [asked, ...tried] = sweep.application?.series[1]?.measurements ?? [];
  for (const point of tried) point.falseFailovers = 1;
  const shown = () => {
    const findings = judged(sweep, "request p95 < 200ms");
    const screen = { width: 80, colour: false, isTty: false };
    const text = renderLimits(findings, screen, { isVerbose: false, footer: "" });
    const [sheet = "", details] = renderLimitsPage(findings).split("<details>");
    return { text, sheet, details };
  };
  const { text, sheet, details } = shown();
  for (const part of [text, sheet]) {
    t.match(part, "Warnings about other distances: 2");
    t.notMatch(part, /\d ms round trip after a failover lost protection/);
  }
  t.match(details, /8 ms round trip after a failover lost protection.*9 ms round trip/s);
  Object.assign(asked ?? {}, { falseFailovers: 1 });
  t.match(shown().sheet, "5 ms round trip after a failover lost protection");
});
