/** `faultline report` on many builds marks the build at which a figure changed, and no other. */
import { execFileSync } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { encodeHistory } from "../../chaos/uses/ci/history-file.ts";
import { encodeSummary } from "../../chaos/uses/ci/summary-file.ts";
import { revisionOf } from "../../harness/record/project.ts";
import { readObject } from "../../harness/record/reader.ts";
import { forkRandom } from "../../harness/workload/random/forked-random.ts";
import { stepsIn } from "../../reports/history/steps.ts";
import { commandHere } from "../chaos/cli/here.ts";
import { unpacked } from "../compat/fixtures.ts";
import { commitOfBuild, sampleBuild } from "./sample-builds.ts";

async function reportOf(t: Test, files: Parameters<Test["testdir"]>[0]) {
  const cwd = t.testdir(files);
  const ended = await commandHere(cwd, "report", ".", "--output", "history.html");
  return { ...ended, page: readFileSync(join(cwd, "history.html"), "utf8") };
}

/** Whole and small summaries alternate. Their names do not sort by date. */
function builds(count: number, stepAt = count): Record<string, string> {
  const files = Array.from({ length: count }, (_, index) => {
    const encode = index % 2 === 0 ? encodeSummary : encodeHistory;
    return [`${index}.json`, encode(sampleBuild(index, 2, index < stepAt ? 0 : 80))] as const;
  });
  return Object.fromEntries(files);
}

await t.test("a planted step marks that build, and noise alone marks none", async (t) => {
  const { status, page } = await reportOf(t, builds(30, 17));
  t.equal(status, 0);
  const rows = page.match(/<tr><td.*/g) ?? [];
  t.equal(rows.length, 1);
  const commits = [17, 16].map((index) => commitOfBuild(index).slice(0, 7)).join(" on main.*");
  t.match(rows[0], new RegExp(`case-0.*Downtime rose.*2026-01-18 00:00, ${commits}`));
  t.equal(page.match(/<svg/g)?.length, 6, "three figures of two scenarios");
  t.ok((await reportOf(t, builds(30))).page.includes("No figure changed"));
});

await t.test("steps are found in noise of several shapes", async (t) => {
  const random = forkRandom(1, "noise");
  const shapes: Record<string, (index: number) => number> = {
    none: () => 200,
    even: () => 180 + random.below(40),
    "two modes": () => 200 + random.below(5) + (random.below(3) === 0 ? 40 : 0),
    spikes: (index) => 200 + random.below(10) + (index % 37 === 20 ? 900 : 0),
  };
  for (const [shape, draw] of Object.entries(shapes)) {
    const noise = Array.from({ length: 1_000 }, (_, index) => draw(index));
    t.same(stepsIn(noise, 2), [], shape);
    const planted = noise.map((value, index) => value + (index >= 300 && index < 310 ? 120 : 0));
    t.same(
      stepsIn(planted, 2).map(({ index }) => index),
      [300, 310],
      `${shape}: broken, then fixed`,
    );
  }
  t.same(stepsIn([20, 21, 20, 20, 90], 2), [{ index: 4, from: 20, to: 90, isConfirmed: false }]);
  t.same(stepsIn([3, 3, 3, 3, 4], 1), [], "within the resolution");
});

await t.test("a damaged summary is named and left out", async (t) => {
  const files = builds(5);
  const damaged = {
    "0.json": files["0.json"]?.slice(0, 300) ?? "",
    "1.json": files["1.json"]?.replace('"main"', '"mine"') ?? "",
    "empty.json": "",
    "summary.json": "null",
    "dated.json": encodeHistory({ ...sampleBuild(9, 1), date: "yesterday" }),
  };
  const { status, err, page } = await reportOf(t, { ...files, ...damaged, "package.json": "{}" });
  t.equal(status, 3);
  for (const name of Object.keys(damaged)) t.ok(err.includes(name) && page.includes(name), name);
  t.notMatch(err, "package.json");
  t.ok(page.includes("<title>History of 3 builds"));
});

await t.test("shards and copies of a build count once, and a branch stays text", async (t) => {
  const build = { ...sampleBuild(0, 2), project: { commit: "c", branch: "<img src=x>" } };
  const shard = (index: number): string =>
    encodeSummary({
      ...build,
      runs: build.runs.slice(index - 1, index),
      shard: { index, count: 2, batch: "b" },
    });
  const shards = { "summary-1-of-2.json": shard(1), "summary-2-of-2.json": shard(2) };
  const copies = { "summary.json": encodeSummary(build), "history.json": encodeHistory(build) };
  for (const files of [shards, { ...shards, ...copies }]) {
    const { page } = await reportOf(t, files);
    t.ok(page.includes("History of 1 build<") && page.includes("2 scenarios"));
    t.ok(page.includes("img src=x") && !page.includes("<img"));
  }
});

await t.test("summaries and runs of earlier releases appear with what they have", async (t) => {
  const { "summary.json": summary = "", ...run } = unpacked("f1906709/run");
  for (const old of [{ "summary.json": summary }, run]) {
    const { status, page } = await reportOf(t, { ...builds(2), old });
    t.equal(status, 0);
    t.ok(/<title>19[67] ms: 20[\d :-]+, no commit recorded/.test(page));
    t.ok(page.includes("Peak divergence: not measured"));
  }
});

await t.test("a run records the commit and branch of the user's project", async (t) => {
  const cwd = t.testdir({ "app.txt": "1", edited: {} });
  const identity = "-c user.name=test -c user.email=test@example.com -c commit.gpgsign=false";
  const git = (line: string): string =>
    execFileSync("git", `${identity} ${line}`.split(" "), { cwd, encoding: "utf8" }).trim();
  for (const line of ["init -q -b topic", "add app.txt", "commit -qm first"]) git(line);
  const commit = git("rev-parse HEAD");
  const run = "run level2/kill-active --bed sim --seed 1 --workload short --reporter history";
  await commandHere(cwd, ...run.split(" "));
  for (const file of ["runs/latest/environment.json", "summary.json", "history.json"])
    t.same(readObject(join(cwd, ".faultline", file))["project"], { commit, branch: "topic" });
  git("checkout -q --detach");
  writeFileSync(join(cwd, "app.txt"), "22");
  const env = { GITHUB_HEAD_REF: "", GITHUB_REF_NAME: "release" };
  t.same(revisionOf({ cwd: join(cwd, "edited"), env }), {
    commit: `${commit}-dirty`,
    branch: "release",
  });
  t.same(revisionOf({ cwd: join(cwd, "absent"), env: {} }), { commit: null, branch: null });
});

await t.test("a released history of two branches shows the regression of each", async (t) => {
  const files = unpacked("229772ca/history");
  const { err } = await reportOf(t, files);
  t.match(err, /failover: .* on tuning\n {2}Downtime rose from 202 ms to 717 ms/);
  t.match(err, /orders: .*c202e00 on main\n {2}Downtime rose from 3\d\d ms to 5\d\d ms/);
  const early = Object.entries(files).filter(([name]) => /-[1-7]\./.test(name));
  t.match((await reportOf(t, Object.fromEntries(early))).err, "c202e00", "already at that build");
});

await t.test("other conditions start a line of their own, which is listed", async (t) => {
  const files = [300, 300, 450].map((timeout, index) => {
    const build = sampleBuild(index, 1, timeout);
    const conditions = { failureTimeout: String(timeout) };
    const runs = build.runs.map((run) => ({ ...run, verdict: { ...run.verdict, conditions } }));
    return [`${index}.JSON`, encodeHistory({ ...build, runs })] as const;
  });
  const { err, page } = await reportOf(t, Object.fromEntries(files));
  t.match(err, /New conditions: failureTimeout 300 → 450. Downtime \d+ ms → 6\d\d ms/);
  t.ok(page.includes("failureTimeout 300 · passed in 2 of 2"));
});
