/**
 * Tests how `faultline limits` finds the limit, the round trip at which an objective first fails,
 * from synthetic points (measurements at one distance each) whose right answer is known. Also tests
 * how it detects that other work on the machine disturbed a point.
 */
import fc from "fast-check";
import t from "tap";
import { findingsOf } from "../../../../chaos/uses/distance/decision/findings.ts";
import {
  driftOf,
  MachineWatch,
  overloadOf,
} from "../../../../chaos/uses/distance/measurement/overload.ts";
import { objectivesOf } from "../../../../chaos/uses/distance/question/settings.ts";
import { answerOf } from "../../../../reports/limits/direct-answer.ts";
import type { Measurement } from "../../../../reports/limits/sweep.ts";
import { warningsOf } from "../../../../reports/limits/warnings.ts";
import { MEASURED, point, sweepOf } from "./support.ts";

function check(measurements: Measurement[], ...objectives: string[]) {
  const sweep = sweepOf(measurements, { objectives });
  const findings = findingsOf(sweep, objectivesOf(objectives));
  return { ...findings.curves[0], answer: answerOf(findings), warnings: warningsOf(findings) };
}

const LINE = [1, 6, 11, 16].map((rtt) => point(rtt));

await t.test("each kind of objective is interpolated on the measured round trip", async (t) => {
  for (const objective of [
    "write p99 < 10ms",
    "Write P50≤0.01 s",
    "throughput > 3200/s",
    "throughput@1 >= 100",
    "downtime < 280ms",
  ]) {
    t.has(check(LINE, objective).limit, { rttMs: 8, miles: 338.2 }, objective);
  }
  t.has(check(LINE, "write p99 < 10ms").limit, { low: 8, high: 8 });
  t.has(check(LINE, "downtime < 280ms").limit, { low: 5.455, high: 11.111 }, "measured once");
  t.match(check(LINE, "write p50 < 9ms").fit, { slope: 1, offsetMs: 2 });
});

await t.test("the objective that breaks first is named", async (t) => {
  t.match(check(LINE, "write p99 < 15ms", "downtime < 250ms"), {
    limit: { rttMs: 5 },
    answer: /reaches 211 miles.*"downtime < 250ms" breaks first/,
  });
});

await t.test("a limit that no point confirms is called undecided", async (t) => {
  const few = LINE.map((it) => ({ ...it, writesMs: it.writesMs.slice(0, 100) }));
  t.match(check(few, "write p99 < 10ms").answer, /reaches .* undecided/);
  t.notMatch(check(few, "write p50 < 10ms").answer, /undecided/);
});

await t.test("a limit outside the range is not extrapolated", async (t) => {
  t.has(check(LINE, "write p99 < 1s"), { outcome: "beyond", limit: null });
  t.has(check(LINE, "write p99 < 3ms"), { outcome: "below", limit: null });
  t.has(check(LINE, "write p99 <= 18ms"), { outcome: "beyond" });
  t.match(check(LINE, "write p99.9 < 1s"), { outcome: "unknown", answer: /too few samples/ });
});

await t.test("a range does not pass if its farthest point is undecided", async (t) => {
  t.match(check(LINE, "downtime < 370ms").answer, /is undecided at .*16\.0 ms round trip/);
  t.match(check(LINE, "write p99 < 1s").answer, /reaches at least .*16\.0 ms round trip/);
});

await t.test("an overloaded point is left out, unless it passed or lost data", async (t) => {
  const busy = { overload: ["busy"], writesMs: Array<number>(100).fill(99) };
  t.match(check([...LINE, point(3, busy)], "write p50 < 10ms"), {
    limit: { rttMs: 8 },
    fit: { slope: 1 },
    warnings: [/left out/],
  });
  t.match(check([point(3, busy)], "write p50 < 9ms"), { outcome: "unknown", answer: /overloaded/ });
  t.has(check([point(3, busy)], "write p50 < 1s"), { outcome: "beyond" }, "a yes stands");
  t.match(check([...LINE, point(3, { ...busy, violations: ["lost"] })], "write p50 < 1s"), {
    limit: { rttMs: 1 },
    breaksFirst: "data safety",
  });
});

await t.test("an overloaded point ends the range if its round trips alone miss", async (t) => {
  const at = (ms: number): number[] => Array<number>(100).fill(ms);
  const counts = { write: { nearRttMs: 10, farRttMs: 50, nearMs: at(12), farMs: at(52) } };
  const points = [
    point(6, { counts }),
    point(31, { counts, overload: ["busy"], writesMs: at(99) }),
  ];
  const outcomeOf = (objective: string) =>
    findingsOf(sweepOf(points, { bed: "local", basis: MEASURED }), objectivesOf([objective]))
      .curves[0]?.outcome;
  t.equal(outcomeOf("write p50 < 20ms"), "within");
  t.equal(outcomeOf("write p50 < 40ms"), "beyond", "control: the machine may be the cause");
});

await t.test("a false failover or a missing takeover ends the viable range", async (t) => {
  for (const fault of [{ falseFailovers: 1 }, { incomplete: "no takeover", downtimeMs: null }]) {
    t.match(check([...LINE, point(20, fault)], "downtime < 1s").limit, { rttMs: 16, high: 20 });
  }
});

await t.test("the limit lies in its interval and never beyond a failing point", async (t) => {
  const noise = fc.array(fc.nat(8), { minLength: 5, maxLength: 5 });
  const wrong = fc.sample(noise, { seed: 1, numRuns: 300 }).filter((added) => {
    const noisy = added.map((ms, nth) => point(1 + 4 * nth, { downtimeMs: 4 * nth + ms }));
    const { limit, points } = check(noisy, "downtime < 12ms");
    const failing = points?.find(({ meets }) => meets === false)?.rttMs ?? 0;
    return !limit || limit.low > limit.rttMs || limit.rttMs > Math.min(limit.high, failing);
  });
  t.same(wrong, []);
});

await t.test("busy cores, late timers and a drifting round trip each flag a point", async (t) => {
  const calm = { cores: 2, idleCores: 1.7, lateMs: 1, driftMs: 0.1, stolen: 0.02 };
  t.same(overloadOf(calm), []);
  t.same(overloadOf({ ...calm, idleCores: 0.4 }), ["0.4 of 2 cores idle"]);
  t.same(overloadOf({ ...calm, lateMs: 40 }), ["timers 40 ms late"]);
  t.same(overloadOf({ ...calm, driftMs: 2 }), ["round trip drifted by 2.0 ms"]);
  t.equal(driftOf({ rttBeforeMs: 7, rttAfterMs: 5 }, "local"), 2);
  t.equal(driftOf({ rttBeforeMs: 7, rttAfterMs: 5 }, "ssh"), 0, "a real link varies by itself");
});

await t.test("work that starts during a phase flags the point, unless it is brief", async (t) => {
  const overloadAfter = async (...pauses: readonly ("idle" | "busy")[]): Promise<string[]> => {
    let [idleMs, stepMs] = [0, 0];
    const machine = new MachineWatch(() => {
      idleMs += stepMs;
      return { idle: idleMs, busy: 0, stolen: 0 };
    });
    t.equal(machine.pause(), null, "no pause is due yet");
    for (const [index, kind] of pauses.entries()) {
      stepMs = kind === "idle" ? 1e9 : 0;
      await machine.pause(performance.now() + 3_000 * (index + 1));
    }
    return machine.overload(0);
  };
  t.match(await overloadAfter("idle", "busy", "busy", "idle"), [/^0\.0 of \d+ cores idle$/]);
  t.same(await overloadAfter("busy", "idle", "busy"), []);
});

await t.test("a hypervisor that withholds the CPU flags the point", async (t) => {
  const overloadAfter = async (stolen: number): Promise<string[]> => {
    const times = { idle: 0, busy: 0, stolen: 0 };
    const machine = new MachineWatch(() => ({ ...times }));
    await machine.whileMeasuring(async () => void Object.assign(times, { busy: 7_500, stolen }));
    return machine.overload(0);
  };
  t.same([await overloadAfter(2_500), await overloadAfter(200)], [["25 % CPU steal"], []]);
});
