/** SIGTERM ends a long simulation, and reaches a cluster that was started through npx. */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { execa } from "execa";
import t from "tap";

const ENDLESS = "steps: [{atMs: 0, fault: kill-host, on: standby}, {atMs: 1h, fault: kill-quorum}]";
const OPTIONS = { reject: false, timeout: 60_000, killSignal: "SIGKILL" } as const;

t.setTimeout(180_000);

await t.test("a simulation stops in the middle of a wait and leaves a verdict", async (t) => {
  const out = t.testdir({ "endless.yaml": ENDLESS });
  const run = execa(
    OPTIONS,
  )`node harness/cli/bin.js run ${out}/endless.yaml --bed sim --out ${out}`;
  run.stderr.on("data", (chunk) => {
    if (String(chunk).includes("kill-host") && !run.killed) run.kill("SIGTERM");
  });
  t.equal((await run).exitCode, 130);
  t.match(readFileSync(join(out, "runs/latest/verdict.json"), "utf8"), /interrupted/);
});

await t.test("SIGTERM to npx takes the cluster down", async (t) => {
  const out = t.testdir();
  const up = execa(OPTIONS)`npx --no-install faultline up --out ${out}`;
  await once(up.stdout, "data");
  up.kill("SIGTERM");
  // The pipes close only when faultline itself has exited.
  t.match(await up, { timedOut: false, stderr: /interrupted/ });
  const down = await execa(OPTIONS)`node harness/cli/bin.js down --out ${out}`;
  t.match(down.stderr, "NO_CLUSTER");
});
