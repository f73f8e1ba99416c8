/**
 * Downtime is attributed to the fault that caused it, and not also to the previous one. It is
 * measured by the probe, a client that writes at a fixed rate. Here the probe writes every 2 ms
 * with a latency of 0.3 ms, and gets no reply for 230 ms after the second of two faults.
 */
import t from "tap";
import { checkRecovery } from "../../../../harness/check/recovery/recovery.ts";
import { operationsOf } from "../../../../harness/check/shared/operations.ts";
import type { HistoryLine, Recovery, RunEvent } from "../../../../harness/record/types.ts";

const END = 6_000_000;

function fault(name: string, at: number): RunEvent {
  const what = {
    source: "harness",
    what: "fault",
    fault: name,
    target: "a",
    state: "injected",
  } as const;
  return { at: at + 100, ...what, atInjectUs: at };
}

function recoveryOf(
  events: readonly RunEvent[],
  silent: { readonly from: number; readonly to: number },
  areSeparate = false,
): readonly Recovery[] {
  const lines: HistoryLine[] = [
    { type: "phase", at: 0, phase: "calm" },
    { type: "phase", at: 900_000, phase: "fault" },
    { type: "phase", at: END + 50_000, phase: "final-reads" },
  ];
  for (let slot = 0; slot * 2_000 < END; slot += 1) {
    const at = slot * 2_000;
    const [key, value] = [`p${slot}`, String(slot)];
    const write = { process: slot, op: slot };
    lines.push({ type: "invoke", at, ...write, f: "write", key, value, role: "probe" });
    if (at + 300 > silent.from && at < silent.to) {
      lines.push({ type: "fail", at: at + 300, ...write, error: "NOT_CONNECTED" });
      continue;
    }
    lines.push({ type: "ok", at: at + 300, ...write, value: null });
    const read = { process: 100_000 + slot, op: 100_000 + slot };
    const later = END + 100_000 + 10 * slot;
    const asked = { ...read, f: "read", key, value: null, role: "readback" } as const;
    lines.push({ type: "invoke", at: later, ...asked });
    lines.push({ type: "ok", at: later + 5, ...read, value });
  }
  const record = { lines, operations: operationsOf(lines), events };
  return checkRecovery(record, { convergedAt: END - 10_000, areSeparate }).recovery;
}

await t.test("a harmless fault is not charged with the next fault's downtime", (t) => {
  const events = [fault("delay-link", 1_000_000), fault("kill-host", 3_001_000)];
  const recovery = recoveryOf(events, { from: 3_001_000, to: 3_231_000 });
  t.match(recovery, [
    { fault: "delay-link", interruptionMs: 2 },
    { fault: "kill-host", interruptionMs: 232 },
  ]);
  t.end();
});

await t.test("a service that never returns is charged to the fault that ended it", (t) => {
  const events = [fault("delay-link", 1_000_000), fault("kill-host", 3_001_000)];
  const recovery = recoveryOf(events, { from: 3_001_000, to: END });
  t.match(recovery, [
    { fault: "delay-link", interruptionMs: 2 },
    { fault: "kill-host", interruptionMs: null, measuredMs: null },
  ]);
  t.end();
});

await t.test("an outage that two faults share is charged to both", (t) => {
  for (const second of [1_001_000, 1_003_000, 1_100_000]) {
    const events = [fault("kill-host", 1_001_000), fault("cut-link", second)];
    const recovery = recoveryOf(events, { from: 1_001_000, to: 1_231_000 });
    t.match(recovery, [{ interruptionMs: 232 }, { interruptionMs: 232 }], `${second} µs`);
  }
  t.end();
});

await t.test("separate faults share no gap, however close they are", (t) => {
  const events = [fault("kill-host", 3_000_000), fault("kill-host", 3_005_000)];
  const silent = { from: 3_005_000, to: 3_235_000 };
  t.match(recoveryOf(events, silent), [{ interruptionMs: 232 }, { interruptionMs: 232 }]);
  t.match(recoveryOf(events, silent, true), [{ interruptionMs: 2 }, { interruptionMs: 232 }]);
  t.end();
});
