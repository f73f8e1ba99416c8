/**
 * Tests `checkRecovery`, which measures downtime from the probe: a client that writes at a fixed
 * rate. Downtime is the time without acknowledgements, even if the acknowledged writes are lost
 * later. It is attributed to the fault that caused it. The tests build the probe's history by hand.
 */
import { isDeepStrictEqual } from "node:util";
import fc from "fast-check";
import t from "tap";
import { overloadIn } from "../../../../harness/check/recovery/overload.ts";
import {
  checkRecovery,
  type RecoveryFigures,
} from "../../../../harness/check/recovery/recovery.ts";
import { operationsOf } from "../../../../harness/check/shared/operations.ts";
import type { HistoryLine, RunEvent } from "../../../../harness/record/types.ts";
import { sized } from "../../../support/size.ts";

/**
 * Times are milliseconds. The probe writes every `PERIOD`. The fault-free baseline ends at `CALM`.
 */
const [PERIOD, CALM] = [10, 200];

interface Outcome {
  readonly type: "ok" | "fail" | "info";
  readonly took: number;
  readonly readBack: "kept" | "lost" | "unread";
}
const SERVED: Outcome = { type: "ok", took: 1, readBack: "kept" };
const LOST: Outcome = { ...SERVED, readBack: "lost" };
const REFUSED: Outcome = { ...SERVED, type: "fail" };

interface Run {
  readonly faults: readonly number[];
  readonly end: number;
  readonly outcomeAt: (at: number) => Outcome;
}

function historyOf({ end, outcomeAt }: Run, calm = CALM): readonly HistoryLine[] {
  const lines: HistoryLine[] = [
    { type: "phase", at: 0, phase: "calm" },
    { type: "phase", at: calm * 1_000, phase: "fault" },
  ];
  for (let ms = 0; ms <= end; ms += PERIOD) {
    const { type, took, readBack } = outcomeAt(ms);
    const [key, write] = [`p${ms}`, { process: ms, op: ms }];
    const at = (ms + took) * 1_000;
    lines.push(
      { type: "invoke", at: ms * 1_000, ...write, f: "write", key, value: "v", role: "probe" },
      type === "ok"
        ? { type, at, ...write, value: null }
        : { type, at, ...write, error: "TIMEOUT" },
    );
    if (readBack === "unread") continue;
    const read = { at: (end + 5_000) * 1_000, process: ms + 1, op: ms + 1 };
    lines.push(
      { type: "invoke", ...read, f: "read", key, value: null, role: "readback" },
      { type: "ok", ...read, value: readBack === "kept" ? "v" : null },
    );
  }
  return lines;
}

function measure(
  run: Run,
  others: readonly RunEvent[] = [],
  countsCutOff = false,
): RecoveryFigures {
  const lines = historyOf(run);
  const events = run.faults.map((ms, index): RunEvent => {
    const [at, fault] = [ms * 1_000, { fault: `fault-${index}`, target: "a" }];
    return { at, source: "harness", what: "fault", state: "injected", ...fault, atInjectUs: at };
  });
  const options = { convergedAt: run.end * 1_000, probePeriodUs: PERIOD * 1_000, countsCutOff };
  return checkRecovery(
    { lines, operations: operationsOf(lines), events: [...events, ...others] },
    options,
  );
}

/** Counts, one millisecond at a time, the longest silence from `from` to `to`. */
function longestSilence({ end, outcomeAt }: Run, from: number, to: number): number {
  const acks = new Set<number>();
  for (let ms = 0; ms <= end; ms += PERIOD) {
    if (outcomeAt(ms).type === "ok") acks.add(ms + outcomeAt(ms).took);
  }
  let [longest, silence] = [0, 0];
  for (let ms = from + 1; ms <= to; ms += 1) {
    silence += 1;
    longest = Math.max(longest, silence);
    if (acks.has(ms)) silence = 0;
  }
  return longest;
}

const END = 2_000;
const outcomes = fc.record({
  type: fc.constantFrom("ok", "ok", "fail", "info"),
  took: fc.oneof(fc.constant(1), fc.integer({ min: 1, max: 600 })),
  readBack: fc.constantFrom("kept", "lost", "unread"),
});
/** Each stretch gives the writes in it one outcome. They may overlap, and cover the baseline. */
const stretches = fc.array(
  fc.record({ from: fc.nat(END), length: fc.nat(END / 2), outcome: outcomes }),
  { maxLength: 6 },
);
const instants = fc.array(fc.integer({ min: CALM, max: END - 50 }), { minLength: 1, maxLength: 4 });
const runs = fc.tuple(instants, stretches);

function runOf([faults, drawn]: typeof runs extends fc.Arbitrary<infer It> ? It : never): Run {
  return {
    faults: faults.toSorted((left, right) => left - right),
    end: END,
    outcomeAt: (at) =>
      drawn.find(({ from, length }) => at >= from && at < from + length)?.outcome ?? SERVED,
  };
}

const SEEDED = { seed: 1, numRuns: sized({ small: 20, full: 200 }) };

await t.test("downtime is never less than the longest silence after a fault", async (t) => {
  const property = fc.property(runs, (drawn) => {
    const run = runOf(drawn);
    // An outage without an end must state its length too, so that a gate can fail on it.
    const reported = measure(run).recovery.map((it) =>
      Math.max(it.measuredMs ?? 0, it.silentMs ?? 0),
    );
    return run.faults.every((at, index) => {
      const own = longestSilence(run, at, run.faults[index + 1] ?? END);
      const later = Math.max(...reported.slice(index));
      return (reported[index] ?? 0) >= own && later >= longestSilence(run, at, END);
    });
  });
  t.doesNotThrow(() => fc.assert(property, SEEDED));
});

await t.test("the read-back changes no figure", async (t) => {
  const property = fc.property(runs, (drawn) => {
    const run = runOf(drawn);
    const kept = measure({
      ...run,
      outcomeAt: (at) => ({ ...run.outcomeAt(at), readBack: "kept" }),
    });
    return isDeepStrictEqual({ ...measure(run), check: null }, { ...kept, check: null });
  });
  t.doesNotThrow(() => fc.assert(property, { ...SEEDED, numRuns: sized({ small: 5, full: 50 }) }));
});

/** A power loss at 1 s takes every earlier write with it, and 12.7 s to recover from. */
const POWER_LOSS: Run = {
  faults: [1_000],
  end: 15_000,
  outcomeAt: (at) => (at < 1_000 ? LOST : at < 13_690 ? REFUSED : SERVED),
};

await t.test("an outage is measured in full although the writes before it are lost", async (t) => {
  t.match(measure(POWER_LOSS).recovery, [{ interruptionMs: 12_700 }]);
});

await t.test("a harmless earlier fault is not blamed for the outage", async (t) => {
  const { check, recovery } = measure({ ...POWER_LOSS, faults: [400, 1_000] });
  t.match(recovery, [{ interruptionMs: 10 }, { interruptionMs: 12_700 }]);
  t.equal(check.verdict, "pass", check.why);
});

await t.test("nor is it blamed if a few writes failed just before the outage", async (t) => {
  const { recovery } = measure({ ...POWER_LOSS, faults: [400, 1_025] });
  t.match(recovery, [{ interruptionMs: 34 }, { interruptionMs: 12_700 }]);
});

await t.test("a harmless fault is not blamed for a later loss of redundancy", async (t) => {
  const run: Run = { faults: [400, 1_000], end: END, outcomeAt: () => SERVED };
  const states = [0, 1_010, 1_500].map((ms): RunEvent => {
    return { at: ms * 1_000, source: "harness", what: "redundancy", isRedundant: ms !== 1_010 };
  });
  const fault = { fault: "fault-0", target: "a", atInjectUs: 400_000, state: "healed" } as const;
  const healed: RunEvent = { at: 600_000, source: "harness", what: "fault", ...fault };
  t.match(measure(run, [...states, healed]).recovery, [{ redundantMs: 0 }, { redundantMs: 500 }]);
  t.match(measure(run, states).recovery, [{ redundantMs: 0 }, { redundantMs: 500 }]);
});

/** From 400 ms on, the service replies in bursts 150 ms apart. It refuses writes during `down`. */
function inBursts(faults: readonly number[], [from, to]: readonly [number, number]): Run {
  const outcomeAt = (at: number): Outcome => {
    const took = at < 400 ? 1 : 300 - (at % 150);
    return at + took > from && at < to ? REFUSED : { ...SERVED, took };
  };
  return { faults, end: 6_100, outcomeAt };
}

await t.test("a slow service's pause between bursts is no outage", async (t) => {
  const { check, recovery } = measure(inBursts([400, 2_200], [2_200, 3_000]));
  t.equal(check.verdict, "pass", check.why);
  t.match(recovery, [{ interruptionMs: 209 }, { interruptionMs: 1_200 }], "the second is blamed");
  const queued = ({ outcomeAt, ...run }: Run): Run => ({
    ...run,
    outcomeAt: (at) => ({ ...SERVED, took: outcomeAt(at).took + (at < 400 ? 0 : 1_200) }),
  });
  t.equal(measure(queued(inBursts([400], [0, 0]))).check.verdict, "pass", "nor behind a queue");
  const stopped = measure(inBursts([400], [6_000, 9_000])).check;
  t.match(stopped, { verdict: "unknown", why: "failed or hung for the last 100.0 ms" });
});

await t.test("a service that keeps no write after the fault has not recovered", async (t) => {
  const losing = (until: number): Run => {
    return { faults: [500], end: END, outcomeAt: (at) => (at < until ? LOST : SERVED) };
  };
  t.match(measure(losing(END + 1)).check, { verdict: "fail", why: /all 150 writes .* were lost/ });
  t.match(measure(losing(600)).check, { verdict: "pass" });
});

await t.test("a probe that queues before any fault gets a warning", async (t) => {
  const warningFor = (tookAt: (at: number) => number): string | null => {
    const outcomeAt = (at: number): Outcome => ({ ...SERVED, took: tookAt(at) });
    return overloadIn(historyOf({ faults: [], end: 3_000, outcomeAt }, 3_000), [], null);
  };
  const [serial, distant] = [(at: number): number => 15 + at / 2, (): number => 400];
  t.match(warningFor(serial), /overloaded before any fault.*the fastest 15 ms.*--rate/);
  t.equal(warningFor(distant), null);
  const hung: Run = { faults: [], end: 3_000, outcomeAt: () => ({ ...SERVED, type: "info" }) };
  t.match(overloadIn(historyOf(hung, 3_000), [], null), "300 of 300 probes timed out");
});

await t.test("a request that the fault cut off lowers a stack's availability", async (t) => {
  const cutOff: Outcome = { type: "info", took: 100, readBack: "unread" };
  const run = {
    faults: [CALM],
    end: 1_000,
    outcomeAt: (at: number) => (at === 150 ? cutOff : SERVED),
  };
  t.equal(measure(run, [], true).availability, 81 / 82);
  t.equal(measure({ ...run, faults: [300] }, [], true).availability, 1, "not if it ended before");
});

await t.test("a reply after the probe's last request ends an outage", async (t) => {
  const outcomeAt = (at: number): Outcome =>
    at < CALM ? SERVED : at === 1_000 ? { ...SERVED, took: 5 } : REFUSED;
  const run = { faults: [CALM], end: 1_008, outcomeAt };
  t.match(measure(run), { check: { verdict: "pass" }, recovery: [{ measuredMs: 814 }] });
});
