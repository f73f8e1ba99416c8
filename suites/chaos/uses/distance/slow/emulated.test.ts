/** `faultline limits` for an application at Level 3, on the made-up latencies of an emulator. */
import t from "tap";
import { findingsOf } from "../../../../../chaos/uses/distance/decision/findings.ts";
import { requireCountedQuestion } from "../../../../../chaos/uses/distance/question/application.ts";
import { withStatedBase } from "../../../../../chaos/uses/distance/question/basis.ts";
import { objectivesOf } from "../../../../../chaos/uses/distance/question/settings.ts";
import { partsTableOf } from "../../../../../reports/limits/cost.ts";
import type { Measurement } from "../../../../../reports/limits/sweep.ts";
import { MEASURED, point, sweepOf } from "../../../../reports/slow/limits/support.ts";

const RTT_MS = 10;
/** Every tenth request takes `slowTrips` more. A failover adds one round trip. */
const USUAL = { ownMs: 50, trips: 1, slowTrips: 0, length: 100 };

function ask(
  boundMs: number,
  base?: string,
  vm: Partial<typeof USUAL> = {},
  more: Partial<Measurement> = {},
) {
  const { ownMs, trips, slowTrips, length } = { ...USUAL, ...vm };
  const pointsOf = (isAfterFailover: boolean): Measurement[] => {
    const at = (rttMs: number): number[] =>
      Array.from(
        { length },
        (_, index) =>
          ownMs +
          (index % 7) +
          rttMs * (trips + Number(isAfterFailover) + (index % 10 === 0 ? slowTrips : 0)),
      );
    const counts = { request: { nearRttMs: 20, farRttMs: 220, nearMs: at(20), farMs: at(220) } };
    const requests = { ms: at(RTT_MS), ownMs: 0, failed: 0 };
    const own = { level: 3, setRttMs: RTT_MS, isPlain: true, isAfterFailover } as const;
    return [point(RTT_MS, { ...own, counts, requests, ...more })];
  };
  const far = { isAfterFailover: true, measurements: pointsOf(true), stretchMeasurements: [] };
  const sweep = sweepOf(pointsOf(false), {
    levels: [3],
    request: "./requests.http",
    basis: { ...MEASURED, isEmulated: true },
    rttsMs: [RTT_MS],
    application: { site: "a", series: [{ request: "write", ...far }] },
  });
  const objectives = objectivesOf([`request p95 < ${boundMs}ms`]);
  const findings = findingsOf(base ? withStatedBase(sweep, base, objectives) : sweep, objectives);
  const { decision, cost } = findings.curves[0] ?? {};
  return { ...decision, budgetMs: cost?.budgetMs, rows: partsTableOf(findings).slice(1) };
}

await t.test("without a stated time, there is only the count", async (t) => {
  for (const boundMs of [5, 60, 60_000]) {
    const { rows, ...decision } = ask(boundMs);
    t.match(decision, { answer: "undecided", doubt: "emulated", remedy: /--base-latency/ });
    t.same(rows, [
      ["round trips of a request", "1", "2"],
      ["request p95, estimated", "an unknown time", "an unknown time"],
    ]);
  }
});

await t.test("the budget holds in both placements", async (t) => {
  const budgetMs = Math.floor(Number(ask(60).budgetMs));
  t.same([budgetMs, ask(60, `${budgetMs}ms`).answer], [39, "yes"]);
});

await t.test("with a stated time, the emulator's speed changes nothing", async (t) => {
  for (const ownMs of [1, 50, 2_000]) {
    t.has(ask(26, "5ms", { ownMs }), {
      answer: "yes",
      estimate: { value: 25 },
      holdsUpToRttMs: null,
    });
    t.equal(ask(24, "5ms", { ownMs }).answer, "no");
  }
  t.equal(ask(26, "5ms", {}, { incomplete: "no reply" }).answer, "undecided");
  t.equal(ask(26, undefined, {}, { violations: ["a write was lost"] }).answer, "no");
});

await t.test("round trips that a whole count leaves out get no yes", async (t) => {
  t.same(
    [100, 224, 226].map((boundMs) => ask(boundMs, "5ms", { slowTrips: 20 }).answer),
    ["no", "undecided", "yes"],
  );
  t.equal(ask(28, "5ms", { trips: 1.4 }).answer, "undecided");
  t.has(ask(1_000, "5ms", { length: 30 }), { answer: "undecided", doubt: "few" });
});

await t.test("a question that needs the VM's times is refused", async (t) => {
  const one = { isApplication: true, points: 1 };
  t.doesNotThrow(() => requireCountedQuestion({}, one));
  t.throws(() => requireCountedQuestion({ rate: "5" }, one), /leave out --rate/);
  t.throws(() => requireCountedQuestion({ loss: "1%" }, one), /leave out --loss/);
  t.throws(() => requireCountedQuestion({}, { ...one, points: 2 }), /one distance/);
  t.throws(() => requireCountedQuestion({}, { ...one, isApplication: false }), /--workload/);
});
