/**
 * Tests the view model behind the reports: the timeline, traffic chart, block map, matrix of runs
 * and summary. Its input is runs whose correct values are known. `RELEASED` is a stored failover
 * that version 0.1.0 recorded. A gate is a limit on a figure, such as downtime.
 */
import { join } from "node:path";
import fc from "fast-check";
import t from "tap";
import { shortened } from "../../harness/check/linearizability/reasons.ts";
import { BlockMapBuilder } from "../../harness/record/block-map.ts";
import { asRunEvent } from "../../harness/record/events.ts";
import { readHistory } from "../../harness/record/reader.ts";
import type { HistoryLine, VerdictDocument } from "../../harness/record/types.ts";
import { readVerdict } from "../../harness/record/verdict-file.ts";
import { summarizeBatch } from "../../reports/model/batch.ts";
import { conflictsOf } from "../../reports/model/conflicts.ts";
import { matrixOf } from "../../reports/model/matrix.ts";
import { summaryView } from "../../reports/model/summary.ts";
import { mostImportant, timelineOf } from "../../reports/model/timeline.ts";
import { TrafficCounter } from "../../reports/model/traffic.ts";
import { renderBatch } from "../../reports/text/batch.ts";
import { renderVerdict } from "../../reports/text/line.ts";
import { RELEASED, RELEASED_EVENTS } from "./sample-runs.ts";

const SEEDED = { seed: 1, numRuns: 50 };

function write(op: number, at: number, latencyUs: number): HistoryLine[] {
  return [
    { type: "invoke", process: op, op, at, f: "write", key: "k", value: "v", role: "load" },
    { type: "ok", process: op, op, at: at + latencyUs, value: null },
  ];
}

function withDowntime(ms: number | null, changes: Partial<VerdictDocument> = {}): VerdictDocument {
  const recovery = RELEASED.verdict.recovery.map((entry) => ({
    ...entry,
    interruptionMs: ms,
    measuredMs: ms,
  }));
  return { ...RELEASED.verdict, recovery, ...changes };
}

await t.test("the timeline follows a failover", async (t) => {
  const { faults, states, auditPauses, log } = timelineOf(RELEASED_EVENTS);
  t.same(faults, [{ label: "kill-host of b", number: 1, from: 3.37418, to: 6.753706 }]);
  t.same(
    states.filter(({ runsVm }) => runsVm),
    [
      { host: "a", state: "simplex", runsVm: true, from: 3.576489, to: 6.955432 },
      { host: "b", state: "duplex", runsVm: true, from: 0.216698, to: 3.37418 },
    ],
  );
  t.match(states.at(-1), { host: "b", state: "dead", from: 3.37418 });
  t.match(auditPauses, [{ to: 6.753706 }]);
  t.same(
    mostImportant(log, 2).map(({ mark }) => mark),
    ["fault", "heal"],
    "a shortened log keeps the faults",
  );
});

await t.test("a hung host is not shown running the VM beside its successor", async (t) => {
  const events = RELEASED_EVENTS.filter(({ what }) => what !== "exit").map((event) =>
    event.what === "fault" ? { ...event, fault: "pause-host" } : event,
  );
  t.match(
    timelineOf(events).states.find(({ state }) => state === "paused"),
    { host: "b", runsVm: false },
  );
});

await t.test("the timeline shows when a quorum service was down", async (t) => {
  const exit = { process: "q1", status: null, signal: "SIGKILL", expected: true };
  const { quorum } = timelineOf([
    ...RELEASED_EVENTS,
    { at: 1e6, source: "harness", what: "exit", ...exit },
    { at: 2e6, source: "harness", what: "started", process: "q1", life: 2 },
  ]);
  t.match(quorum, [
    { isDown: false },
    { service: "q1", isDown: true, from: 1, to: 2 },
    { from: 2 },
  ]);
});

await t.test("an operator command is an instant, not a lasting fault", async (t) => {
  for (const fault of ["switch-over", "migrate", "level", "undrain"]) {
    const events = RELEASED_EVENTS.map((event) =>
      event.what === "fault" ? { ...event, fault } : event,
    );
    t.match(timelineOf(events).faults, [{ from: 3.37418, to: 3.37418 }], fault);
  }
});

await t.test("downsampling keeps every operation and the slowest write", async (t) => {
  const spans = fc.array(fc.tuple(fc.nat(2e9), fc.nat(2e6)), {
    minLength: 1,
    maxLength: 200,
    size: "max",
  });
  const holds = fc.property(spans, (writes) => {
    const { intervals, intervalMs } = new TrafficCounter().finish(
      writes.flatMap(([at, us], op) => write(op, at, us)),
    );
    const count = intervals.reduce(
      (sum, { perSecond }) => sum + (perSecond.ok * intervalMs) / 1e3,
      0,
    );
    const first = Math.round(((intervals[0]?.from ?? 0) * 1e3) / intervalMs);
    const isCovered = writes.every(
      ([at, us]) =>
        (intervals[Math.floor(at / 1e3 / intervalMs) - first]?.writeMaxMs ?? -1) >= us / 1e3,
    );
    return intervals.length <= 300 && Math.round(count) === writes.length && isCovered;
  });
  t.doesNotThrow(() => fc.assert(holds, SEEDED));
});

await t.test("an outage is a gap, and an unanswered write is indeterminate", async (t) => {
  const { intervals } = new TrafficCounter().finish([
    ...write(1, 0, 2_000),
    ...write(2, 250_000, 0).slice(0, 1),
  ]);
  t.same(
    intervals.map(({ writeP50Ms, perSecond }) => [writeP50Ms, perSecond.ok, perSecond.info]),
    [
      [2, 10, 0],
      [null, 0, 0],
      [null, 0, 10],
    ],
  );
});

await t.test("one mismatch stays visible in a block map of any scale", async (t) => {
  const blocks = fc.array(fc.nat(1e7), { maxLength: 100, size: "max" });
  const holds = fc.property(fc.nat(1e7), blocks, (bad, equal) => {
    const builder = new BlockMapBuilder();
    builder.add(bad, "silent");
    for (const block of [bad + 1, ...equal]) builder.add(block, "equal");
    const { rows, cellBlocks } = builder.build();
    const row = rows.find(({ cells }) => cells.includes("s"));
    return (
      rows.length <= 16 &&
      row !== undefined &&
      row.cells.indexOf("s") === Math.floor((bad - row.firstBlock) / cellBlocks)
    );
  });
  t.doesNotThrow(() => fc.assert(holds, SEEDED));
});

await t.test("a violation marks the operations that conflict", async (t) => {
  const expected = {
    "bad-stale-read": ["write", "write", "read"],
    "bad-phantom-read": ["read"],
    "bad-lost-append": ["append", "list"],
    "bad-list-order": ["list", "list"],
    "good-register": [],
  };
  for (const [name, calls] of Object.entries(expected)) {
    const { lines } = readHistory(
      `suites/harness/quick/check/histories/linearizability/${name}.ndjson`,
    );
    const marked = conflictsOf(lines, [], false)
      .flatMap(({ operations }) => operations)
      .filter(({ role }) => role !== "context");
    t.same(
      marked.map(({ text }) => text.split("(")[0]),
      calls,
      name,
    );
  }
});

await t.test("padding is dropped from a value unless it is damaged", async (t) => {
  t.equal(shortened(["c1|c1|c1|c", "c2|c2|cX|c", "plain"]), '["c1|…","c2|c2|cX|c","plain"]');
});

await t.test("the matrix separates levels and beds, and counts an endless outage", async (t) => {
  const { columns, rows } = matrixOf(
    [
      withDowntime(200),
      withDowntime(300),
      withDowntime(null, { verdict: "fail" }),
      withDowntime(900, { bed: "local" }),
      withDowntime(20, { scenario: "level3/kill-active", level: 3 }),
    ].map((verdict) => ({ verdict, record: "" })),
  );
  t.same(columns, ["Level 2 (local)", "Level 2 (sim)", "Level 3 (sim)"]);
  t.same(
    rows.map(({ name }) => name),
    ["kill-active"],
  );
  t.match(rows[0]?.cells, [
    { downtimes: [900] },
    { verdict: "fail", passed: 2, downtime: { p50: 300, max: Number.POSITIVE_INFINITY } },
    { downtimes: [20] },
  ]);
});

await t.test("headline figures do not hide a failure", async (t) => {
  const failed = { name: "divergence-at-end", verdict: "fail", why: "1 corrupt block" } as const;
  const checks = [...RELEASED.verdict.checks.filter(({ name }) => name !== failed.name), failed];
  t.match(summaryView({ ...RELEASED.verdict, checks, availability: 0.999_999 }).headline, [
    { value: "0" },
    { value: "audit failed", detail: "see above", tone: "fail" },
    { value: "99.99 %" },
  ]);
});

await t.test("control characters in a record do not reach the terminal", async (t) => {
  const verdict = { ...RELEASED.verdict, scenario: "\u001b[2J", proxy: "\u001b[2J" };
  t.notMatch(renderVerdict(verdict, { width: 80, colour: false, isTty: false }), "\u001b");
});

await t.test("a host whose site lost power is down until it restarts", async (t) => {
  const fault = { source: "harness", what: "fault", fault: "cut-site-power", target: "a" } as const;
  const { states } = timelineOf(
    [
      { at: 0, source: "host a", what: "state", derived: "duplex" },
      { at: 0, source: "host a", what: "vm", state: "announced" },
      { ...fault, at: 1e6, state: "injected" },
      { at: 3e6, source: "harness", what: "exit", process: "a" },
      { ...fault, at: 3e6, state: "healed" },
      { at: 3e6, source: "harness", what: "started", process: "a" },
      { at: 4e6, source: "harness", what: "teardown" },
    ].map(asRunEvent),
  );
  t.match(states, [
    { state: "duplex", runsVm: true, to: 1 },
    { state: "dead", runsVm: false, from: 1, to: 3 },
    { state: "starting", runsVm: false },
  ]);
});

await t.test("a figure that fails its gate is marked, and no other", async (t) => {
  const gate = { source: "flag", limit: 1, value: 2, why: "" } as const;
  const view = summaryView({
    ...RELEASED.verdict,
    gates: [
      { ...gate, gate: "maxDowntimeMs", verdict: "fail" },
      { ...gate, gate: "maxRpoMs", verdict: "unknown" },
      { ...gate, gate: "minAvailability", verdict: "exempt" },
    ],
  });
  t.equal(view.worst?.downtime.tone, "fail");
  t.same(
    view.headline.map(({ tone }) => tone),
    ["unknown", undefined, undefined],
  );
});

await t.test("checks, stages and figures that reports do not know are shown by name", async (t) => {
  const stages = { detectMs: 10, arbitrateMs: null, startMs: null, serveMs: 5, replayLogMs: 20 };
  const stored: VerdictDocument = {
    ...RELEASED.verdict,
    system: { name: "mine", figures: { leaderChanges: 2 } },
    checks: [
      {
        name: "balance",
        verdict: "pass",
        code: "violated-as-expected",
        why: "violated as expected: 5 missing",
      },
      { name: "my-order", verdict: "pass", why: "sorted" },
    ],
    notJudged: [{ name: "refunds", why: "none ran" }],
    recovery: RELEASED.verdict.recovery.map((entry) => ({ ...entry, stages, measuredMs: 100 })),
  };
  const folder = t.testdir({ "verdict.json": JSON.stringify(stored) });
  const verdict = readVerdict(join(folder, "verdict.json"));
  const screen = { width: 200, colour: false, isTty: false };
  const text = renderVerdict(verdict, screen);
  t.match(text, "replay log 20 ms + serve 5.0 ms + unexplained 65 ms");
  t.match(text, "1 violated as expected, 1 of 2 passed (my-order)");
  t.match(text, /not judged +refunds \(none ran\)/);
  t.match(text, /leader changes +2\n/);
  t.match(renderBatch(summarizeBatch([{ verdict, record: "" }]), screen), /replay log +1 +20 /);
});

await t.test("the card of lost writes says so if a total only gives the fewest", async (t) => {
  const cardWith = (finding: string, oldestMs: number | null): string | undefined => {
    const read = { name: "read", at: "", request: "", reply: "", finding, isWhole: false };
    const told = { title: "", at: "", remedy: "", sent: [], otherCount: 0, others: [], log: [] };
    const stories = [{ ...told, check: "durability", reads: [read] }];
    const lost = { acknowledged: 8, oldestMs };
    return summaryView({ ...RELEASED.verdict, lost, stories }).headline[0]?.value;
  };
  t.same([cardWith("totals", null), cardWith("absent", 5)], ["at least 8", "8"]);
});
