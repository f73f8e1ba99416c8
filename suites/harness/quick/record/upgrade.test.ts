/** Each stored format says its version, is upgraded as it is read, and is refused if it is newer. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { checkHistory } from "../../../../harness/check/history/check-history.ts";
import { parseHistory } from "../../../../harness/check/history/formats.ts";
import { historyLines, readEvents, readHistory } from "../../../../harness/record/reader.ts";
import { currentBytes } from "../../../../harness/record/upgrade/bytes.ts";
import { currentSummary } from "../../../../harness/record/upgrade/summary.ts";
import { currentSweep } from "../../../../harness/record/upgrade/sweep.ts";
import { comparableVerdict, currentVerdict } from "../../../../harness/record/upgrade/verdict.ts";
import { openEvents } from "../../../../harness/record/writer.ts";
import { intactLines } from "../../../../reports/model/details.ts";

const ndjson = (lines: readonly object[]) => lines.map((it) => `${JSON.stringify(it)}\n`).join("");
const fileOf = (t: Test, text: string) => join(t.testdir({ file: text }), "file");
const header = (schema: number) => ({ type: "header", schema, scenario: "s", seed: 1 });
const event = (at: number, what: string, fields = {}) => ({
  at,
  source: "host a",
  what,
  ...fields,
});

await t.test("a file of a newer release is refused by name, with the remedy", async (t) => {
  const newer = { code: "BAD_RECORD", message: /file: "schema" is 4, so a newer/, hint: /Upgrade/ };
  const history = ndjson([header(4)]);
  t.throws(() => readHistory(fileOf(t, history)), newer);
  t.throws(() => parseHistory(history, "file"), newer);
  t.throws(() => readEvents(fileOf(t, ndjson([{ schema: 4, ...event(0, "mark") }]))), newer);
  const otherShape = ndjson([{ type: "header", schema: 4 }]);
  t.throws(() => readHistory(fileOf(t, otherShape)), newer);
  t.throws(() => parseHistory(otherShape, "file"), newer);
  t.throws(() => readEvents(fileOf(t, otherShape)), newer);
  t.throws(() => currentBytes(t.testdir({ file: otherShape }), "file"), newer, "a replay");
  t.throws(() => [...intactLines(fileOf(t, history), historyLines, new Set())], newer, "a report");
  for (const door of [currentVerdict, currentSummary, currentSweep]) {
    t.throws(() => door({ schema: 4 }, "file"), newer);
    t.throws(() => door({}, "file"), { message: /"schema" is missing/ });
    t.strictSame(door({ schema: 2 }, "file"), { schema: 2 }, "a current one is left alone");
  }
});

await t.test("an older history gives its lines before a damaged one", async (t) => {
  const phase = { type: "phase", at: 1, phase: "calm" };
  const lines = historyLines(fileOf(t, `${ndjson([header(1), phase])}{\n`));
  t.same([lines.next().value, lines.next().value], [header(3), phase]);
  t.throws(() => lines.next(), { message: /file:3: / });
});

/** Each call is `[role, f, key, value, fields of its ok]`. */
const linesOf = (calls: readonly (readonly [string, string, unknown, unknown, object?])[]) =>
  calls.flatMap(([role, f, key, value, end], op) => [
    { type: "invoke", at: 2 * op, process: 0, op, role, f, key, value },
    { type: "ok", at: 2 * op + 1, process: 0, op, value: null, ...end },
  ]);
const checksOf = (text: string) => {
  const { checks } = checkHistory(parseHistory(text, "file"), { budgetMs: 1_000 });
  return Object.fromEntries(checks.map(({ name, verdict }) => [name, verdict]));
};

await t.test("a user's own history is not taken for a request file's", async (t) => {
  const staleRead = linesOf([
    ["probe", "write", 1, 1],
    ["load", "read", 1, null],
    ["readback", "read", 1, null, { value: 1 }],
  ]);
  const reordered = (key: string) =>
    linesOf([
      ["probe", "append", key, "1"],
      ["probe", "append", key, "2"],
      ["readback", "list", key, null, { value: ["2", "1"] }],
    ]);
  for (const lines of [staleRead, reordered("log"), reordered("writes")]) {
    const current = checksOf(ndjson([header(3), ...lines]));
    t.has(current, { linearizability: "fail" });
    t.strictSame(checksOf(ndjson([header(1), ...lines])), current, "with schema 1");
    t.strictSame(checksOf(JSON.stringify(lines)), current, "without a header");
  }
});

await t.test("a request file's old read-back is dropped, and never passes", async (t) => {
  const id = "1234567890";
  const historyOf = (schema: number, details?: object) =>
    ndjson([
      header(schema),
      ...linesOf([
        ["probe", "write", id, id, { details: { isCut: true, heldUs: 5 } }],
        ["readback", "read", id, null, { value: id, details }],
      ]),
    ]);
  const histories = [
    historyOf(1),
    historyOf(1, { reads: [], shown: { read: 1 }, answers: {} }),
    historyOf(2, { readBack: { of: "any shape" }, hasEndedLogin: true }),
  ];
  for (const history of histories) {
    const { lines, hasDroppedReadBack } = readHistory(fileOf(t, history));
    const details = lines.flatMap((line) => ("details" in line ? line.details : []));
    t.strictSame(details, [{ heldUs: 5 }]);
    t.equal(hasDroppedReadBack, true);
    t.strictSame(checksOf(history), { durability: "unknown" });
  }
  const refusal = { code: "BAD_RECORD", message: /file:5: "details" must be/ };
  t.throws(() => readHistory(fileOf(t, historyOf(1, { heldUs: "1" }))), refusal);
});

await t.test("a sweep says what its release did not judge or record", async (t) => {
  const stored = { schema: 1, basis: {}, recording: { source: "sda" } };
  t.hasStrict(currentSweep(stored, "file"), {
    basis: { isFailoverJudged: false, load: null },
    recording: { hasUnknownGaps: true },
  });
  const { recording } = currentSweep({ ...stored, recording: { source: "sda", gaps: [] } }, "file");
  t.notHas(recording, { hasUnknownGaps: true });
});

await t.test("the first event carries the version, and each line stays one event", async (t) => {
  const events = [event(1, "guest-volume"), event(2, "guest-volume")];
  const dir = t.testdir({ old: ndjson(events) });
  const writer = openEvents(join(dir, "new"));
  for (const one of events) writer.write(one as Parameters<typeof writer.write>[0]);
  writer.close();
  const written = readFileSync(join(dir, "new"), "utf8");
  t.equal(written, ndjson([{ schema: 2, ...events[0] }, ...events.slice(1)]));
  t.strictSame(readEvents(join(dir, "new")).lines, events);
  t.match(readEvents(join(dir, "old")).lines, [{ isOfServer: true }, { isOfServer: true }]);
  for (const file of ["old", "new"]) t.equal(String(currentBytes(dir, file)), written, "a replay");
});

await t.test("events that are no longer written keep their warnings", async (t) => {
  const lost = { volume: "v", members: ["db"], count: 600, example: "a\u001b" };
  const stored = [1, 2].map((at) => event(at, "files-lost", lost));
  const path = fileOf(t, ndjson([...stored, event(3, "guest-data", { outside: ["/x", "/y"] })]));
  const total = { what: "guest-warning", text: /1,200 files .* v of db, such as a\\u001b\./ };
  t.match(readEvents(path).lines, [total, total, { text: /data to \/x, \/y, which/ }]);
});

await t.test("a guest's last progress stands in for the log that a release lacked", async (t) => {
  const progress = (at: number, line: string) => event(at, "guest-progress", { line });
  const end = event(5, "not-converged", { source: "harness" });
  const logsIn = (...stored: object[]) =>
    readEvents(fileOf(t, ndjson(stored))).lines.flatMap((it) =>
      it.what === "guest-log" ? `${it.host}: ${it.last}` : [],
    );
  const stored = [progress(1, "first"), progress(2, "replaying"), end, progress(6, "late")];
  t.same(logsIn(...stored), ["a: replaying"]);
  t.same(logsIn(progress(1, "earlier boot"), event(2, "guest-mounted"), end), []);
  t.same(logsIn(...stored, event(7, "guest-log", { host: "a", last: "own" })), ["a: own"]);
  t.same(logsIn({ schema: 2, ...progress(1, "current") }, end), []);
});

await t.test("a verdict gets codes, its discarded writes, and null for the rest", async (t) => {
  const late = "recovered 12.0 s after the last fault, but the deadline is 10 s";
  const checks = [
    { name: "convergence", why: late },
    { name: "my-checker", why: late },
    { name: "invariants", why: "epoch-order at 1.500 ms: 3 after 4" },
  ];
  const splitBrain = { discarded: "b", durationMs: 900, sides: [{ host: "b", acknowledged: 5 }] };
  const lost = { acknowledged: 1, oldestMs: 20 };
  t.strictSame(currentVerdict({ schema: 1, checks, recovery: [{}], lost, splitBrain }, "file"), {
    schema: 2,
    conditions: null,
    falseFailovers: null,
    checks: [
      { ...checks[0], code: "recovered-late" },
      checks[1],
      { ...checks[2], code: "rule-broken", rule: "epoch-order" },
    ],
    recovery: [{ redundancyLosses: null, writeLatencyMs: null }],
    lost: { acknowledged: 6, oldestMs: 900, givenUp: 5 },
    splitBrain,
  });
});

await t.test("a check that an older verdict lacks is a difference only if it fails", async (t) => {
  const added = (schema: number, verdict: string) =>
    comparableVerdict({ schema, checks: [] }, { checks: [{ name: "liveness", verdict }] })[
      "checks"
    ];
  t.match(added(1, "pass"), { length: 1 });
  t.same([added(1, "fail"), added(2, "pass")], [[], []]);
});

await t.test("a summary upgrades its verdicts, and is dated by its first run", async (t) => {
  const runs = ["20260102T030405_000Z-a-1", "20260101T030405_000Z-a-2"].map((folder) => ({
    record: `/out/runs/${folder}`,
    verdict: { schema: 1 },
    test: { name: "x" },
  }));
  const run = { verdict: { schema: 2, falseFailovers: null }, test: { steps: null } };
  t.hasStrict(currentSummary({ schema: 1, runs, tests: [{ run: runs[0] }] }, "file"), {
    schema: 2,
    date: "2026-01-01T03:04:05.000Z",
    runs: [run, run],
    tests: [{ run }],
  });
});
