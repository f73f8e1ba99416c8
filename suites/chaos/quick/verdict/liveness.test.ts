/**
 * An outage fails the `liveness` check exactly when a host was able to serve. The events and
 * operations are built by hand: both hosts start in sync, and the faults begin at 1 s and are
 * healed at 7 s. A `page` event is a host's persisted state, and its `right` is what the host may
 * do without its peer: `open` (ask the quorum service), `sole` (serve standalone) or `ceded` (wait
 * for the peer).
 */

import t from "tap";
import { planRun } from "../../../../chaos/plan/plan.ts";
import { parseScenario } from "../../../../chaos/plan/scenario.ts";
import { evidenceOfRun } from "../../../../chaos/run/judge-run.ts";
import { vmRecordOf } from "../../../../chaos/run/verdict/facts.ts";
import type { Operation } from "../../../../harness/check/shared/operations.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";
import { periodsOf } from "../../../../harness/systems/pair/checks/able-hosts.ts";
import {
  checkLiveness,
  outagesByDesign,
} from "../../../../harness/systems/pair/checks/liveness.ts";

const SECOND = 1_000_000;
const DEAF = { fault: "blackhole-link", on: "a", way: "in" };
const ARMED = { at: 0, what: "page", right: "open", copy: "in-sync", gen: "g1" } as const;

const grant = (at: number): RunEvent => ({ at, source: "quorum q1", what: "granted", holder: "a" });

/** Writes are acknowledged every 100 ms, except from the faults until `resumedAt`. */
function check(
  faults: readonly { readonly fault: string; readonly on: string }[],
  { more = [], resumedAt = 7 * SECOND }: { more?: readonly RunEvent[]; resumedAt?: number } = {},
): { verdict: string; why: string; byDesign: readonly string[] } {
  const steps = faults.map((fault) => ({ ...fault, atMs: 0 }));
  const scenario = parseScenario(JSON.stringify({ steps }), "liveness.yaml");
  const plan = planRun(scenario, { seed: 1, bed: "sim" });
  const events: readonly RunEvent[] = [
    { at: 0, source: "quorum q1", what: "registered", gen: "g1", holder: null },
    { ...ARMED, source: "host a" },
    { ...ARMED, source: "host b" },
    ...faults.flatMap(({ fault, on }, index): readonly RunEvent[] => {
      const named = { source: "harness", fault, target: on, step: index + 1, atInjectUs: SECOND };
      return [
        { ...named, what: "fault", at: SECOND, state: "injected" },
        { ...named, what: "fault", at: 7 * SECOND, state: "healed" },
      ];
    }),
    ...more,
    { at: 8 * SECOND, source: "harness", what: "converged", convergedAtUs: 8 * SECOND },
  ];
  const operations = Array.from({ length: 80 }, (_, op): Operation => {
    const invokedAt = op * 100_000;
    const isServed = invokedAt < SECOND || invokedAt >= resumedAt;
    return {
      ...{ op, process: op, key: `p${op}`, value: "v", expected: null, site: null, invokedAt },
      f: "write",
      role: "probe",
      end: isServed ? { kind: "ok", at: invokedAt + 1_000, value: null } : { kind: "info" },
    };
  });
  const record = vmRecordOf(evidenceOfRun(plan, { lines: [], events }), operations);
  const periods = periodsOf(record);
  const [result = { verdict: "absent", why: "" }] = checkLiveness(record, periods);
  return { ...result, byDesign: outagesByDesign(periods, operations).map(({ why }) => why) };
}

await t.test("a standalone host must serve on a slow disk, unless it is very slow", async (t) => {
  const slow = (slowMs: number) => ({ fault: "break-disk", on: "a", how: "slow", slowMs });
  const more: RunEvent[] = [{ ...ARMED, at: 1, source: "host a", right: "sole", copy: "ahead" }];
  t.match(check([slow(150)], { more }), { verdict: "fail", byDesign: { length: 0 } });
  t.match(check([slow(150)], { more, resumedAt: 3 * SECOND }), { verdict: "pass" });
  t.match(check([slow(2_000)], { more }), { byDesign: { length: 1 } });
  t.same(check([slow(150), { ...slow(150), on: "b" }]).byDesign, [], "two slow disks");
});

await t.test("an outage that only the repair ends fails", async (t) => {
  const result = check([DEAF]);
  t.match(result, { verdict: "fail", why: /6000 ms from 1000 ms .* host b was able/ });
  t.same(result.byDesign, []);
  t.match(check([{ fault: "break-disk", on: "b" }]), { verdict: "fail", why: /host a was able/ });
  t.equal(check([{ fault: "kill-quorum", on: "q1" }]).verdict, "fail", "a pair needs no grant");
});

await t.test("the bound is two step timeouts", async (t) => {
  t.equal(check([DEAF], { resumedAt: 4.9 * SECOND }).verdict, "pass");
  t.equal(check([DEAF], { resumedAt: 5.1 * SECOND }).verdict, "fail");
});

await t.test("a wasted quorum grant is excused only if it raced with the fault", async (t) => {
  t.equal(check([DEAF], { more: [grant(1.2 * SECOND)] }).verdict, "fail");
  t.match(check([DEAF], { more: [grant(SECOND + 500)] }), {
    verdict: "pass",
    byDesign: [/b had lost the quorum grant/],
  });
});

await t.test("if no host was able to serve, the outage is by design", async (t) => {
  const lan = { fault: "refuse-link", on: "b", channels: ["lan"] };
  const page = { ...ARMED, at: 1, source: "host b" };
  for (const [result, why] of [
    [check([DEAF, { fault: "kill-quorum", on: "q1" }]), /b could not reach a quorum service/],
    [check([DEAF, { fault: "break-disk", on: "b" }]), /b was impaired by break-disk/],
    [check([DEAF, lan]), /b could not reach its clients/],
    [check([DEAF], { more: [{ ...page, copy: "behind" }] }), /b had a stale disk/],
    [check([DEAF], { more: [{ ...page, right: "ceded" }] }), /b was not the pre-elected/],
  ] as const) {
    t.match(result, { verdict: "pass", byDesign: [why] });
  }
});

await t.test("a torn block excuses a host only until it is in sync again", async (t) => {
  const source = "host b";
  const torn: RunEvent = { at: 1, source, what: "alert", code: "torn-block", detail: "" };
  const inSync: RunEvent = { at: 2, source, what: "state", derived: "duplex" };
  t.match(check([DEAF], { more: [torn] }), { verdict: "pass", byDesign: [/damaged block/] });
  t.equal(check([DEAF], { more: [torn, inSync] }).verdict, "fail");
});
