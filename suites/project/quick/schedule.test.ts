/**
 * Tests the scheduler of the test run: files run side by side only if they share nothing, and the
 * longest start first. A lane is a shared resource, such as the Docker engine, that only one
 * running file may hold. A file that only computes needs no lane.
 */
import { readFileSync } from "node:fs";
import { resolve } from "node:path";
import { setImmediate } from "node:timers/promises";
import { pathToFileURL } from "node:url";
import t from "tap";
import { parse } from "yaml";

interface Job {
  readonly lanes: readonly string[];
  readonly seconds: number;
  readonly isQuick?: boolean;
}

const { lanesOf, runScheduled } = (await import(
  pathToFileURL(resolve(".config/test-schedule.mjs")).href
)) as {
  lanesOf: (path: string) => readonly string[];
  runScheduled: (
    jobs: readonly Job[],
    run: (job: Job) => Promise<void>,
    cores: number,
  ) => Promise<void>;
};

const { longParts, PARTS, partOf } = (await import(
  pathToFileURL(".config/test-parts.mjs").href
)) as {
  longParts: () => readonly string[];
  PARTS: readonly string[];
  partOf: (path: string) => string;
};

const { canShareProcess, tierOf } = (await import(
  pathToFileURL(".config/test-tiers.mjs").href
)) as {
  canShareProcess: (path: string) => boolean;
  tierOf: (path: string) => string;
};

/**
 * For each job's start, the jobs that were running, with the new one last. One turn of the event
 * loop stands for a second.
 */
async function startsOf(jobs: readonly Job[], cores = 2): Promise<readonly (readonly Job[])[]> {
  const running = new Set<Job>();
  const starts: Job[][] = [];
  await runScheduled(
    jobs,
    async (job) => {
      running.add(job);
      starts.push([...running]);
      for (let second = 0; second < job.seconds; second += 1) await setImmediate();
      running.delete(job);
    },
    cores,
  );
  return starts;
}

await t.test("a file's path decides its tier, and whether it shares a process", async (t) => {
  for (const [folder, expected] of Object.entries({
    failover: ["quick", true],
    "node/core/quick/pair": ["quick", true],
    "e2e/quick": ["quick", false],
    "node/core/pair": ["slow", true],
    "chaos/slow/random": ["slow", false],
    "chaos/uses/distance/slow": ["slow", true],
    "e2e/failover": ["slow", false],
    "project/package": ["package", false],
    "long/limits": ["long", false],
  }))
    t.same(
      [tierOf(`${folder}/a.test.ts`), canShareProcess(`${folder}/a.test.ts`)],
      expected,
      folder,
    );
});

await t.test("a file holds the lanes of what it uses", async (t) => {
  t.same(lanesOf("e2e/stacks/shop.test.ts"), ["docker"]);
  t.same(lanesOf("e2e/systems/one-client.test.ts"), ["docker", "servers"]);
  t.same(lanesOf("e2e/console/console.test.ts"), ["docker"]);
  t.same(lanesOf("e2e/scenarios.test.ts"), ["hosts"]);
  t.same(lanesOf("e2e/proxy/link-faults.test.ts"), ["docker", "servers", "hosts"]);
  t.same(lanesOf("reports/slow/limits/page.test.ts"), ["docker"]);
  t.not(lanesOf("harness/servers/slow/adapter/adapter.test.ts").length, 0);
  t.same(lanesOf("failover/level2.test.ts"), []);
});

await t.test("every job runs once, and never beside one of its lane", async (t) => {
  const kinds = [[], ["docker"], ["servers"], ["hosts"], ["docker", "servers", "hosts"]];
  const jobs = [1, 7, 3, 12].flatMap((seconds) => kinds.map((lanes) => ({ lanes, seconds })));
  const starts = await startsOf(jobs);
  t.equal(new Set(starts.map((running) => running.at(-1))).size, jobs.length);
  t.equal(starts.length, jobs.length);
  const held = starts.map((running) => running.flatMap(({ lanes }) => lanes));
  t.ok(held.every((lanes) => new Set(lanes).size === lanes.length));
  const realTime = starts.map((running) => running.filter(({ lanes }) => lanes.length > 0).length);
  t.equal(Math.max(...realTime), 2, "two real-time files at once");
  t.equal(Math.max(...starts.map(({ length }) => length)), 3, "and one that computes");
});

await t.test("files that compute run in pairs, longest first", async (t) => {
  const starts = await startsOf([2, 9, 5].map((seconds) => ({ lanes: [], seconds })));
  t.same(
    starts.map((running) => running.map(({ seconds }) => seconds)),
    [[9], [9, 5], [9, 2]],
  );
});

await t.test("as many files compute as there are cores", async (t) => {
  const jobs = [1, 2, 3, 4, 5, 6].map((seconds) => ({ lanes: [], seconds }));
  for (const cores of [1, 4])
    t.equal(Math.max(...(await startsOf(jobs, cores)).map(({ length }) => length)), cores);
});

await t.test("a file is in the part that has its tools, and CI runs every part", async (t) => {
  t.equal(partOf("failover/level2.test.ts"), "sim");
  t.equal(partOf("e2e/scenarios.test.ts"), "hosts");
  t.equal(partOf("e2e/ssh/runs.test.ts"), "servers");
  t.equal(partOf("e2e/console/console.test.ts"), "docker");
  t.equal(partOf("harness/slow/systems/compose-file.test.ts"), "docker");
  const all = ["check", ...PARTS, "package"];
  t.match(readFileSync(".ci/run", "utf8"), `(${all.join(" ")})`);
  t.match(readFileSync(".github/workflows/test.yml", "utf8"), `[${all.join(", ")}]`);
});

await t.test(
  "every long file is in a part's folder, and the nightly workflow runs each",
  async (t) => {
    const { jobs } = parse(readFileSync(".github/workflows/nightly.yml", "utf8")) as {
      jobs: { long: { strategy: { matrix: { part: readonly string[] } } } };
    };
    const expected = [...longParts(), "mutants", "applications", ...PARTS, "package"];
    t.same(jobs.long.strategy.matrix.part.toSorted(), expected.toSorted());
    t.equal(new Set(expected).size, expected.length, "no two parts share a name");
  },
);
