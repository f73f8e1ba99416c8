/**
 * The disaster recovery checker. After a forced promotion, the recovery site must hold a prefix of
 * the acknowledged writes. After a planned one, it must hold all of them. The histories are built
 * by hand.
 */

import t from "tap";
import { runChecker } from "../../../../harness/check/checker.ts";
import { checkConsistentPrefix } from "../../../../harness/check/dr/consistent-prefix.ts";
import type { AnyOperation, Operation } from "../../../../harness/check/shared/operations.ts";
import { transfersChecker } from "../../../../harness/check/transactions/transfers.ts";
import type { Json, RunEvent } from "../../../../harness/record/types.ts";

/** An operation that begins at `ms` and takes 1 ms. */
function op(
  ms: number,
  f: Operation["f"],
  key: string,
  value: string | string[] | null,
): Operation {
  const written = f === "write" || f === "append" ? String(value) : null;
  const end = { kind: "ok", at: (ms + 1) * 1_000, value: written === null ? value : null } as const;
  const client = { process: ms, role: "load", site: null } as const;
  return { ...client, op: ms, f, key, value: written, expected: null, invokedAt: ms * 1_000, end };
}

function promoted(ms: number, epoch: number, isForced: boolean): RunEvent[] {
  const at = ms * 1_000;
  const record = { role: "active", epoch, parentEpoch: epoch - 1, isForced };
  return [
    { at, source: "host a", what: "dr-role", site: epoch % 2 ? "primary" : "recovery", ...record },
    { at, source: "switch s1", what: "announce", state: "accepted", epoch },
  ];
}

const FORCED = [...promoted(0, 1, false), ...promoted(100, 2, true)];
const PLANNED = [...promoted(0, 1, false), ...promoted(100, 2, false)];

/** Writes a, b, c and d, 10 ms apart. After the promotion the keys in `kept` are there. */
function history(kept: string): Operation[] {
  return ["a", "b", "c", "d"].flatMap((key, index) => [
    op(10 + 10 * index, "write", key, "1"),
    op(110 + 10 * index, "read", key, kept.includes(key) ? "1" : null),
  ]);
}

const verdictOf = (operations: Operation[], events = FORCED): string =>
  checkConsistentPrefix(operations, events).check.verdict;

await t.test("of all subsets of sequential writes, exactly the prefixes pass", async (t) => {
  const subsets = Array.from({ length: 16 }, (_, bits) =>
    ["a", "b", "c", "d"].filter((_, index) => (bits >> index) & 1).join(""),
  );
  const passing = (events: RunEvent[]): string[] =>
    subsets.filter((kept) => verdictOf(history(kept), events) !== "fail");
  t.same(passing(FORCED), ["", "a", "ab", "abc", "abcd"]);
  t.same(passing(PLANNED), ["abcd"]);
});

await t.test("the RPO includes lost writes that nobody read back", async (t) => {
  const found = checkConsistentPrefix([...history("ab"), op(50, "write", "x", "1")], FORCED);
  t.has(found, { lost: 3, promotions: [{ epoch: 2, rpoWrites: 3, rpoMs: 30 }] });
  t.equal(found.check.why, "forced failover: RPO 3 writes, 30 ms");
});

await t.test("a write concurrent with the last kept one may be lost", async (t) => {
  const concurrent = [op(19.5, "write", "x", "1"), op(200, "read", "x", null)];
  t.equal(verdictOf([...history("ab"), ...concurrent]), "pass");
});

await t.test("overwrites, lists and deletes must fit the same prefix", async (t) => {
  const withOps = (...more: Operation[]): string => verdictOf([...history("ab"), ...more]);
  const overwrites = [3, 15, 45].map((ms) => op(ms, "write", "x", `v${ms}`));
  const reads = ["v3", "v15", "v45"].map((it) => withOps(...overwrites, op(200, "read", "x", it)));
  t.same(reads, ["fail", "pass", "fail"]);
  const appends = [3, 15, 45].map((ms) => op(ms, "append", "l", `v${ms}`));
  t.equal(withOps(...appends, op(200, "list", "l", ["v3", "v15"])), "pass");
  t.equal(withOps(...appends, op(200, "list", "l", ["v15", "v3"])), "fail");
  t.equal(withOps(op(45, "delete", "a", null)), "pass");
  t.equal(withOps(op(15, "delete", "a", null)), "fail");
  t.equal(withOps(op(200, "read", "c", "1")), "fail", "a lost write may not return");
  t.equal(withOps(op(60, "read", "d", null)), "fail", "the lost part is checked too");
});

await t.test("the copy must be as recent as the reported lag", async (t) => {
  const report = { source: "host a", what: "dr-lag", epoch: 1, isKnown: true } as const;
  const lagging = (lagMs: number): RunEvent[] =>
    [35, 90].map((ms) => ({ ...report, at: ms * 1_000, clockMs: 7_000 + ms, lagMs }));
  t.equal(verdictOf(history("ab"), [...FORCED, ...lagging(60)]), "pass");
  t.equal(verdictOf(history("ab"), [...FORCED, ...lagging(5)]), "fail");
});

await t.test("clients must not return to a replaced site", async (t) => {
  t.equal(verdictOf(history("ab"), [...FORCED, ...promoted(300, 1, false)]), "fail");
});

await t.test("a failback must keep the recovery site's writes", async (t) => {
  const events = [...FORCED, ...promoted(300, 3, false)];
  const before = [...history("ab"), op(200, "write", "x", "1")];
  t.equal(verdictOf([...before, op(310, "read", "x", "1")], events), "pass");
  t.equal(verdictOf([...before, op(310, "read", "x", null)], events), "fail");
});

await t.test("a copy that nobody read proves nothing", async (t) => {
  t.equal(verdictOf([op(10, "write", "a", "1")]), "unknown");
});

await t.test("of a workload's own commits, only those after the cut may be lost", async (t) => {
  const own = (ms: number, f: string, value: Json, result: Json = null): AnyOperation => {
    const end = { kind: "ok", at: (ms + 1) * 1_000, value: result } as const;
    return { ...op(ms, "read", "", null), workload: "bank", role: "readback", f, value, end };
  };
  const moving = (amount: number) => {
    const { surviving, lost } = checkConsistentPrefix(
      [
        ...history("ab"),
        own(2, "open", [10, 10]),
        own(15, "transfer", { from: 0, to: 1, amount: 1 }),
        own(35, "transfer", { from: 0, to: 1, amount: 2 }),
        own(200, "read", null, [10 - amount, 10 + amount]),
      ],
      FORCED,
    );
    t.equal(lost, 3);
    return runChecker(transfersChecker, { operations: surviving, events: [], options: {} }).verdict;
  };
  t.same([0, 1, 2, 3].map(moving), ["fail", "pass", "fail", "fail"]);
});
