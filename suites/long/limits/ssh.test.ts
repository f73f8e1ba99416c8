/**
 * Runs the `--ssh` commands of docs/guides/two-sites.md end to end. Namespaces on this machine
 * stand in for the remote sites (support/sites.ts).
 */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { pause } from "../../../harness/bed/process/deadline.ts";
import type { Sweep } from "../../../reports/limits/sweep.ts";
import { latestVerdict, startRun } from "../../e2e/ssh/scenarios.ts";
import { Sites, SSH, skipWithoutSites } from "../../support/sites.ts";

const LONG = { timeout: 900_000 };

t.setTimeout(LONG.timeout);
await t.test("the guide's commands", { ...LONG, skip: skipWithoutSites }, async (t) => {
  const sites = await Sites.start();
  t.teardown(() => sites.stop());

  await t.test("every SplitSite scenario passes", LONG, async (t) => {
    const { exitCode, stdout } = await sites.start("faultline", "run", "splitsite/*", "--ssh", SSH)
      .ended;
    t.equal(exitCode, 0, stdout);
  });

  await t.test("an outage that no plan caused is reported", LONG, async (t) => {
    const steps = [{ atMs: 5_000, fault: "restart-host", on: "standby", forMs: 200 }];
    const run = startRun(sites, { steps });
    await run.prints(/load: /);
    await pause(1_500);
    const heal = await sites.cut("ams1");
    await pause(2_500);
    await heal();
    const { exitCode, stdout } = await run.ended;
    t.equal(exitCode, 2, stdout);
    t.match(latestVerdict(sites).system?.warnings?.[0], /^Unplanned outage: .* sites a and b/);
  });

  await t.test("limits measures the sites, and its sim command runs", LONG, async (t) => {
    const question = [
      "--request",
      "2 writes",
      "--objective",
      "request p50 < 200ms",
      "--level",
      "2",
    ];
    t.match(
      await sites.output("faultline", "limits", "--ssh", SSH, ...question),
      /round trip: yes/,
    );
    const file = join(sites.cwd, ".faultline/limits/latest/sweep.json");
    const sweep = JSON.parse(readFileSync(file, "utf8")) as Sweep;
    t.match(sweep.measurements, [{ lostWrites: 0, divergentBlocks: 0, downtimeMs: Number }]);
    t.ok((sweep.rttsMs[0] ?? 0) >= 5);
    const simulate = sweep.sites?.simulate.replace("npx --no-install ", "") ?? "false";
    t.match(await sites.output("sh", "-c", simulate), /round trip: yes/);
  });
});
