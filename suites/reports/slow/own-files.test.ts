/** Which files a command may replace, and which results `faultline report` shows by default. */
import {
  existsSync,
  readFileSync,
  readlinkSync,
  renameSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { gunzipSync } from "node:zlib";
import t from "tap";
import { isForeignFile } from "../../../chaos/uses/ci/own-results.ts";
import { writeReports } from "../../../chaos/uses/ci/reporters.ts";
import { readClusters, refuseTaken } from "../../../chaos/uses/cluster/control/cluster-file.ts";
import { summarizeResults } from "../../../reports/ci/cases.ts";
import { commandHere } from "../../chaos/cli/here.ts";

const RUN = "run smoke/crash-level3 --bed sim";
const USERS_FILES = {
  json: ["summary.json", '{"schema":1,"command":"run"}'],
  github: ["summary.md", "## Summary\n"],
  html: ["report.html", "<!doctype html>\n<html>\n<title>Mine</title>\n"],
  junit: ["junit.xml", '<?xml version="1.0"?>\n<testsuites name="jest tests">'],
  tap: ["results.tap", "TAP version 14\n1..1\nok 1 - test/a.js\n"],
  csv: ["results.csv", "scenario,cost\n"],
  history: ["history.json", "[]"],
} as const;
const RELEASED_SUMMARIES = [
  "a8640db0/series",

  "cffc5150/table",
  "f1906709/run",
];

const run = (cwd: string, line: string) => commandHere(cwd, ...line.split(" "));
const textOf = (...path: string[]): string => readFileSync(join(...path), "utf8");
const titleIn = (cwd: string) => /<title>(.*) · /.exec(textOf(cwd, ".faultline/report.html"))?.[1];
const releasedSummary = (name: string) =>
  gunzipSync(readFileSync(`suites/compat/fixtures/${name}/summary.json.gz`));

for (const [reporter, [file, text]] of Object.entries(USERS_FILES))
  await t.test(`the user's ${file} stops a run before it starts`, async (t) => {
    const cwd = t.testdir({ [file]: text });
    const { status, err } = await run(cwd, `${RUN} --out . --reporter ${reporter}`);
    t.equal(status, 4);
    t.match(err.replace(/\s+/g, " "), `${file}: it exists, and is not a result of Faultline`);
    t.equal(textOf(cwd, file), text);
    t.notOk(existsSync(join(cwd, "runs")));
  });

await t.test("a run replaces its own results, passed or failed, and an empty file", async (t) => {
  const cwd = t.testdir({ "junit.xml": "" });
  const reporters = Object.keys(USERS_FILES).map((name) => `--reporter ${name}`);
  const line = `${RUN} --out . ${reporters.join(" ")}`;
  t.match(await run(cwd, line), { status: 0 });
  t.match(await run(cwd, `${line} --max-downtime 1ms`), { status: 1 });
  for (const [file] of Object.values(USERS_FILES)) t.notOk(isForeignFile(join(cwd, file)), file);
  t.match(await run(cwd, "report runs -o report.html"), { status: 0 });
  writeFileSync(join(cwd, "mine.html"), "<p>mine");
  t.match(await run(cwd, "report runs -o mine.html"), { status: 4 });
  t.equal(textOf(cwd, "mine.html"), "<p>mine");
});

for (const name of RELEASED_SUMMARIES)
  await t.test(`the summary of ${name} is ours, and has a page`, async (t) => {
    const cwd = t.testdir({ ".faultline": { "summary.json": releasedSummary(name) } });
    t.notOk(isForeignFile(join(cwd, ".faultline/summary.json")));
    t.match(await run(cwd, "report"), { status: 0 });
  });

await t.test("a file that appears during the run is kept", async (t) => {
  const path = join(t.testdir({ "junit.xml": "<testsuites/>" }), "junit.xml");
  const summary = summarizeResults({ command: "suite", commit: "", tests: [] });
  await t.rejects(writeReports(summary, [{ name: "junit", path, isAppended: false }]), /exists/);
  t.equal(textOf(path), "<testsuites/>");
});

await t.test("the user's runs/latest is kept", async (t) => {
  const cwd = t.testdir({ runs: { mine: {}, latest: t.fixture("symlink", "mine") } });
  t.match(await run(cwd, `${RUN} --out .`), { status: 0 });
  t.equal(readlinkSync(join(cwd, "runs/latest")), "mine");
});

await t.test("of the files in clusters/, only those of dead clusters are removed", async (t) => {
  const folder = t.testdir({
    "demo.json": '{"name":"demo"}',
    "old.json": '{"name":"old","pid":1}',
  });
  symlinkSync("../runs/gone/.private/cluster.json", join(folder, "gone.json"));
  t.same(readClusters(folder), []);
  t.equal(textOf(folder, "demo.json"), '{"name":"demo"}');
  t.throws(() => readlinkSync(join(folder, "gone.json")), { code: "ENOENT" });
  t.notOk(existsSync(join(folder, "old.json")));
  t.throws(() => refuseTaken(folder, "demo"), /is not a file of Faultline/);
  t.doesNotThrow(() => refuseTaken(folder, "gone"));
});

await t.test("report shows the last command: its whole batch, and no earlier run", async (t) => {
  const root = t.testdir({ before: {} });
  await run(join(root, "before"), RUN);
  await run(join(root, "before"), "run smoke/partition-* --bed sim --max-downtime 250ms");
  const cwd = join(root, "moved");
  renameSync(join(root, "before"), cwd);
  t.match(await run(cwd, "report"), { status: 0 });
  t.equal(titleIn(cwd), "FAIL 2 runs");
  t.notMatch(textOf(cwd, ".faultline/report.html"), "not available");
  await run(cwd, "replay .faultline/runs/latest");
  await run(cwd, "report");
  t.match(titleIn(cwd), /^\w+ smoke\/partition-/, "a replay writes no summary");
});
