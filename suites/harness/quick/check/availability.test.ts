/**
 * The probe is a client that writes at a fixed rate. Availability is the share of its writes after
 * the first fault that succeed within 2 s.
 */
import t from "tap";
import { checkRecovery } from "../../../../harness/check/recovery/recovery.ts";
import { operationsOf } from "../../../../harness/check/shared/operations.ts";
import type { HistoryLine, RunEvent } from "../../../../harness/record/types.ts";

const FAULT_AT = 1_000_000;
const KILL: RunEvent = {
  at: FAULT_AT,
  source: "harness",
  what: "fault",
  fault: "kill-host",
  target: "a",
  state: "injected",
  atInjectUs: FAULT_AT,
};

/** Three of four probe writes succeed at once, and the second ends as given. */
function availabilityWith(type: "ok" | "fail" | "info", afterUs: number): number | null {
  const lines = [0, 1, 2, 3].flatMap((slot): HistoryLine[] => {
    const at = FAULT_AT + 2_000 * (slot + 1);
    const id = { process: slot, op: slot };
    const endedAt = at + (slot === 1 ? afterUs : 300);
    return [
      { type: "invoke", at, ...id, f: "write", key: `p${slot}`, value: "1", role: "probe" },
      slot !== 1 || type === "ok"
        ? { type: "ok", at: endedAt, ...id, value: null }
        : { type, at: endedAt, ...id, error: "READONLY" },
    ];
  });
  const record = { lines, operations: operationsOf(lines), events: [KILL] };
  return checkRecovery(record, { convergedAt: 5_000_000 }).availability;
}

await t.test("only a probe write that succeeds in time counts as served", async (t) => {
  t.equal(availabilityWith("ok", 2_000_000), 1);
  t.equal(availabilityWith("ok", 2_000_001), 0.75, "late");
  t.equal(availabilityWith("fail", 300), 0.75, "refused at once");
  t.equal(availabilityWith("info", 300), 0.75, "connection lost");
});
