/**
 * Downtime is the time that one client waits, even while other clients are served. It is measured
 * by the probe, a client that writes at a fixed rate. Here the probe uses four connections: one
 * stalls for a while, and the others get replies after 0.3 ms.
 */
import t from "tap";
import {
  checkRecovery,
  type RecoveryFigures,
} from "../../../../harness/check/recovery/recovery.ts";
import { operationsOf } from "../../../../harness/check/shared/operations.ts";
import type { HistoryLine, RunEvent } from "../../../../harness/record/types.ts";

const END = 6_000_000;
const KILL: RunEvent = {
  ...{ at: 1_000_100, source: "harness", what: "fault", fault: "kill-host", target: "a" },
  ...{ state: "injected", atInjectUs: 1_000_000 },
};
const GIVEN_UP_AFTER = 2_000_000;

/** One of the four connections gets no reply from `from` to `to`. */
interface Stall {
  readonly from: number;
  readonly to: number;
}

function recoveryOf(
  { from, to }: Stall,
  latency: (at: number) => number = () => 300,
  readUntil = END,
): RecoveryFigures {
  const lines: HistoryLine[] = [
    { type: "phase", at: 0, phase: "calm" },
    { type: "phase", at: 900_000, phase: "fault" },
    { type: "phase", at: END + 50_000, phase: "final-reads" },
  ];
  for (let slot = 0; slot * 2_000 < END; slot += 1) {
    const at = slot * 2_000;
    const isLate = slot % 4 === 0 && at >= from && at < to;
    const [key, value] = [`p${slot}`, String(slot)];
    const write = { process: slot, op: slot };
    lines.push({ type: "invoke", at, ...write, f: "write", key, value, role: "probe" });
    if (isLate && to - at > GIVEN_UP_AFTER) {
      lines.push({ type: "info", at: at + GIVEN_UP_AFTER, ...write, error: "TIMEOUT" });
      continue;
    }
    lines.push({ type: "ok", at: isLate ? to : at + latency(at), ...write, value: null });
    if (at >= readUntil) continue;
    const read = { process: 100_000 + slot, op: 100_000 + slot };
    const later = END + GIVEN_UP_AFTER + 10 * slot;
    lines.push({
      type: "invoke",
      at: later,
      ...read,
      f: "read",
      key,
      value: null,
      role: "readback",
    });
    lines.push({ type: "ok", at: later + 5, ...read, value });
  }
  const record = { lines, operations: operationsOf(lines), events: [KILL] };
  return checkRecovery(record, { convergedAt: END - 10_000 });
}

await t.test("a stalled session counts as downtime for as long as it stalls", (t) => {
  const { check, recovery } = recoveryOf({ from: 1_000_000, to: 2_500_000 });
  t.equal(check.verdict, "pass", check.why);
  t.match(recovery, [{ interruptionMs: 1_499.7, resolutionMs: 2, otherGaps: { length: 0 } }]);
  t.end();
});

await t.test("a client whose writes all time out is still waiting", (t) => {
  const { recovery } = recoveryOf({ from: 1_000_000, to: 4_800_000 });
  t.ok((recovery[0]?.measuredMs ?? 0) > 3_700, `${recovery[0]?.measuredMs} ms of 3,800`);
  t.end();
});

await t.test("a session that is still stalled at the end makes its recovery unknown", (t) => {
  const { check, recovery } = recoveryOf({ from: 5_000_000, to: END + 10_000 });
  t.equal(check.verdict, "unknown", check.why);
  t.match(recovery, [{ interruptionMs: null, silentMs: 989.7 }]);
  t.end();
});

await t.test("the write latency between distant hosts is not downtime", (t) => {
  const { recovery } = recoveryOf({ from: 0, to: 0 }, () => 40_000);
  t.match(recovery, [{ interruptionMs: 2 }]);
  t.end();
});

await t.test("nor is that latency downtime if the VM moved before the fault", (t) => {
  const { check, recovery } = recoveryOf({ from: 0, to: 0 }, (at) => (at < 700_000 ? 300 : 90_000));
  t.equal(check.verdict, "pass", check.why);
  t.match(recovery, [{ interruptionMs: 2 }]);
  t.end();
});

await t.test("writes that were not read back still count as served", (t) => {
  const { check, recovery } = recoveryOf({ from: 0, to: 0 }, undefined, 3_000_000);
  t.equal(check.verdict, "pass", check.why);
  t.match(recovery, [{ interruptionMs: 2 }]);
  t.end();
});

await t.test("a service that answers ever more slowly keeps its clients waiting", (t) => {
  const slower = (at: number): number => 300 + Math.min(1_500_000, Math.max(0, at - 1_000_000) / 2);
  const { check, recovery } = recoveryOf({ from: 0, to: 0 }, slower);
  t.not(check.verdict, "pass", check.why);
  t.match(recovery, [{ interruptionMs: null }]);
  t.end();
});

await t.test("a link that is saturated at the end is slow, not silent", (t) => {
  const queued = (at: number): number => 300 + Math.min(200_000, Math.max(0, at - 4_500_000));
  const { check, recovery } = recoveryOf({ from: 0, to: 0 }, queued);
  t.equal(check.verdict, "pass", check.why);
  t.match(recovery, [{ writeLatencyMs: { during: { max: 200.3 } } }]);
  const stuck = recoveryOf({ from: 5_500_000, to: END + 10_000 }, queued);
  t.equal(stuck.check.verdict, "unknown", "a hung connection still shows");
  t.end();
});
