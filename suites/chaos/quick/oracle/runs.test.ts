/** The figures of a run agree with the oracle, on generated histories. */
import assert from "node:assert/strict";
import fc from "fast-check";
import t from "tap";
import { durabilityOf } from "../../../../harness/check/durability/durability.ts";
import { checkWrites } from "../../../../harness/check/durability/read-back.ts";
import { checkRecovery } from "../../../../harness/check/recovery/recovery.ts";
import { operationsOf } from "../../../../harness/check/shared/operations.ts";
import type { HistoryLine, RunEvent } from "../../../../harness/record/types.ts";
import {
  APPLICATIONS,
  type Application,
  downtimeMsOf,
  endOf,
  FAULT_AT_MS,
  replyTo,
} from "../../../support/oracle/applications.ts";
import { lostWrites, timeToRedundancy } from "../../../support/oracle/figures.ts";
import { requestsIn } from "../../../support/oracle/stored-run.ts";
import { sized } from "../../../support/size.ts";

const DRAWS = { seed: 1, numRuns: sized({ small: 40, full: 1_000 }) };
const PERIOD_US = 250_000;
const FAULT_AT = 1_000 * FAULT_AT_MS;
const ENDS = ["ok", "ok", "fail", "info"] as const;

function hangAt(at: number): RunEvent {
  const fault = { fault: "pause-host", target: "a", atInjectUs: at };
  return { at, source: "harness", what: "fault", state: "injected", ...fault };
}

function end(
  op: number,
  at: number,
  type: (typeof ENDS)[number],
  value: string | null = null,
): HistoryLine {
  const shared = { at, op, process: op };
  return type === "ok" ? { ...shared, type, value } : { ...shared, type, error: "503" };
}

function write(op: number, at: number, key = `k${op}`): HistoryLine {
  return { type: "invoke", at, op, process: op, f: "write", key, value: `v${op}`, role: "probe" };
}

/** Throws unless the figures are those of the application's outages. `edit` plants a mistake. */
function assertDowntime(application: Application, edit = (ms: number) => ms): void {
  const untilMs = endOf(application);
  const lines: HistoryLine[] = [
    { type: "phase", at: 0, phase: "calm" },
    { type: "phase", at: FAULT_AT, phase: "fault" },
  ];
  for (let at = 0; at < 1_000 * untilMs + PERIOD_US; at += PERIOD_US) {
    const reply = replyTo(at / 1_000, application);
    lines.push(write(at, at), end(at, 1_000 * reply.at, reply.type));
  }
  const { check, recovery } = checkRecovery(
    { lines, operations: operationsOf(lines), events: [hangAt(FAULT_AT)] },
    { convergedAt: 1_000 * untilMs, probePeriodUs: PERIOD_US },
  );
  const { interruptionMs, silentMs } = recovery[0] ?? {};
  const requests = requestsIn(lines);
  assert.equal(check.verdict === "pass", application.recovers, check.why);
  if (application.recovers) {
    assertNear(edit(Number(interruptionMs)), downtimeMsOf(application, requests, untilMs));
    return;
  }
  assert.equal(interruptionMs, null);
  const lastAck = Math.max(...requests.map(({ type, endedAt }) => (type === "ok" ? endedAt : 0)));
  assert.ok(edit(Number(silentMs)) >= untilMs - lastAck / 1_000, `silent for ${silentMs} ms`);
}

/** The probe sees the start and the end of an outage each within one period. */
function assertNear(ms: number, trueMs: number): void {
  assert.ok(Math.abs(ms - trueMs) <= (2 * PERIOD_US) / 1_000, `${ms} ms, not ${trueMs} ms`);
}

await t.test("downtime, with cold starts, queues, several outages and no recovery", async (t) => {
  const property = fc.property(APPLICATIONS, (application) => assertDowntime(application));
  t.doesNotThrow(() => fc.assert(property, DRAWS));
});

await t.test("a hang counts in full after a cold start, and a wrong figure fails", async (t) => {
  const outages = [{ how: "refuses" as const, downMs: 3_000, upMs: 3_000 }];
  const cold = { coldMs: 12_000, stallMs: 0, warmMs: 2, outages, hangMs: 25_000, recovers: true };
  for (const application of [cold, { ...cold, coldMs: 2, stallMs: 4_000, hangMs: 6_000 }]) {
    t.doesNotThrow(() => assertDowntime(application));
    for (const errorMs of [-600, 600])
      t.throws(() => assertDowntime(application, (ms) => ms + errorMs), /ms, not \d+ ms/);
  }
});

await t.test("time to redundancy, however often it is lost", async (t) => {
  const instant = fc.integer({ min: 1, max: 20_000_000 });
  const report = fc.record({
    at: instant,
    host: fc.constantFrom("a", "b"),
    isDuplex: fc.constantFrom(true, true, false),
  });
  const faults = fc.uniqueArray(instant, { minLength: 1, maxLength: 3 });
  const property = fc.property(fc.array(report, { minLength: 10 }), faults, (drawn, times) => {
    const reports = drawn.toSorted((a, b) => a.at - b.at);
    const stops = times
      .toSorted((a, b) => a - b)
      .map((at) => ({ at, surely: at, perhaps: Infinity }));
    const states = reports.map(({ at, host, isDuplex }): RunEvent => {
      return {
        at,
        source: `host ${host}`,
        what: "state",
        derived: isDuplex ? "duplex" : "simplex",
      };
    });
    const record = { lines: [], operations: [], events: [...times.map(hangAt), ...states] };
    const { recovery } = checkRecovery(record, { convergedAt: null });
    for (const [index, { at: from }] of stops.entries()) {
      const to = stops[index + 1]?.at ?? Infinity;
      const { us, losses } = timeToRedundancy(reports, stops, { from, to });
      assert.equal(recovery[index]?.redundantMs ?? Infinity, us / 1_000);
      assert.equal(recovery[index]?.redundancyLosses, losses);
    }
  });
  t.doesNotThrow(() => fc.assert(property, DRAWS));
});

await t.test("lost writes, whether missing or changed", async (t) => {
  const type = fc.constantFrom(...ENDS);
  const reads = fc.array(fc.record({ type, finds: fc.constantFrom("own", "other", null) }), {
    maxLength: 2,
  });
  const property = fc.property(fc.array(fc.record({ key: fc.nat(20), type, reads })), (writes) => {
    const lines = writes.flatMap((one, op) => [
      write(op, op, `k${one.key}`),
      end(op, op + 3, one.type),
    ]);
    for (const [index, one] of writes.entries()) {
      for (const read of one.reads) {
        const op = 1_000 + lines.length;
        lines.push(
          {
            type: "invoke",
            at: op,
            op,
            process: op,
            f: "read",
            key: `k${one.key}`,
            value: null,
            role: "readback",
          },
          end(op, op + 1, read.type, read.finds === "own" ? `v${index}` : read.finds),
        );
      }
    }
    const { lost } = durabilityOf(checkWrites(operationsOf(lines)), []);
    assert.equal(lost.acknowledged, lostWrites(requestsIn(lines)));
  });
  t.doesNotThrow(() => fc.assert(property, DRAWS));
});
