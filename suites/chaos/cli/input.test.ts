/**
 * The CLI's handling of user input and output files: units of time and distance, invalid YAML,
 * mistyped options, and the paths of summaries and reports.
 */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import * as v from "valibot";
import { parseDataFile } from "../../../chaos/plan/data-file.ts";
import { expectationsSchema, limitFor } from "../../../chaos/plan/expectations-schema.ts";
import { parseSites } from "../../../chaos/plan/sites.ts";
import { readIntactSummary } from "../../../chaos/uses/ci/summary-file.ts";
import { parseRequest } from "../../../chaos/uses/distance/load/request-shape.ts";
import { read } from "../../../chaos/uses/distance/question/flags.ts";
import { parseObjective } from "../../../chaos/uses/distance/question/objectives.ts";
import { DURATION_PATTERN, readDuration } from "../../../harness/support/input/duration.ts";
import { duration } from "../../../harness/support/input/quantities.ts";
import { commandHere } from "./here.ts";

const cwd = t.testdir();

await t.test("every reader of a time or a distance takes the same spellings", async (t) => {
  const times = { "2S": 2_000, "2 seconds": 2_000, "3.5MS": 3.5, "250 µs": 0.25, "0.1 Min": 6_000 };
  for (const [text, ms] of Object.entries(times)) {
    const readings = [
      readDuration(text),
      v.parse(duration({ fractions: true }), text),
      read("bootMs", text),
      parseObjective(`downtime < ${text}`)?.bound,
      parseRequest(`1 write, ${text}`).request?.ownMs,
    ];
    t.same(new Set(readings), new Set([ms]), text);
    t.match(text, new RegExp(DURATION_PATTERN, "u"), "editors accept it too");
  }
  for (const text of ["240 kilometres", "240 Kilometers", "240KM"]) {
    t.same(parseSites({ distance: text }), parseSites({ distance: "240km" }), text);
    t.equal(read("distance", text), read("distance", "240km"));
  }
  t.equal(read("distance", "150 Miles"), 150);
  t.equal(parseObjective("downtime < 2"), null, "a bare number has no unit here");
  t.throws(() => read("distance", "5 furlongs"), {
    message: /unknown unit/,
    hint: /--distance 0\.\.600/,
  });
  t.throws(() => v.parse(duration({ max: 100 }), "2 secunds"), /such as 20ms, got/);
});

await t.test("a limit for one bed leaves the other without one", async (t) => {
  const { maxDowntimeMs } = v.parse(expectationsSchema, { maxDowntimeMs: { local: "1s" } });
  t.same([limitFor(maxDowntimeMs, "local"), limitFor(maxDowntimeMs, "sim")], [1_000, undefined]);
  t.throws(() => v.parse(expectationsSchema, { maxDowntimeMs: {} }), /sim, local or both/);
});

await t.test("flawed YAML is refused with its line", async (t) => {
  const parse = (text: string) => parseDataFile(text, "f.yaml", v.looseObject({}));
  const keys = Array.from({ length: 5_000 }, (_, index) => `k${index}: 1\n`).join("");
  t.throws(() => parse(`${keys}k7: 2\n`), /f\.yaml:5001:1: this field is given twice/);
  t.throws(() => parse("a: 1\nb: &t { <<: *t }\n"), /f\.yaml:2:13: \*t refers to itself/);
  t.throws(() => parse("a: &t [[*t]]\n"), /f\.yaml:1:9: \*t refers to itself/);
  t.same(parse("a: &t { x: 1 }\nb: { <<: *t, x: 2 }\n"), { a: { x: 1 }, b: { x: 2 } });
});

await t.test("a mistyped option is named without its value", async (t) => {
  const { status, err } = await commandHere(
    cwd,
    "sim",
    "--seeds=1..1",
    "--queu=redis://:it's=secret@localhost",
  );
  t.equal(status, 4);
  t.match(err, "unknown option '--queu'");
  t.notMatch(err, "secret");
});

await t.test("the latest run is traced, and its summary has a relative path", async (t) => {
  const scenario = "workload: probe\ncalmMs: 200\nsteps: [{ atMs: 1, fault: kill-host, on: b }]\n";
  writeFileSync(join(cwd, "mine.yaml"), `${scenario}converge: service\n`);
  t.match(await commandHere(cwd, "run", "mine.yaml", "--bed=sim", "--seed=1"), { status: 0 });
  t.match(await commandHere(cwd, "trace"), { status: 0, out: /kill-host/ });
  const [run] = readIntactSummary(join(cwd, ".faultline/summary.json")).runs;
  t.match(run?.relativeRecord, /^runs\/[^/]+$/);
  t.ok(existsSync(join(cwd, ".faultline", run?.relativeRecord ?? "", "verdict.json")));
});

await t.test("a report outside --out records that --out is not writable", async (t) => {
  mkdirSync(join(cwd, "blocked"));
  writeFileSync(join(cwd, "blocked/runs"), "");
  const cases = [
    ["run", "level2/kill-active", "--bed=sim", "--out=blocked"],
    ["sim", "--seeds=1..1", "--out=blocked/runs/below"],
  ];
  for (const [index, args] of cases.entries()) {
    const ended = await commandHere(cwd, ...args, `--reporter=junit:${index}.xml`);
    t.match(ended, { status: 3, err: /RUN_FOLDER/ });
    const xml = readFileSync(join(cwd, `${index}.xml`), "utf8");
    t.match(xml, /tests="1" failures="0" errors="1"[^$]*type="broken" message="[^"]*blocked/);
  }
});

await t.test("the workflow from init does not test Faultline itself", async (t) => {
  const cwd = t.testdir({ project: { ".git": {} } });
  await commandHere(cwd, "init", "project");
  const workflow = readFileSync(join(cwd, "project/.github/workflows/chaos.yml"), "utf8");
  t.notMatch(workflow, /actionlint|--all|kill-active/);
});
