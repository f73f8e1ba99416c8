/**
 * The durability checker reports the age of the oldest lost write. That age must also cover writes
 * that were acknowledged after the last fault. The history has a write every 100 ms, and those in
 * one window are missing when the keys are read back at the end.
 */
import t from "tap";
import { checkDurability } from "../../../../harness/check/durability/durability.ts";
import { operationsOf } from "../../../../harness/check/shared/operations.ts";
import type { HistoryLine, RunEvent } from "../../../../harness/record/types.ts";

const KILL: RunEvent = {
  ...{ at: 1_000_100, source: "harness", what: "fault", fault: "kill-host", target: "a" },
  ...{ state: "injected", atInjectUs: 1_000_000 },
};

function reachOf(
  lost: { readonly from: number; readonly to: number },
  events = [KILL],
  failsAt = -1,
): number | null {
  const lines: HistoryLine[] = [];
  for (let op = 0; op < 60; op += 1) {
    const at = op * 100_000;
    const write = { process: op, op };
    const [key, value] = [`k${op}`, String(op)];
    lines.push({ type: "invoke", at, ...write, f: "write", key, value, role: "load" });
    const ended = { at: at + 1_000, ...write };
    if (at === failsAt) lines.push({ type: "fail", ...ended, error: "refused" });
    else lines.push({ type: "ok", ...ended, value: null });
    const read = { process: 100 + op, op: 100 + op };
    const asked = { ...read, f: "read", key, value: null, role: "readback" } as const;
    lines.push({ type: "invoke", at: 7_000_000 + op, ...asked });
    const isLost = at === failsAt || (at >= lost.from && at < lost.to);
    lines.push({ type: "ok", at: 7_000_100 + op, ...read, value: isLost ? null : value });
  }
  return checkDurability(operationsOf(lines), events).lost.oldestMs;
}

await t.test("the age of writes lost before the fault is measured from it", (t) => {
  t.equal(reachOf({ from: 800_000, to: 1_000_000 }), 199);
  t.end();
});

await t.test("a loss of writes made seconds after the fault is not reported as 0 ms", (t) => {
  t.equal(reachOf({ from: 1_500_000, to: 5_600_000 }), 4_000);
  t.end();
});

await t.test("a fault that no client notices gives the age only if it ends a server", (t) => {
  const cut = { ...KILL, fault: "isolate-host", at: 3_000_100, atInjectUs: 3_000_000 };
  const ageAfter = (fault: string, before: RunEvent[] = []) =>
    reachOf({ from: 800_000, to: 1_000_000 }, [...before, { ...KILL, fault }, cut], 3_100_000);
  for (const fault of ["kill-host", "crash-host", "cut-power"])
    t.equal(ageAfter(fault), 199, fault);
  for (const fault of ["delay-link", "pause-host", "a-users-own"])
    t.equal(ageAfter(fault), 2_199, fault);
  const vm = { at: 0, source: "host b", what: "vm", state: "announced" } as RunEvent;
  t.equal(ageAfter("kill-host", [vm]), 2_199, "the standby of a VM");
  t.end();
});
