/**
 * Every scenario that supports the test bed `local` passes there, on real processes. The runs
 * alternate between the installed Toxiproxy and the embedded substitute. Downtime limits are left
 * out here, because the simulator checks them.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";
import { loadScenario } from "../../../chaos/plan/catalogue.ts";
import { allScenarios } from "../../../chaos/uses/ci/select.ts";
import { untimedCopy } from "../../support/untimed.ts";
import { COMPARED_SCENARIOS } from "./compared.ts";

const BIN = join(process.cwd(), "harness/cli/bin.js");
const out = mkdtempSync(join(tmpdir(), "faultline-beds-"));
t.teardown(() => rmSync(out, { recursive: true, force: true }));
t.setTimeout(3_600_000);

async function run(args: readonly string[], proxy = "") {
  const { NODE_OPTIONS: _hooks, ...env } = process.env;
  const { exitCode, stdout, stderr } = await execa(
    process.execPath,
    [BIN, "run", ...args, "--out", out],
    {
      env: { ...env, ...(proxy === "" ? {} : { FAULTLINE_TOXIPROXY: proxy }) },
      extendEnv: false,
      reject: false,
      stdin: "ignore",
      timeout: 300_000,
    },
  );
  return { exitCode, said: `${stdout.slice(0, 1_500)}\n${stderr.slice(-500)}` };
}

for (const [index, name] of allScenarios(undefined).entries()) {
  const { beds, expect, workload } = loadScenario(name);
  if (!beds.includes("local") || COMPARED_SCENARIOS.includes(name)) continue;
  const proxy = index % 2 === 0 ? "" : "embedded";
  await t.test(`${name} in local, ${proxy === "" ? "proxy as found" : proxy}`, async (t) => {
    const file = expect.interruptionMaxMs === undefined ? name : untimedCopy(name, out);
    // Any other workload is part of what its scenario checks.
    const shorter = workload === "reference" ? ["--workload", "short"] : [];
    const { exitCode, said } = await run([file, "--bed", "local", ...shorter], proxy);
    t.equal(exitCode, 0, said);
  });
}
