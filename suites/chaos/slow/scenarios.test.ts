/**
 * Every built-in scenario passes in the simulator. suites/long/scenarios/beds.test.ts runs scenarios both
 * simulated and on real processes.
 */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t, { type Test } from "tap";
import { loadScenario } from "../../../chaos/plan/catalogue.ts";
import { type Plan, type PlanOptions, planRun } from "../../../chaos/plan/plan.ts";
import { bedStarter } from "../../../chaos/run/beds.ts";
import { runScenario } from "../../../chaos/run/run.ts";
import type { VerdictDocument } from "../../../harness/record/types.ts";
import { IS_FULL_SIZE, sampled } from "../../support/size.ts";

const ROOT = process.cwd();
const out = mkdtempSync(join(tmpdir(), "faultline-scenarios-"));
t.teardown(() => rmSync(out, { recursive: true, force: true }));
t.setTimeout(1_200_000);

/**
 * Milliseconds between the writes that measure downtime. Half the usual rate keeps this file quick.
 */
const PROBE = 20;
const GOOD = { verdict: "pass", why: [] };

const scenarios = readdirSync(join(ROOT, "chaos/scenarios"), { recursive: true, encoding: "utf8" })
  .filter((file) => file.endsWith(".yaml"))
  .map((file) => file.slice(0, -".yaml".length))
  .sort();

/** Scenario names that have been released, and so must stay. New ones need not be listed. */
const PROMISED = [
  "boot/old-image",
  "boot/old-image-of-a-former-start",
  "level2/blackhole-active",
  "level2/blackhole-alink",
  "level2/cascade",
  "level2/drain",
  "level2/hang-active",
  "level2/hang-guest",
  "level2/hang-standby",
  "level2/isolate-active",
  "level2/kill-active",
  "level2/kill-quorum",
  "level2/kill-standby",
  "level2/late-frames",
  "level2/lose-lan",
  "level2/return-and-kill-other",
  "level2/switch-over",
  "level3/bitflip-active",
  "level3/bitflip-and-kill",
  "level3/bitflip-standby",
  "level3/blackhole-active",
  "level3/blackhole-alink",
  "level3/blink-active",
  "level3/blink-standby",
  "level3/compared-bitflip",
  "level3/compared-kill-active",
  "level3/dial-down-and-kill",
  "level3/dial-up-down",
  "level3/drain",
  "level3/hang-active",
  "level3/hang-machine",
  "level3/hang-standby",
  "level3/kill-active",
  "level3/kill-quorum",
  "level3/kill-standby",
  "level3/kill-while-joining",
  "level3/lose-lan",
  "level3/migrate",
  "level3/migrate-and-kill",
  "level3/return-and-kill-other",
  "level3/slow-standby",
  "level3/stop-and-kill",
  "level3/stop-keep-active",
  "level3/stop-keep-standby",
  "power/both-at-once",
  "power/both-staggered-current-first",
  "power/both-staggered-stale-first",
  "resync/blank-disk",
  "resync/crash-source",
  "resync/crash-target",
  "split/quorum-lost-first",
  "split/quorum-returns-to-one",
  "split/resolved",
  "split/with-quorum",
  "split/without-quorum",
];

await t.test("every released scenario still exists", async (t) => {
  t.same(
    PROMISED.filter((name) => !scenarios.includes(name)),
    [],
  );
  t.end();
});

/** Regression cases: seeds that once failed, each with the bug that it found. */
const ONCE_FAILED: Readonly<Record<string, readonly Omit<PlanOptions, "bed">[]>> = {
  // The handshake of the host with the failed disk overtook its `disk-dead`, which cost a reboot.
  "level2/disk-error-active": [{ seed: 2 }],
  // Handshakes from the host that receives nothing kept cancelling the standby's quorum claim.
  "level2/one-way-active": [17, 24].map((seed) => ({ seed, workload: "short" })),
  // A host joined lockstep and took over before the next write. It then counted every flush of the
  // copied VM as pending.
  "level3/kill-while-joining": [{ seed: 3 }],
  // The invariant on flush epochs assumed that a block came from the newest write with that
  // content. In a split brain, both sides wrote the same bytes.
  "split/without-quorum": [{ seed: 1_276 }, { seed: 1_429 }],
  // A reply from the other side of the split was attributed to the host on which the session began.
  "split/resolved": [{ seed: 5, level: 3, workload: "short" }],
};

async function simulate(t: Test, plan: Plan): Promise<void> {
  const { verdict, folder } = await runScenario(plan, {
    startBed: bedStarter("sim", { env: {} }),
    runRoot: out,
    startedAt: new Date(0),
    commit: "test",
    environment: {},
    replayOf: () => "",
    onProgress: () => undefined,
  });
  rmSync(folder, { recursive: true });
  const run = `seed ${plan.seed} at Level ${plan.level}`;
  t.match({ verdict: verdict.verdict, why: whyNot(verdict) }, GOOD, run);
}

for (const name of sampled(scenarios, Math.ceil(scenarios.length / 4))) {
  const scenario = loadScenario(name);
  // Real servers cannot be simulated. See e2e/systems/known-results.test.ts.
  if (!scenario.beds.includes("sim")) continue;
  await t.test(`${name} passes in simulated time`, async (t) => {
    const short = (options: Pick<PlanOptions, "seed" | "level">): Plan => {
      const plan = planRun(scenario, { ...options, bed: "sim", workload: "short" });
      return { ...plan, workload: { ...plan.workload, probePeriodMs: PROBE } };
    };
    await simulate(t, short({ seed: 1 }));
    if (IS_FULL_SIZE) await simulate(t, short({ seed: 2, level: 3 }));
    for (const run of ONCE_FAILED[name] ?? []) {
      await simulate(t, planRun(scenario, { ...run, bed: "sim" }));
    }
  });
}

function whyNot({ checks }: VerdictDocument): readonly string[] {
  return checks.flatMap(({ name, verdict, why }) =>
    verdict === "pass" ? [] : [`${name}: ${why}`],
  );
}
