/** `faultline report` on fresh, old, damaged and missing runs. */
import { appendFileSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { renderReport } from "../../reports/html/report.ts";
import { renderVerdict } from "../../reports/text/line.ts";
import { commandHere } from "../chaos/cli/here.ts";
import { RELEASED, storeRun } from "./sample-runs.ts";

const reportIn = (cwd: string): string => readFileSync(join(cwd, ".faultline/report.html"), "utf8");

await t.test("reports the latest run, with the downtime that the terminal showed", async (t) => {
  const cwd = t.testdir();
  const run = await commandHere(
    cwd,
    ..."run level2/kill-active --bed sim --seed 1 --workload short".split(" "),
  );
  t.same(await commandHere(cwd, "report"), { status: 0, out: ".faultline/report.html\n", err: "" });
  const [, downtime] = /downtime +(\d+ ms) \(± 10 ms/.exec(run.out) ?? [];
  t.match(reportIn(cwd), `>${downtime}<`);
  t.ok(/title="block \d+: changed on [ab]"/.test(reportIn(cwd)), "the audit recorded a block map");
  t.notOk(reportIn(cwd).includes("changed on both"), "a failover does not look like a split brain");
  await commandHere(cwd, "report", ".faultline", ".faultline/runs/latest");
  t.match(reportIn(cwd), "<title>PASS level2/kill-active", "a run named twice counts once");
});

await t.test("renders a record of version 0.1.0", async (t) => {
  const page = renderReport([RELEASED]);
  for (const text of [
    ">219 ms<",
    "arbitrate 191 ms",
    "host b down",
    "has no block map",
    "npx --no-install faultline run",
  ])
    t.ok(page.includes(text), text);
});

await t.test("terminal and page both show latency, gates and warnings", async (t) => {
  const cwd = t.testdir();
  const before = { n: 10, p50: 2, p95: 3, p99: 4, max: 4, unanswered: 0, failed: 0 };
  const writeLatencyMs = { before, during: { ...before, p99: 849, unanswered: 1 }, after: before };
  const otherGaps = Array.from({ length: 50 }, (_, index) => ({ atMs: index * 100, gapMs: index }));
  const run = storeRun(cwd, {
    recovery: RELEASED.verdict.recovery.map((entry) => ({ ...entry, writeLatencyMs, otherGaps })),
    gates: [
      { gate: "maxDowntimeMs", source: "flag", limit: 1, value: 2, verdict: "exempt", why: "" },
    ],
    intendedOutage: "the guest hangs",
    unavailableByDesign: [{ fromMs: 3_000, durationMs: 8_000, why: "no quorum" }],
    overload: "the clients ran late",
  });
  await commandHere(cwd, "report", ".");
  const terminal = renderVerdict(run.verdict, { width: 80, colour: false, isTty: false });
  for (const text of [
    "gate exempt",
    "the guest hangs",
    "by design for 8,000 ms from 3.00 s: no quorum",
    "the clients ran late",
    "p99 849 ms (10 writes, 1 unanswered)",
    "50, the longest 49 ms at 4.90 s",
  ]) {
    t.ok(terminal.includes(text) && reportIn(cwd).includes(text), text);
  }
  t.ok(reportIn(cwd).includes(">849 ms<"), "the latency is a headline figure");
  t.ok(renderReport([run, RELEASED]).includes("overloaded machine"), "the overview warns too");
});

await t.test("names damaged files and shows the rest", async (t) => {
  const cwd = t.testdir();
  for (const name of ["a", "b", "c"]) storeRun(join(cwd, name));
  appendFileSync(join(cwd, "a/events.ndjson"), "garbage\n{}\n");
  appendFileSync(join(cwd, "a/history.ndjson"), '{"type":"inv');
  rmSync(join(cwd, "b/history.ndjson"));
  writeFileSync(join(cwd, "c/verdict.json"), JSON.stringify({ ...RELEASED.verdict, lost: 3 }));
  t.match(await commandHere(cwd, "report", "."), {
    status: 3,
    err: /verdict.json: "lost" is missing or invalid/,
  });
  const page = reportIn(cwd);
  for (const text of [
    "<title>UNKNOWN 2 runs",
    "a/events.ndjson:",
    "truncated at line 62",
    "b/history.ndjson is missing",
    "host b down",
  ])
    t.ok(page.includes(text), text);
  t.match(await commandHere(cwd, "report", "c"), { status: 3, out: /^$/ });
  t.ok(reportIn(cwd) === page, "the earlier report is kept");
});

await t.test("refuses wrong paths", async (t) => {
  const cwd = t.testdir({ empty: {}, "folder.html": {} });
  storeRun(join(cwd, "run"));
  const cases = {
    nowhere: /does not exist/,
    empty: /not a folder with runs/,
    "run -o run/verdict.json": /must end in \.html/,
    "run -o folder.html": /cannot write/,
  };
  for (const [args, err] of Object.entries(cases))
    t.match(await commandHere(cwd, "report", ...args.split(" ")), { status: 4, err }, args);
});

await t.test("a batch's verdict and notes show without any run folder", async (t) => {
  const page = renderReport([{ ...RELEASED, record: "" }], {
    verdict: "fail",
    notes: ["slower than the baseline"],
    skipped: [{ scenario: "x", why: "needs bed sim" }],
  });
  for (const text of ["<title>FAIL", "slower than the baseline", "needs bed sim", "not available"])
    t.ok(page.includes(text), text);
  t.match(renderReport([]), "<title>UNKNOWN");
});

await t.test("a latency without a full warm-up is marked cold", async (t) => {
  const before = { n: 10, p50: 2, p95: 3, p99: 4, max: 4, unanswered: 0, failed: 0 };
  const writeLatencyMs = { before, during: before, after: before };
  const recovery = RELEASED.verdict.recovery.map((entry) => ({ ...entry, writeLatencyMs }));
  for (const isCold of [true, false]) {
    const verdict = { ...RELEASED.verdict, recovery, isCold };
    const terminal = renderVerdict(verdict, { width: 80, colour: false, isTty: false });
    t.equal(terminal.includes("10 writes, cold"), isCold);
    t.equal(renderReport([{ ...RELEASED, verdict }]).includes("10 writes, cold"), isCold);
  }
});
