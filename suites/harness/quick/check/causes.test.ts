/**
 * A report names a likely cause for lost writes and stale reads, but only if the history rules out
 * the other causes. The histories are built by hand.
 */
import t from "tap";
import { describeIncidents } from "../../../../harness/check/causes/describe.ts";
import { type FaultPeriod, leadingIncident } from "../../../../harness/check/causes/incidents.ts";
import { lossesIn } from "../../../../harness/check/causes/losses.ts";
import { staleReadsIn } from "../../../../harness/check/causes/stale-reads.ts";
import { describeTally, sumOfTallies, tallyFaults } from "../../../../harness/check/fault-tally.ts";
import { judgeLinearizability } from "../../../../harness/check/linearizability/linearizability.ts";
import type { Operation } from "../../../../harness/check/shared/operations.ts";
import type { RunEvent } from "../../../../harness/record/types.ts";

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
function incidentsOf(
  lost: readonly Span[],
  faults: readonly FaultPeriod[],
  events: readonly RunEvent[] = [],
) {
  const isLost = (ms: number): boolean => lost.some(([from, to]) => ms >= from && ms < to);
  const nodeAt = (ms: number): string => (events === LEADERS && ms > 5_500 ? "b" : "a");
  const operations = Array.from({ length: 400 }, (_, index) => 50 * index)
    .filter((ms) => ![5, 10].includes(Math.floor(ms / 1_000)))
    .flatMap((ms) => [
      operation("write", "v", ms, { key: `k${ms}`, node: nodeAt(ms) }),
      operation("read", isLost(ms) ? null : "v", 30_000, { key: `k${ms}`, role: "readback" }),
    ]);
  return lossesIn({ operations, faults, events });
}

const CUTS = [fault("power", [5_000, 5_400]), fault("power", [10_000, 10_400])];
const CRASH = fault("crash", [10_000, 10_200], false);
const OUTAGE = fault("crash", [2_000, 2_900], false);

interface Case {
  readonly lost: Span;
  readonly faults: readonly FaultPeriod[];
  readonly events?: readonly RunEvent[];
  readonly cause?: string;
  readonly says?: RegExp;
}

const CASES: Readonly<Record<string, Case>> = {
  "a late sync": { lost: [9_900, 10_000], faults: CUTS, cause: "unsynced" },
  "no sync at all": { lost: [0, 10_000], faults: CUTS, cause: "unsynced", says: /first 100 were/ },
  "a power loss that tears a record": {
    lost: [9_000, 10_000],
    faults: CUTS,
    events: [event("torn", 10_100, { process: "a" })],
    cause: "unsynced",
    says: /unless recovery discards/,
  },
  "a torn tail from an earlier power loss": {
    lost: [6_000, 10_000],
    faults: CUTS,
    says: /begins with the first write after power of a at 5.00 s/,
  },
  "a database that commits asynchronously": {
    lost: [9_800, 10_000],
    faults: [CRASH],
    cause: "in-memory",
  },
  "the same, still serving until it exits": {
    lost: [1_900, 2_300],
    faults: [OUTAGE],
    events: [event("exit", 2_300, { process: "a" })],
    cause: "in-memory",
  },
  "an application that replies before it stores": {
    lost: [1_950, 3_500],
    faults: [OUTAGE],
    cause: "unstored",
  },
  "an ignored write error": {
    lost: [9_000, 10_000],
    faults: [fault("write-error", [8_990, 10_200])],
    cause: "unstored",
  },
  "asynchronous replication": {
    lost: [4_500, 5_000],
    faults: [fault("other", [4_400, 7_000], false)],
    events: LEADERS,
    cause: "unreplicated",
    says: /b took over at 5.50 s/,
  },
  "a failover in a power loss of all nodes": {
    lost: [4_500, 5_000],
    faults: CUTS,
    events: LEADERS,
    cause: "unsynced",
  },
  "a worker that never resumes": {
    lost: [9_950, 20_000],
    faults: [CRASH],
    says: /No later write was found/,
  },
  "a gap long before a crash": { lost: [7_000, 8_000], faults: [CRASH], says: /no fault active/ },
  "a single write": {
    lost: [15_000, 15_050],
    faults: CUTS,
    says: /1 lost write.*Later writes survived/,
  },
  "later damage": { lost: [1_000, 3_000], faults: [fault("damage", [15_000, 15_200], false)] },
};

await t.test("a loss gets its true cause, or none", async (t) => {
  t.same(incidentsOf([], CUTS), []);
  for (const [name, { lost, faults, events, cause, says = /^Seen/ }] of Object.entries(CASES)) {
    const incidents = incidentsOf([lost], faults, events);
    t.equal(leadingIncident(incidents)?.cause?.kind, cause, name);
    t.match(describeIncidents(incidents), says, name);
  }
});

await t.test(
  "a stale read is blamed on a copy only if the newer value was elsewhere",
  async (t) => {
    const causeOf = (node: string, faults: readonly FaultPeriod[], ...values: string[]): string => {
      const operations = [
        operation("write", "old", 4_000),
        operation("write", "new", 6_000, { node: "b" }),
        ...values.map((value, index) => operation("read", value, 6_100 + index, { node })),
      ];
      return describeIncidents(staleReadsIn({ operations, faults, events: LEADERS }));
    };
    const cut = fault("other", [5_000, 8_000], false);
    t.equal(causeOf("a", [cut], "new"), "");
    t.match(
      causeOf("a", [cut], "old"),
      /1 read of an old value, served by node a at 6.10.*deposed/,
    );
    t.match(causeOf("a", [cut, fault("clock", [5_100, 8_000], false)], "old"), /during clock of a/);
    t.match(causeOf("c", [], "old", "new"), /no fault active.*copy that is out of date/);
    t.match(causeOf("b", [], "old"), /never read again\.$/, "a write applied twice looks the same");
  },
);

await t.test("correct reads on the successor do not hide a deposed primary", async (t) => {
  const causeOf = (writer: string): string => {
    const operations = [
      operation("write", "old", 4_000),
      operation("write", "new", 6_000, { node: writer }),
      ...[6_100, 6_120].flatMap((ms) => [
        operation("read", "old", ms, { node: "a" }),
        operation("read", "new", ms + 10, { node: "b" }),
      ]),
    ];
    return describeIncidents(staleReadsIn({ operations, faults: [], events: LEADERS }));
  };
  t.match(causeOf("b"), /deposed primary serves reads/);
  t.match(causeOf("c"), /copy that is out of date/, "the successor acknowledged no newer write");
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
  t.match(describeIncidents(staleReadsIn(mixed)), /^(?!.*twice)/);
  const stale = [...history("x"), operation("read", "y", 50)];
  t.notMatch(judgeLinearizability(stale).check.why, /duplicate/, "the newer value is still there");
  const flipping = stale.map((it) => (it.f === "write" ? { ...it, ...open, invokedAt: 0 } : it));
  const seenTwice = [...flipping, operation("read", "y", 35)];
  t.match(judgeLinearizability(seenTwice).check.why, /no order of its operations/);
  const end = { kind: "ok", at: 30_000, value: ["x", "x"] };
  const list = [operation("append", "x", 10), operation("list", null, 20, { end })];
  t.match(judgeLinearizability(list).check.why, /a duplicate: the append .* twice/);
});

await t.test("only faults that took effect count, and the others are listed", async (t) => {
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
