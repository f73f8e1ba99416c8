/** `faultline suite --reporter` with the real tap command. */
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { execa } from "execa";
import t from "tap";

const cwd = mkdtempSync(join(tmpdir(), "faultline-suite-"));
t.teardown(() => rmSync(cwd, { recursive: true, force: true }));
t.setTimeout(300_000);

await t.test("assertions reach JUnit and the step summary, and stdout only once", async (t) => {
  symlinkSync(resolve("node_modules"), join(cwd, "node_modules"));
  writeFileSync(join(cwd, "package.json"), "{}");
  writeFileSync(join(cwd, "a.test.mjs"), 'import t from "tap"; t.pass("good"); t.fail("bad");');
  writeFileSync(join(cwd, "step.md"), "earlier\n");
  const args = ["suite", "a.test.mjs", "--reporter", "junit:junit.xml", "--reporter", "github"];
  const env = { PATH: process.env["PATH"] ?? "", GITHUB_STEP_SUMMARY: "step.md" };
  const options = { cwd, env, extendEnv: false, reject: false, stdin: "ignore" } as const;
  const result = await execa(process.execPath, [resolve("harness/cli/bin.js"), ...args], options);
  t.equal(result.exitCode, 1);
  t.equal(result.stdout.match(/ok 1 - good/g)?.length, 1);
  t.match(readFileSync(join(cwd, "junit.xml"), "utf8"), 'tests="2" failures="1" errors="0"');
  t.match(readFileSync(join(cwd, "step.md"), "utf8"), /^earlier\n## faultline suite: FAIL/);
});

await t.test("a filter that matches no case does not pass", async (t) => {
  const file = `import t from "tap";
    if (process.env.FAULTLINE_TEST_CASES === "mine") t.test("mine", async (t) => t.pass("good"));`;
  writeFileSync(join(cwd, "b.test.mjs"), file);
  const run = (filters: Record<string, string>) =>
    execa(process.execPath, [resolve("harness/cli/bin.js"), "suite", "b.test.mjs"], {
      cwd,
      env: { PATH: process.env["PATH"] ?? "", ...filters },
      extendEnv: false,
      reject: false,
      stdin: "ignore",
    });
  const { exitCode, stdout } = await run({ FAULTLINE_TEST_CASES: "mine" });
  t.equal(exitCode, 0);
  t.equal(stdout.match(/ok 1 - good/g)?.length, 1, "a pipe gets each line once");
  t.match(await run({ FAULTLINE_TEST_CASES: "typo" }), {
    exitCode: 2,
    stderr: /no case ran: check FAULTLINE_TEST_CASES$/,
  });
  t.match(await run({ FAULTLINE_TEST_CASES: "mine", TAP_GREP: "/typo/" }), { exitCode: 2 });
});
