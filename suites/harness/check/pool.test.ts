/** The pool's checkers reject records that break its guarantees. */
import t from "tap";
import { checkFencing, checkOneInstance } from "../../../harness/check/pool/exclusion.ts";
import { checkRestartBound } from "../../../harness/check/pool/restart-bound.ts";
import { asRunEvent } from "../../../harness/record/events.ts";
import type { EventName, HistoryLine, RunEvent } from "../../../harness/record/types.ts";

const event = (ms: number, source: string, what: EventName, fields: object = {}): RunEvent =>
  asRunEvent({ at: ms * 1_000, source, what, ...fields });
const boot = (ms: number, host: string, vm = "vm1"): RunEvent =>
  event(ms, `host ${host}`, "vm", { state: "booting", vm, boot: host });
const stop = (ms: number, stalledMs: number): RunEvent =>
  event(ms, "host a", "vm", { state: "stopped", boot: "a", stalledMs });
const exit = (ms: number): RunEvent => event(ms, "harness", "exit", { process: "a" });

function fault(name: string, target: string, from: number, to: number): readonly RunEvent[] {
  const fields = { fault: name, target, atInjectUs: from * 1_000 };
  return [
    event(from, "harness", "fault", { ...fields, state: "injected" }),
    event(to, "harness", "fault", { ...fields, state: "healed" }),
  ];
}

await t.test("one-instance: a VM must have stopped before it boots elsewhere", async (t) => {
  const verdict = (...more: RunEvent[]): string =>
    checkOneInstance([boot(0, "a"), boot(1_000, "b"), ...more]).verdict;
  const lateInput = event(1_500, "switch s1", "outputs", { boot: "a", maxIntakeAtUs: 1_400_000 });
  t.equal(verdict(), "fail");
  t.equal(verdict(stop(999, 0)), "pass");
  t.equal(verdict(stop(1_100, 25)), "fail");
  t.equal(verdict(exit(500)), "pass");
  t.equal(verdict(stop(2_000, 1_500)), "pass", "it hung, and stopped the VM as it woke");
  t.equal(verdict(stop(2_000, 1_500), lateInput), "fail", "the switch contradicts that");
  t.equal(verdict(...fault("pause-host", "a", 100, 3_000), exit(2_000)), "pass");
  t.equal(verdict(...fault("pause-host", "a", 100, 1_500), exit(2_000)), "fail");
  t.equal(checkOneInstance([boot(0, "a"), boot(1, "b", "vm2")]).verdict, "pass");
  t.equal(checkOneInstance([]).verdict, "unknown");
});

await t.test("fencing: an older token must not write after a newer one", async (t) => {
  const verdict = (...writers: string[]): string =>
    checkFencing(
      writers.map(([host, n], at) =>
        event(at, "shared storage", "token", { state: "wrote", vm: "vm1", host, token: Number(n) }),
      ),
    ).verdict;
  t.equal(verdict("a1", "b2", "b2", "a3"), "pass");
  t.equal(verdict("a1", "b2", "a1"), "fail");
  t.equal(verdict("a1", "b1"), "fail");
  t.equal(verdict(), "unknown");
});

await t.test("restart-bound: only faults that Level 1 does not cover excuse a gap", async (t) => {
  const lines = [50, 2_500, 2_900].flatMap((ms, op): HistoryLine[] => [
    {
      type: "invoke",
      at: ms * 1_000,
      process: 0,
      op,
      f: "write",
      key: "k",
      value: "v",
      role: "probe",
    },
    { type: "ok", at: ms * 1_000, process: 0, op, value: null },
  ]);
  const verdict = (...faults: RunEvent[]): string => {
    const events = [...faults, event(3_000, "harness", "converged")];
    return checkRestartBound({ lines, events }, { vms: ["vm1"], ms: 2_000, spareHosts: 1 }).verdict;
  };
  const killed = fault("kill-host", "a", 100, 4_000);
  t.equal(verdict(...killed), "fail");
  t.equal(verdict(...fault("kill-host", "a", 500, 4_000)), "pass");
  t.equal(verdict(...fault("jam-link", "a (storage)", 100, 4_000)), "fail");
  t.equal(verdict(...fault("jam-link", "a (lan)", 100, 4_000)), "pass");
  t.equal(verdict(...killed, ...fault("kill-host", "b", 100, 4_000)), "pass", "no capacity");
  t.equal(verdict(...fault("kill-storage", "storage", 100, 2_400)), "pass");
  t.equal(verdict(...fault("kill-storage", "storage", 100, 400)), "fail", "late after the heal");
});
