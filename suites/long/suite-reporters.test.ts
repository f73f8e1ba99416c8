/** `faultline suite --reporter` with the real tap command. */
import { mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { execa } from "execa";
import t from "tap";

const cwd = mkdtempSync(join(tmpdir(), "faultline-suite-"));
t.teardown(() => rmSync(cwd, { recursive: true, force: true }));
t.setTimeout(120_000);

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
