/** A search on real processes stops at a planted bug, and runs every round without one. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import t, { type Test } from "tap";
import { readVerdict } from "../../../harness/record/verdict-file.ts";
import type { CampaignSummary } from "../../../reports/model/campaign.ts";
import { faultline } from "../../support/command.ts";
import { BUGS } from "../../support/planted/bugs.ts";
import { ADAPTER } from "../../support/planted/search.ts";
import { fullSizeTest } from "../../support/size.ts";

t.setTimeout(600_000);

const when = { after: "recovered", plusMs: 100 };
const SCENARIO = {
  swarm: true,
  options: { blockDevice: "off" },
  workload: "churn",
  calmMs: 300,
  converge: "redundant",
  deadlineMs: "60s",
  steps: [
    { when, fault: "isolate-host", on: "active", forMs: "2s" },
    { when, fault: "pause-host", on: "standby", forMs: "200ms" },
  ],
};

function search(t: Test, flags: string): ReturnType<typeof faultline>["ended"] {
  const cwd = t.testdir();
  writeFileSync(join(cwd, "case.json"), JSON.stringify(SCENARIO));
  return faultline(`run case.json --system ${ADAPTER} --time-limit 8m --jobs 1 ${flags}`, cwd)
    .ended;
}

await t.test("a lost write is printed after its round, and ends the search", async (t) => {
  const { exitCode, stdout, stderr } = await search(t, "--option bug=early-ack --runs 3");
  const summary = stdout.replaceAll(/\s+/g, " ");
  t.equal(exitCode, 1, stderr);
  t.match(stderr, /seed 1: violation after [\s\S]*seed 1: fail/);
  t.notMatch(stderr, /seed 2/);
  t.match(summary, /pause-host \(the search stopped at a violation\)/);
  t.match(summary, BUGS["early-ack"]);
});

await fullSizeTest(
  "a server that cannot start ends the search, unless it keeps going",
  async (t) => {
    const cwd = t.testdir({
      "case.json": JSON.stringify(SCENARIO),
      "exits.mjs": `import planted from ${JSON.stringify(ADAPTER)};
export default { ...planted, open: (cluster) => ({ ...planted.open(cluster), command: () => ["false"] }) };`,
    });
    const seedsRun = async (flags: string) => {
      const line = `run case.json --system ./exits.mjs --time-limit 8m --jobs 1 --runs 2 ${flags}`;
      const { exitCode, stdout } = await faultline(line, cwd).ended;
      t.equal(exitCode, 3, stdout);
      return (JSON.parse(stdout) as CampaignSummary).seeds;
    };
    t.equal(await seedsRun("--json"), 1);
    t.equal(await seedsRun("--json --keep-going"), 2);
  },
);

await fullSizeTest("a node that cannot restart fails the run, but not the recovery", async (t) => {
  const checksAfter = async (command: readonly string[]) => {
    const restart = { when, fault: "restart-host", on: "all", forMs: 100 };
    const cwd = t.testdir({
      "case.json": JSON.stringify({ ...SCENARIO, deadlineMs: "5s", steps: [restart, restart] }),
      "once.mjs": `import planted from ${JSON.stringify(ADAPTER)};
export default { ...planted, open(cluster) {
  const driver = planted.open(cluster);
  let starts = 0;
  return { ...driver, command: (node) => (++starts > 3 ? ${JSON.stringify(command)} : driver.command(node)) };
} };`,
    });
    await faultline("run case.json --system ./once.mjs", cwd).ended;
    const { checks } = readVerdict(join(cwd, ".faultline/runs/latest/verdict.json"));
    return Object.fromEntries(checks.map((check) => [check.name, check]));
  };
  t.match(await checksAfter(["false"]), {
    processes: { verdict: "fail" },
    recovery: { verdict: "unknown", why: /stopped waiting for the service when \w exited/ },
    convergence: { why: /exited by itself/ },
  });
  t.match(
    await checksAfter(["sleep", "600"]),
    { processes: { verdict: "pass" }, recovery: { why: /did not recover/ } },
    "control: nodes that hang have had their deadline",
  );
});

await fullSizeTest("the correct server gets every round", async (t) => {
  const { stdout } = await search(t, "--runs 1 --json");
  const { verdict, faults } = JSON.parse(stdout) as CampaignSummary;
  t.equal(verdict, "pass", stdout);
  t.strictSame(faults, { "isolate-host": 1, "pause-host": 1 });
});
