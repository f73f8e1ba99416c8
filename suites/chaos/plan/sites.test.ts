/**
 * Distances and timeouts as users write them, and the link delays and protocol timeouts that a
 * cluster derives from them.
 */
import fc from "fast-check";
import t from "tap";
import { parseSites, refusalOf } from "../../../chaos/plan/sites.ts";
import { distanceOf, timingOf } from "../../../harness/rig/sites.ts";

await t.test("a distance becomes a one-way delay between two sites", async (t) => {
  t.match(parseSites({ distance: "150mi" }), { linkDelayMs: 1.7745, switches: "two" });
  t.match(parseSites({ distance: "100 km", routeFactor: 1 }), { linkDelayMs: 0.49 });
  t.match(parseSites({ rtt: "3.5ms" }), { linkDelayMs: 1.75, switches: "two" });
  t.match(parseSites({ linkDelayMs: 1.2 }), { linkDelayMs: 1.2, switches: "one" });
});

await t.test("each quorum service has the delay of its own site", async (t) => {
  const sites = parseSites({ rtt: 4, quorum: "two", quorumSite: "a,third", quorumRtt: "500ms" });
  const places = { hosts: ["a", "b"], switches: ["s1", "s2"], services: ["q1", "q2"] };
  const delays = places.services.flatMap((listener) =>
    places.hosts.map((dialler) => distanceOf({ dialler, listener }, places, sites)),
  );
  t.same(delays, [0, 2, 250, 250]);
});

await t.test("timeouts can differ from the real distance", async (t) => {
  const timing = (options: object) => timingOf(parseSites(options));
  t.match(timing({ rtt: 40, assumedRtt: 0 }), { lease: 180, silence: 200 });
  t.match(timing({ rtt: 4, failureTimeout: "2s" }), { lease: 1944, silence: 2000 });
  t.match(timing({ linkDelayMs: 80 }), { lease: 500, silence: 527, stepTimeout: 3600 });
  t.match(timing({ rtt: 500 }), { lease: 1350 });
});

await t.test("contradictory and unsafe settings are refused with the reason", async (t) => {
  for (const [options, reason] of [
    [{ distance: 150 }, /such as 150mi/],
    [{ distance: "1mi", rtt: 1 }, /only one of/],
    [{ distance: "30000mi" }, /above the limit of 500ms/],
    [{ rtt: 1, switches: "one" }, /need two sites/],
    [{ quorumSite: "a,b" }, /one site per quorum service/],
    [{ quorumSite: "a", quorumRtt: 5 }, /third site/],
    [{ lease: 100 }, /at least 175ms/],
    [{ lease: "1s", failureTimeout: 500 }, /at least 1021ms.*lease is still valid/],
    [{ rtt: 200, assumedRtt: 0 }, /cannot be renewed/],
  ] as const) {
    t.throws(() => parseSites(options), { code: "BAD_SCENARIO", message: reason });
  }
});

await t.test("accepted timeouts never suspect a host whose lease is valid", async (t) => {
  const upTo = (max: number) => fc.option(fc.nat(max), { nil: undefined, freq: 2 });
  const geography = fc.record({
    linkDelayMs: fc.nat(2_500).map((tenths) => tenths / 10),
    quorumRtt: upTo(500),
    assumedRtt: upTo(500),
    lease: upTo(3_000),
    failureTimeout: upTo(3_000),
  });
  const timings = fc
    .sample(geography, { seed: 1, numRuns: 5_000 })
    .filter((sites) => refusalOf(sites) === null)
    .map(timingOf);
  t.ok(timings.length > 1_000);
  t.same(
    timings.filter(({ silence, lease }) => silence < lease * 1.02),
    [],
  );
});
