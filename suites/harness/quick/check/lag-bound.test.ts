/** The lag that the hosts' reports add up to, and its check against the clients' history. */
import t from "tap";
import { checkLagBound } from "../../../../harness/check/dr/lag-bound.ts";
import type { AnyOperation } from "../../../../harness/check/shared/operations.ts";
import { lagSamples, staleAt } from "../../../../harness/record/dr-lag.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";
import { STALE_LAG_MS } from "../../../../node/core/dr/site.ts";

const event = (ms: number, source: string, what: string, fields: object): RunEvent =>
  ({ at: 1_000 * ms, source, what, epoch: 1, ...fields }) as RunEvent;
const role = (ms: number, source: string, fields: object = {}): RunEvent =>
  event(ms, source, "dr-role", { site: "primary", role: "active", parentEpoch: 0, ...fields });
const report = (ms: number, source: string, lagMs: number, fields: object = {}): RunEvent =>
  event(ms, source, "dr-lag", { lagMs, worstMs: lagMs, isKnown: true, clockMs: ms, ...fields });

const END = 60_000_000;
const START = [
  role(0, "host a", { role: "replica", epoch: 0 }),
  role(0, "host a"),
  event(0, "switch s1", "announce", { state: "accepted" }),
  report(1_100, "host a", 100),
];
const lastAfter = (...events: RunEvent[]) => lagSamples([...START, ...events], END).at(-1);

await t.test("the lag counts from the last confirmation", async (t) => {
  const takeover = [role(4_000, "host b"), report(4_500, "host b", 500, { isKnown: false })];
  t.has(lastAfter(...takeover), { lagMs: 3_500 }, "after a takeover");
  t.has(lastAfter(...takeover, report(4_750, "host b", 90)), { lagMs: 90, worstMs: 3_750 });
  t.has(lastAfter(event(1_300, "harness", "exit", { process: "a" })), { lagMs: 300 }, "at an exit");
  const slow = report(3_000, "host a", 1_000, { clockMs: 2_000 });
  t.has(lastAfter(slow), { lagMs: 2_000 }, "on a slow clock");
  const again = role(2_000, "host a", { epoch: 3, parentEpoch: 1 });
  const unconfirmed = report(2_500, "host a", 500, { epoch: 3, isKnown: false });
  t.has(lastAfter(again, unconfirmed), { lagMs: 1_500 }, "after forcing the same site again");
});

await t.test("on stored disks it is a lower bound until the first confirmation", async (t) => {
  const reports = [report(250, "host a", 250, { isKnown: false }), report(500, "host a", 0)];
  t.has(lagSamples([role(0, "host a"), ...reports], END), [
    { isLowerBound: true },
    { isLowerBound: false },
  ]);
});

await t.test("the copy is stale above the hosts' own limit", async (t) => {
  const isStale = (lagMs: number): boolean =>
    staleAt([...START, report(9_000, "host a", lagMs)], 0, END) !== null;
  t.same([STALE_LAG_MS, STALE_LAG_MS + 1].map(isStale), [false, true]);
});

await t.test("a missing write must be no older than the lag", async (t) => {
  const end = { kind: "ok", at: 1_500_000, value: null };
  const write = { op: 7, f: "write", site: null, invokedAt: 1_490_000, end } as AnyOperation;
  const check = (lagMs: number, writes = [write]) =>
    checkLagBound(writes, [...START, report(2_000, "host a", lagMs, { copyAtUs: 1_400_000 })]);
  t.match(check(500), { verdict: "pass", why: /^1 report/ });
  t.match(check(499), { verdict: "fail", why: /lacked write 7/ });
  t.has(check(0, []), { isSkipped: true });
});
