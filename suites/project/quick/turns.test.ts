/** A push leaves some costly files out. None of them may drop out of testing altogether. */
import { execFileSync } from "node:child_process";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import t from "tap";
import { parse } from "yaml";

const { filesOutOfTurn, hasChanged, INPUTS, TURNS } = (await import(
  pathToFileURL(".config/test-turns.mjs").href
)) as {
  filesOutOfTurn: (size: string, sample: number, isChanged: () => boolean) => readonly string[];
  hasChanged: (paths: readonly string[], cwd: string) => boolean;
  INPUTS: Record<string, readonly string[]>;
  TURNS: readonly (readonly string[])[];
};

const optional = [...TURNS.flat(), ...Object.keys(INPUTS)];

await t.test("each listed path exists, and each file is listed once", async (t) => {
  const missing = [...optional, ...Object.values(INPUTS).flat()].filter((it) => !existsSync(it));
  t.same(missing, []);
  t.equal(new Set(optional).size, optional.length);
});

await t.test("a commit runs one file of each group, and every file gets its turn", async (t) => {
  for (const group of TURNS) {
    const turns = group.map((_, sample) => {
      const leftOut = filesOutOfTurn("small", sample, () => true);
      return group.filter((file) => !leftOut.includes(file)).join();
    });
    t.same(turns, group);
  }
});

await t.test("each use has an end-to-end test on every push", async (t) => {
  for (const [use, name] of [
    ["failover tests in CI", "compose/half-done"],
    ["failover tests in CI", "compose/application"],
    ["a local cluster", "compose/tour"],
    ["a local cluster", "cli/cluster"],
    ["the distance between two sites", "local/limits"],
  ]) {
    const file = `suites/e2e/${name}.test.ts`;
    t.ok(existsSync(file) && !optional.includes(file), `${use}: ${name}`);
  }
});

await t.test("the nightly workflow leaves nothing out", async (t) => {
  const { jobs } = parse(readFileSync(".github/workflows/nightly.yml", "utf8")) as {
    jobs: { long: { env: { FAULTLINE_TEST_SIZE: string } } };
  };
  const leftOut = filesOutOfTurn(jobs.long.env.FAULTLINE_TEST_SIZE, 0, () => false);
  t.same(leftOut, []);
});

await t.test("a file with inputs runs only after they change", async (t) => {
  for (const isChanged of [true, false]) {
    const leftOut = filesOutOfTurn("small", 0, () => isChanged);
    for (const file of Object.keys(INPUTS)) t.equal(leftOut.includes(file), !isChanged, file);
  }
});

await t.test("an input counts as changed for 20 commits, or if history is missing", async (t) => {
  const cwd = t.testdir({ input: "first" });
  const git = (args: readonly string[], input = "") =>
    execFileSync("git", args, { cwd, input, stdio: "pipe" });
  const commit = "commit refs/heads/main\ncommitter test <test@localhost> 0 +0000\ndata 0\n";
  git(["init", "--initial-branch=main"]);
  git(
    ["fast-import"],
    `${commit.repeat(2)}M 644 inline input\ndata 5\nfirst\n${commit.repeat(19)}`,
  );
  git(["add", "input"]);
  t.ok(hasChanged(["input"], cwd), "in the twentieth commit from the end");
  t.notOk(hasChanged(["other"], cwd), "another path");
  git(["fast-import"], `${commit}from refs/heads/main^0\n`);
  t.notOk(hasChanged(["input"], cwd), "one commit later");
  writeFileSync(join(cwd, "input"), "second");
  t.ok(hasChanged(["input"], cwd), "in the working tree");
  git(["update-ref", "HEAD", "HEAD~10"]);
  t.ok(hasChanged(["other"], cwd), "in a short history");
});
