/**
 * Tests the checkers on a split brain. If a scenario expects one, both hosts must report it, and
 * each side is checked against what its own clients saw. An unexpected split brain fails. The tests
 * use the hand-built run of split-record.ts, and introduce one defect at a time.
 *
 * A side is one host's history while both are standalone (`right: "sole"`). A `page` event means
 * that a host persisted its metadata. Each site's clients reach a host through their own switch, s1
 * or s2. The audit is the final comparison of the two disks. `checkOneRunner` checks that two hosts
 * never serve the VM at once.
 */
import t from "tap";
import { auditFields, auditOf } from "../../../../harness/check/disk/audit-event.ts";
import type { DiskBytes } from "../../../../harness/check/disk/disk-image.ts";
import { auditDisks } from "../../../../harness/check/disk/divergence.ts";
import { judgeLinearizability } from "../../../../harness/check/linearizability/linearizability.ts";
import { checkOneRunner } from "../../../../harness/check/pair/one-runner.ts";
import { findSplit, solePeriods } from "../../../../harness/check/pair/sole-periods.ts";
import {
  checkSplitBrain,
  type SplitBrainFigures,
} from "../../../../harness/check/pair/split-brain.ts";
import {
  durabilityBySide,
  linearizabilityBySide,
  type SplitSide,
  splitSides,
  writesBySide,
} from "../../../../harness/check/pair/split-sides.ts";
import { type Operation, operationsOf } from "../../../../harness/check/shared/operations.ts";
import { guardChecker } from "../../../../harness/check/verdict.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";
import { buildDisk, type DiskPlan } from "./disk-builder.ts";
import { PARTED_AT, type SplitWrongs, splitEvents, splitHistory } from "./split-record.ts";

const bytesOf = (plan: DiskPlan): DiskBytes => {
  const disk = buildDisk(plan);
  return { size: disk.length, read: (offset, length) => disk.subarray(offset, offset + length) };
};
const sole = { right: "sole", copy: "ahead" } as const;
/** Block 3 was written by both sides, 4 by a, 5 and 6 by b. */
const DISKS = {
  a: bytesOf({ host: "a", ...sole, written: { 0: 1, 3: 7, 4: 7 }, dirty: [3, 4] }),
  b: bytesOf({ host: "b", ...sole, written: { 0: 1, 3: 8, 5: 8, 6: 8 }, dirty: [3, 5, 6] }),
};
const auditFound = (left: DiskBytes, right: DiskBytes) => {
  const guarded = guardChecker("divergence", () =>
    auditDisks(left, right, { isSplitExpected: true }),
  );
  // A run stores the audit's result as an event, so convert it to one and back.
  const event = { at: 1, source: "harness", what: "audit", ...auditFields(guarded) } as const;
  const written: RunEvent = { ...event };
  return auditOf(written);
};

interface Judged extends SplitBrainFigures {
  readonly sides: readonly SplitSide[];
}

function judge(
  wrongs: SplitWrongs,
  audit: ReturnType<typeof auditOf>["found"] = auditFound(DISKS.a, DISKS.b).found,
): Judged {
  const events = splitEvents(wrongs);
  const operations = operationsOf(splitHistory(wrongs));
  const split = findSplit(solePeriods(events));
  const sides = split === null ? [] : splitSides(operations, events, split);
  return { ...checkSplitBrain({ split, sides, events, audit }), sides };
}

await t.test("a split brain that both hosts report passes, and is counted on each side", (t) => {
  const { check, splitBrain } = judge({});
  t.equal(check.verdict, "pass", check.why);
  t.same(splitBrain, {
    fromMs: PARTED_AT / 1_000,
    isResolved: false,
    sides: [
      // The key `both` counts on each side, with the value that was written there.
      { host: "a", acknowledged: 2, readBack: 2, blocks: 2 },
      { host: "b", acknowledged: 2, readBack: 2, blocks: 3 },
    ],
    bothBlocks: 1,
  });
  t.match(check.why, /split brain of a and b from 100\.0 ms: a alone holds 2 acknowledged writes/);
  t.end();
});

await t.test("the check fails without a split brain, or if a host does not report it", (t) => {
  t.match(judge({ isWhole: true }), { check: { verdict: "fail", why: /none/ }, splitBrain: null });
  const mute = judge({ mute: "b" }).check;
  t.match(mute, { verdict: "fail", why: /not reported: state split-brain by b, alert .* by b/ });
  t.end();
});

await t.test("disks that lack a side fail the check; unread disks make it unknown", (t) => {
  const equal = auditFound(DISKS.a, bytesOf({ host: "b", ...sole, written: { 0: 1, 3: 7 } })).found;
  t.match(judge({}, equal).check, { verdict: "fail", why: /the disks do not show both sides/ });
  t.match(judge({}, null).check, { verdict: "unknown", why: /not compared/ });
  t.match(judge({ isIdle: true }).check, {
    verdict: "unknown",
    why: /no write was acknowledged by b/,
  });
  t.end();
});

await t.test("a discarded side is counted by the writes that it acknowledged", (t) => {
  const { check, splitBrain, sides } = judge({ resolvedAt: 350_000 }, null);
  t.match(check, { verdict: "pass", why: /reported by both, and resolved/ });
  t.match(splitBrain, { isResolved: true, sides: [{ acknowledged: 2 }, { acknowledged: 2 }] });
  t.equal(durabilityBySide(sides, []).check.verdict, "pass", "side b's writes are not required");
  const kept = judge({ resolvedAt: 350_000, isWritten: true }, null).sides;
  const whole = durabilityBySide(kept, []).check;
  t.equal(whole.verdict, "pass", `the surviving side must keep its last write: ${whole.why}`);
  t.end();
});

await t.test("a host that discarded its side may serve the other side's history", (t) => {
  const [a, b] = judge({ resolvedAt: 350_000 }).sides;
  // The switch of site b still follows host b, which holds the copy of a by then.
  t.ok(a?.operations.some(({ site, invokedAt }) => site === "s2" && invokedAt > 400_000));
  t.notOk(
    b?.operations.some(({ invokedAt }) => invokedAt > 350_000),
    "its own history has ended",
  );
  t.equal(linearizabilityBySide(judge({ resolvedAt: 350_000 }).sides).check.verdict, "pass");
  const still = linearizabilityBySide(judge({ resolvedAt: 350_000, onB: "2" }).sides).check;
  t.match(still, { verdict: "fail", why: /side a: .*returned "2", but no client wrote it/ });
  t.end();
});

await t.test("a reply read late belongs to the old host, unless its session survived", (t) => {
  // The write is sent at 300, and its reply is read at 310. At 305 the operator discards side a,
  // and the switch of that site starts forwarding to b.
  const acknowledgedBy = (
    then: readonly object[],
    { givenUpAt = null }: { readonly givenUpAt?: number | null } = {},
  ): string | undefined => {
    const switched = (at: number, fields: object): RunEvent => ({
      ...{ at, source: "switch s1", what: "announce", state: "accepted" },
      ...fields,
    });
    const events = [
      switched(150, { host: "a", boot: "A" }),
      ...then.map((fields, index) => switched(305 + index, fields)),
    ];
    const sideOf = (host: string) => ({
      ...{ host, gen: host, n: 1, from: 100, until: 400, isGivenUp: false },
      ...(host === "a" && givenUpAt !== null ? { until: givenUpAt, isGivenUp: true } : {}),
    });
    const split = { sides: [sideOf("a"), sideOf("b")], from: 100 } as const;
    const operation: Operation = {
      ...{ op: 1, process: 1, f: "write", key: "k", value: "1", role: "load", site: "s1" },
      expected: null,
      ...{ invokedAt: 300, end: { kind: "ok", at: 310, value: null } },
    };
    const sides = splitSides([operation], events, split);
    return sides.find(({ acknowledged }) => acknowledged.length === 1)?.host;
  };
  const lost = { what: "sessions-reset", boot: "A" };
  const [anew, goesOn] = [
    { host: "b", boot: "B" },
    { host: "b", boot: "A" },
  ];
  t.equal(acknowledgedBy([anew]), "a", "another boot: its sessions are new");
  t.equal(acknowledgedBy([anew, anew]), "a", "also if the switch reports it twice");
  t.equal(acknowledgedBy([lost, goesOn]), "a", "the same boot, clients reset");
  t.equal(acknowledgedBy([goesOn, lost]), "a", "a moment after the switch followed b");
  t.equal(acknowledgedBy([goesOn]), "b", "from memory, in the same session");
  t.equal(acknowledgedBy([], { givenUpAt: 305 }), "a", "its side was discarded meanwhile");
  t.end();
});

await t.test("each side is linearizable by itself, and both together are not", (t) => {
  const { sides } = judge({});
  const { check } = linearizabilityBySide(sides);
  t.equal(check.verdict, "pass", check.why);
  t.match(check.why, /side a: .*; side b: /);
  const whole = judgeLinearizability(operationsOf(splitHistory())).check;
  t.equal(whole.verdict, "fail", "checked as one history, the two sides contradict each other");
  t.equal(linearizabilityBySide(judge({ before: "0" }).sides).check.verdict, "fail");
  t.end();
});

await t.test("both sides must keep earlier writes, and each its own later ones", (t) => {
  const { check, acknowledged, lost } = durabilityBySide(judge({}).sides, []);
  t.equal(check.verdict, "pass", check.why);
  t.equal(lost.acknowledged, 0);
  // The six are `old` and `half`, then `both` and `onA` on a, and `both` and `onB` on b.
  t.equal(acknowledged, 6);
  const forgotten = durabilityBySide(judge({ onB: "0" }).sides, []);
  t.match(forgotten.check, { verdict: "fail", why: /key "onB", found "0"/ });
  t.equal(forgotten.lost.acknowledged, 1);
  const before = durabilityBySide(judge({ before: "0" }).sides, []);
  const unread = judge({}).sides.map((side) => ({
    ...side,
    operations: side.operations.filter(({ role, site }) => role !== "readback" || site === "s1"),
  }));
  t.match(durabilityBySide(unread, []).check, {
    verdict: "unknown",
    why: /less than half of the writes acknowledged only by b/,
  });
  t.match(before.check, { verdict: "fail", why: /key "old"/ });
  t.end();
});

await t.test("an acknowledged write is durable when its own side kept it", (t) => {
  const kindOf = (wrongs: SplitWrongs): Record<string, string> => {
    const writes = writesBySide(judge(wrongs).sides);
    return Object.fromEntries(
      writes.map(({ operation: { key, value }, outcome }) => [`${key} ${value}`, outcome.kind]),
    );
  };
  const [old, half, both] = [{ "old 1": "kept" }, { "half 1": "kept" }, { "both a": "kept" }];
  const alone = { "both b": "kept", "onA 2": "kept", "onB 2": "kept" };
  t.same(kindOf({}), { ...old, ...half, ...both, ...alone });
  t.match(kindOf({ before: "0" }), { "old 1": "lost" }, "one side has lost it");
  t.match(kindOf({ onB: "0" }), { "onB 2": "lost", "onA 2": "kept" });
  t.end();
});

await t.test("each host may run under its own generation, and under no other", (t) => {
  const expected = { isSplitExpected: true };
  t.equal(checkOneRunner(splitEvents(), expected).check.verdict, "pass");
  t.equal(checkOneRunner(splitEvents()).check.verdict, "fail", "if no split brain is expected");
  const late = checkOneRunner(splitEvents({ isLate: true }), expected).check;
  t.match(late, { verdict: "fail", why: /host b replied in generation 5/ });
  const resolved = splitEvents({ resolvedAt: 298_000 });
  t.equal(checkOneRunner(resolved, expected).check.verdict, "pass", "both were standalone at once");
  t.end();
});

await t.test("two hosts that were standalone in turn are not a split brain", (t) => {
  const isPageOfB = ({ source, what }: RunEvent): boolean => what === "page" && source === "host b";
  const events = splitEvents({ resolvedAt: 350_000 }).filter(isPageOfB);
  const later = {
    at: 400_000,
    source: "host a",
    what: "page",
    right: "sole",
    gen: "c",
    n: 9,
  } as const;
  t.equal(solePeriods([...events, later]).length, 2);
  t.equal(findSplit(solePeriods([...events, later])), null);
  t.end();
});

await t.test("two standalone disks fail the audit, unless a split brain is expected", (t) => {
  t.match(auditDisks(DISKS.a, DISKS.b), {
    check: { verdict: "fail", why: /split brain: .* differ in 4 blocks/ },
    divergence: { knownBlocks: 4, silentBlocks: 0, way: "two" },
    changed: { left: 2, right: 3, both: 1 },
  });
  t.equal(auditFound(DISKS.a, DISKS.b).check.verdict, "pass");
  t.end();
});

await t.test("an audit that threw leaves no figures in its event", (t) => {
  const foreign = auditFound(DISKS.a, bytesOf({ host: "b", cluster: "c-2" }));
  t.match(foreign, { check: { verdict: "unknown", why: /clusters c-1 and c-2/ }, found: null });
  t.end();
});
