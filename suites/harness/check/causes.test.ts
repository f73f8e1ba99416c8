/** The likely cause of lost writes and stale reads follows from the evidence alone. */
import t from "tap";
import {
  describeIncidents,
  type FaultPeriod,
  leadingIncident,
  lossesIn,
  staleReadsIn,
} from "../../../harness/check/causes/incidents.ts";
import { describeTally, sumOfTallies, tallyFaults } from "../../../harness/check/fault-tally.ts";
import { judgeLinearizability } from "../../../harness/check/linearizability/linearizability.ts";
import type { Operation } from "../../../harness/check/operations.ts";
import type { RunEvent } from "../../../harness/record/types.ts";

type Span = readonly [fromMs: number, toMs: number];

let count = 0;

function operation(f: Operation["f"], value: string | null, ms: number, more = {}): Operation {
  count += 1;
  const isRead = f === "read";
  const end = { kind: "ok", at: ms * 1_000 + 500, value: isRead ? value : null } as const;
  const fixed = { process: count, key: "k", expected: null, role: "load", site: null } as const;
  const own = { op: count, f, value: isRead ? null : value, invokedAt: ms * 1_000, end };
  return { ...fixed, ...own, node: "a", ...more };
}

function fault(effect: FaultPeriod["effect"], [from, to]: Span, isWide = true): FaultPeriod {
  return { fault: effect, target: "a", at: from * 1_000, until: to * 1_000, effect, isWide };
}

const event = (what: string, ms: number, fields: object): RunEvent =>
  ({ at: ms * 1_000, source: "harness", what, ...fields }) as RunEvent;

const LEADERS = [event("promoted", 0, { host: "a" }), event("promoted", 5_500, { host: "b" })];

/** A write every 50 ms for 20 s, except in the outages that begin at 5 s and at 10 s. */
function causeOfLoss(
  lost: readonly Span[],
  faults: readonly FaultPeriod[],
  reads: readonly Operation[] = [],
): unknown {
  const isIn = (ms: number, spans: readonly Span[]): boolean =>
    spans.some(([from, to]) => ms >= from && ms < to);
  const operations = Array.from({ length: 400 }, (_, index) => 50 * index)
    .filter((ms) => ![5, 10].includes(Math.floor(ms / 1_000)))
    .flatMap((ms) => [
      operation("write", "v", ms, { key: `k${ms}` }),
      operation("read", isIn(ms, lost) ? null : "v", 30_000, { key: `k${ms}`, role: "readback" }),
    ]);
  return leadingIncident(
    lossesIn({ operations: [...operations, ...reads], faults, events: LEADERS }),
  )?.kind;
}

await t.test("lost writes are classified by their extent and the faults around them", async (t) => {
  const cuts = [fault("power", [5_000, 5_400]), fault("power", [10_000, 10_400])];
  const both: readonly Span[] = [
    [2_000, 5_000],
    [6_000, 10_000],
  ];
  t.equal(causeOfLoss([], cuts), undefined);
  t.equal(causeOfLoss(both, cuts), "unsynced");
  const survivor = [operation("write", "w", 4_900), operation("read", "w", 6_000)];
  t.equal(causeOfLoss(both, cuts, survivor), "unsynced-folder", "the second cut took both");
  t.equal(causeOfLoss([[2_000, 3_000]], [fault("crash", [2_000, 2_900], false)]), "unstored");
  t.equal(causeOfLoss([[1_000, 3_000]], [fault("crash", [3_000, 3_900], false)]), "in-memory");
  t.equal(causeOfLoss([[8_000, 10_000]], cuts), "unsynced-folder");
  t.equal(causeOfLoss([[6_000, 10_000]], cuts), "torn-record");
  t.equal(causeOfLoss([[9_900, 10_000]], cuts), "early-ack");
  t.equal(causeOfLoss([[15_000, 15_050]], cuts), "single");
  t.equal(causeOfLoss([[13_000, 15_000]], cuts), "dropped");
  t.equal(causeOfLoss([[4_500, 5_000]], [fault("other", [4_500, 7_000], false)]), "unreplicated");
  t.equal(causeOfLoss([[9_000, 10_000]], [fault("crash", [10_000, 10_200])]), "in-memory");
  t.equal(causeOfLoss([[9_000, 10_000]], [fault("write-error", [9_000, 10_200])]), "write-error");
  t.equal(causeOfLoss([[1_000, 3_000]], [fault("damage", [15_000, 15_200], false)]), "damage");
});

await t.test("a stale read is classified by its node and the faults", async (t) => {
  const causeOf = (node: string, faults: readonly FaultPeriod[], value = "old"): string => {
    const operations = [
      operation("write", "old", 4_000),
      operation("write", "new", 6_000, { node: "b" }),
      operation("read", value, 6_100, { node }),
    ];
    return describeIncidents(staleReadsIn({ operations, faults, events: LEADERS }));
  };
  const cut = fault("other", [5_000, 8_000], false);
  t.equal(causeOf("a", [cut], "new"), "");
  t.match(
    causeOf("a", [cut]),
    /deposed primary.* 1 read of an old value, served by node a at 6.10/,
  );
  t.match(causeOf("a", [cut, fault("clock", [5_100, 8_000], false)]), /lease on the wall clock/);
  t.match(causeOf("c", []), /before it has applied.*no fault active/);
});

await t.test("a write that takes effect twice is named as a duplicate", async (t) => {
  const open = { end: { kind: "info" } } as const;
  const history = (last: string): readonly Operation[] => [
    operation("write", "x", 10, open),
    operation("read", "x", 20),
    operation("write", "y", 30),
    operation("read", last, 40),
  ];
  t.equal(judgeLinearizability(history("y")).check.verdict, "pass");
  t.match(judgeLinearizability(history("x")).check.why, /a duplicate: the write .* twice/);
  const seen = { operations: history("x"), faults: [], events: LEADERS };
  t.match(describeIncidents(staleReadsIn(seen)), /retry is applied twice/);
  const lagging = [1_000, 2_000].flatMap((ms) => [
    operation("write", "new", ms, { key: `k${ms}` }),
    operation("read", null, ms + 10, { key: `k${ms}`, node: "c" }),
  ]);
  const mixed = { ...seen, operations: [...history("x"), ...lagging] };
  t.match(describeIncidents(staleReadsIn(mixed)), /before it has applied/);
  const stale = [...history("x"), operation("read", "y", 50)];
  t.notMatch(judgeLinearizability(stale).check.why, /duplicate/, "the newer value is still there");
  const flipping = stale.map((it) => (it.f === "write" ? { ...it, ...open, invokedAt: 0 } : it));
  const seenTwice = [...flipping, operation("read", "y", 35)];
  t.match(judgeLinearizability(seenTwice).check.why, /no order of its operations/);
  const end = { kind: "ok", at: 30_000, value: ["x", "x"] };
  const list = [operation("append", "x", 10), operation("list", null, 20, { end })];
  t.match(judgeLinearizability(list).check.why, /a duplicate: the append .* twice/);
});

await t.test("a fault counts only with a proof, and the others are named", async (t) => {
  const tally = tallyFaults([
    event("proof", 1, { fault: "partition", hasBitten: false }),
    event("proof", 2, { fault: "partition", hasBitten: true }),
    event("proof", 3, { fault: "jam-link", hasBitten: false }),
    event("passed-over", 4, { name: "cut-power", why: "no device" }),
    event("passed-over", 5, { name: "cut-power", why: "no time" }),
  ]);
  t.strictSame(describeTally(sumOfTallies([tally, { partition: 2 }])), {
    ran: "3 took effect: 3 partition",
    missed: "cut-power (no device); jam-link (injected, but without a proven effect)",
  });
});
