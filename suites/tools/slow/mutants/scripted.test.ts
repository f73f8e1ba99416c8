/**
 * A mutant is a deliberate bug. One that random fault plans cannot reach names a scripted test
 * instead (`beyondPlans`). That test must fail with the mutant and pass without it.
 */
import { rmSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { sampled } from "../../../support/size.ts";
import { MUTATIONS } from "../../mutants/mutations.ts";
import { copyProgram, plantInto } from "../../mutants/plant.ts";

const ROOT = process.cwd();

await t.test("the named test fails with the mutant and passes without it", async (t) => {
  const { NODE_OPTIONS: _hooks, ...env } = process.env;
  const options = { cwd: ROOT, extendEnv: false, reject: false };
  const folder = copyProgram(ROOT);
  t.teardown(() => rmSync(folder, { recursive: true, force: true }));
  const run = (suite: string, tap: Record<string, string>) =>
    execa(process.execPath, [join(folder, "dist", suite.replace(/\.ts$/, ".js"))], {
      ...options,
      env: { ...env, ...tap, FAULTLINE_TEST_SIZE: "full" },
    });
  const scripted = MUTATIONS.filter(({ beyondPlans }) => beyondPlans !== undefined);
  const chosen = sampled(scripted, 6);
  // The slow tier runs these suites anyway, so two controls show that the copy itself works.
  const controlled = sampled(chosen, 2);
  for (const mutation of chosen) {
    if (mutation.beyondPlans === undefined) continue;
    const { suite } = mutation.beyondPlans;
    const undo = plantInto(folder, ROOT, mutation);
    const { exitCode, stdout } = await run(suite, { TAP_BAIL: "1" }).finally(undo);
    t.equal(exitCode, 1, mutation.name);
    t.match(stdout, /^ *not ok /m);
    if (!controlled.includes(mutation)) continue;
    const failed = [...stdout.matchAll(/^# Subtest: (.*)$/gm)].at(-1)?.[1] ?? "";
    const control = await run(suite, { TAP_GREP: `/^${failed.replaceAll(/[^\w ]/g, ".")}$/` });
    const hasRun = control.stdout.includes(` - ${failed} # time=`);
    t.ok(hasRun && control.exitCode === 0, `"${failed}" passes without the mutant`);
  }
});
