/**
 * `faultline run --ssh` gives true verdicts on sites that share no files and no clock. The sites
 * are namespaces on this machine (support/sites.ts). The check `one-runner` fails if two hosts
 * serve the VM at once, and `divergence` if their disks differ unnoticed.
 */
import t from "tap";
import { eventsNamed } from "../../../harness/record/events.ts";
import { waitFor } from "../../support/command.ts";
import { Sites, skipWithoutSites } from "../../support/sites.ts";
import { firstOrAll, IS_FULL_SIZE } from "../../support/size.ts";
import { latestEvents, latestFile, latestVerdict, startRun, TOPOLOGY } from "./scenarios.ts";

t.setTimeout(600_000);
await t.test("runs on three sites", { skip: skipWithoutSites, timeout: 600_000 }, async (t) => {
  const sites = await Sites.start();
  t.teardown(() => sites.stop());
  const slow = { timeout: 120_000 };

  for (const level of firstOrAll([2, 3])) {
    await t.test(`site b takes over from a lost site a at Level ${level}`, slow, async (t) => {
      const steps = [{ atMs: 0, fault: "cut-site-power", on: "active", forMs: 3_500 }];
      const expect = level === 2 ? { boots: 1, resync: "delta" } : { boots: 0 };
      const { exitCode, stdout } = await startRun(sites, { level, steps, expect }).ended;
      t.equal(exitCode, 0, stdout);
      const { bed, checks, recovery, lost } = latestVerdict(sites);
      t.same([bed, lost.acknowledged], ["ssh", 0]);
      for (const name of ["one-runner", "divergence", "liveness", "real-links"])
        t.equal(checks.find((check) => check.name === name)?.verdict, "pass", name);
      t.ok((recovery[0]?.interruptionMs ?? 0) > 1_000, "the downtime includes the timeout");
      const events = latestEvents(sites);
      const clocks = eventsNamed(events, "site-clock").filter(({ site }) => site === "b");
      t.same(
        clocks.map(({ offsetUs = 0 }) => Math.round(offsetUs / 1e6)),
        [-86_400, -86_400],
      );
      t.ok(
        events.every(({ at }) => at >= 0 && at < 120e6),
        "every event is on the run's clock",
      );
      t.match(latestFile(sites, "b.log"), /"started"/, "the logs are fetched");
      await waitFor(() => sites.leftAt("ams1").length + sites.leftAt("par1").length === 0);
    });
  }

  await t.test("control: a split brain fails on both clocks and both disks", slow, async (t) => {
    const { exitCode, stdout } = await startRun(sites, {
      topology: { ...TOPOLOGY, quorum: "none", peerLoss: "continue" },
      clients: { sites: ["a", "b"], count: 2, thinkMs: 50 },
      steps: [{ atMs: 0, fault: "blackhole-link", on: "between-sites", forMs: 4_000 }],
      converge: "safety-only",
      budget: "outside",
      checks: ["one-runner", "divergence"],
    }).ended;
    t.equal(exitCode, 1, stdout);
    const failed = latestVerdict(sites).checks.filter(({ verdict }) => verdict === "fail");
    for (const name of ["one-runner", "split-brain", "divergence"])
      t.ok(
        failed.some((check) => check.name === name),
        name,
      );
  });

  if (!IS_FULL_SIZE) return;
  await t.test("a blank disk at site b gets a full resync", slow, async (t) => {
    const steps = [{ atMs: 0, fault: "blank-disk", on: "b", forMs: 200 }];
    const { exitCode, stdout } = await startRun(sites, { steps, expect: { resync: "full" } }).ended;
    t.equal(exitCode, 0, stdout);
    const audit = latestVerdict(sites).checks.find(({ name }) => name === "divergence");
    t.match(audit?.why, /^[1-9]\d* written blocks? compared: 0 undetected mismatches; 0 blocks/);
  });
});
