/**
 * Every scenario passes in the simulator with its own workload, which the slow tier shortens. The
 * built command runs on one thread, which leaves a core for the other files.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { loadScenario, scenarioNames } from "../../../chaos/plan/catalogue.ts";

const BIN = join(process.cwd(), "harness/cli/bin.js");
const out = mkdtempSync(join(tmpdir(), "faultline-seeds-"));
t.teardown(() => rmSync(out, { recursive: true, force: true }));
t.setTimeout(3_600_000);

const { NODE_OPTIONS: _hooks, ...env } = process.env;
const options = {
  env,
  extendEnv: false,
  reject: false,
  stdin: "ignore",
  timeout: 300_000,
} as const;

for (const name of scenarioNames()) {
  if (!loadScenario(name).beds.includes("sim")) continue;
  await t.test(name, async (t) => {
    const args = ["run", name, "--bed", "sim", "--seeds", "3..4", "--jobs", "1", "--out", out];
    const { exitCode, stdout, stderr } = await execa(process.execPath, [BIN, ...args], options);
    t.equal(exitCode, 0, `${stdout.slice(0, 1_500)}\n${stderr.slice(-500)}`);
  });
}
