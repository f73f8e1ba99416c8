/** How many clusters in containers run at once, and which of their results are repeated alone. */
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import t from "tap";
import { clustersThatFit, containerJobsFor } from "../../../../chaos/uses/ci/container-jobs.ts";
import type { Task } from "../../../../chaos/uses/ci/plan-batch.ts";
import { runBatch } from "../../../../chaos/uses/ci/run-batch.ts";
import type { Place } from "../../../../chaos/uses/ci/types.ts";
import { hintOnCompose } from "../../../../harness/docker/project.ts";

await t.test("the clusters fit the engine's cores and memory", (t) => {
  const fit = (cores: number, gibibytes: number, hasCheckpoints = false, subnets = 30) => {
    const engine = { cores, memoryMiB: 1_024 * gibibytes, subnets };
    return Object.values(clustersThatFit(engine, hasCheckpoints, engine));
  };
  t.same(fit(1, 1), [1, 1]);
  t.same(fit(2, 7), [1, 2]);
  t.same(fit(4, 16), [2, 4]);
  t.same(fit(4, 16, true), [1, 2], "a VM needs more");
  t.same(fit(16, 4), [2, 2], "memory limits both");
  t.same(fit(64, 256), [4, 5], "they stay within the engine's subnets");
  t.same(fit(64, 256, false, 4_096), [4, 64]);
  t.same(fit(64, 256, false, 16), [2, 2]);
  const limited = { cores: 2, memoryMiB: 4_096 };
  t.equal(clustersThatFit({ cores: 64, memoryMiB: 2 ** 18, subnets: 30 }, false, limited).usual, 1);
  t.end();
});

await t.test("too many jobs for the address pools are refused with that cause", async (t) => {
  const folder: string = t.testdir();
  const jobsWith = (pools: string): Promise<number> => {
    const docker = `#!/bin/sh\necho '8 34359738368 ${pools}'\n`;
    writeFileSync(join(folder, "docker"), docker, { mode: 0o755 });
    return containerJobsFor([], { jobs: 8, runs: 8 }, { env: { PATH: folder } });
  };
  await t.rejects(jobsWith("null"), { message: /address pools hold 30/, hint: /--jobs 5/ });
  t.equal(await jobsWith('[{"Base":"10.0.0.0/16","Size":24}]'), 8);
  t.match(hintOnCompose("all predefined address pools have been fully subnetted"), /--jobs/);
  t.match(hintOnCompose("no such image"), /docker compose up/);
});

const PASS = { verdict: "pass", checks: [] };
const failing = (...checks: readonly object[]) => ({
  verdict: "fail",
  checks: checks.map((check) => ({ verdict: "fail", ...check })),
});

/** Runs four seeds, two at a time. The first attempt of seed 1 gets `first`; all others pass. */
async function batchWith(first: object) {
  const running = new Set<number>();
  const attempts: { seed: number; others: Set<number> }[] = [];
  const scenario = {
    name: "crash",
    bed: "compose",
    asked: {},
    planFor: (seed: number) => ({ seed, topology: {} }),
    async run({ seed }: { seed: number }) {
      const isFirst = attempts.length === 0;
      const attempt = { seed, others: new Set<number>() };
      attempts.push(attempt);
      running.add(seed);
      for (let turn = 0; turn < 3 * seed; turn += 1) {
        await setImmediate();
        for (const other of running) if (other !== seed) attempt.others.add(other);
      }
      running.delete(seed);
      return { folder: "", verdict: { scenario: "crash", seed, ...(isFirst ? first : PASS) } };
    },
  };
  const tasks = [1, 2, 3, 4].map((seed) => ({ scenario, seed }) as unknown as Task);
  const lines: string[] = [];
  const onLongWait = (line: string) => lines.push(line);
  const place = { signal: new AbortController().signal } as Place;
  const runs = await runBatch(tasks, { containerJobs: 2, onResult: () => 0, onLongWait }, place);
  return { attempts, lines, verdicts: runs.map(({ verdict }) => verdict.verdict) };
}

await t.test("wrong data and a lasting outage count beside other clusters", async (t) => {
  const late = { name: "gates", concern: "time" };
  for (const first of [failing({ name: "durability" }, late), failing({ name: "recovery" })]) {
    const { attempts, verdicts } = await batchWith(first);
    t.same(verdicts, ["fail", "pass", "pass", "pass"]);
    t.equal(attempts.length, 4, "nothing is repeated");
    t.same([...(attempts[0]?.others ?? [])], [2], "two ran at once");
  }
});

await t.test("a result that the neighbours may explain is repeated alone", async (t) => {
  const excused = { name: "recovery", verdict: "unknown", excuse: "starved" };
  for (const [first, why] of [
    [failing({ name: "gates", concern: "time" }), "missed a time limit"],
    [{ verdict: "unknown", checks: [excused] }, "was starved"],
    [{ ...PASS, overload: "late timers" }, "was overloaded"],
    [{ verdict: "broken", checks: [] }, "broke"],
  ] as const) {
    const { attempts, lines, verdicts } = await batchWith(first);
    t.same(verdicts, ["pass", "pass", "pass", "pass"]);
    t.same(
      attempts.map(({ seed }) => seed),
      [1, 2, 1, 3, 4],
    );
    t.equal(attempts[2]?.others.size, 0, "the repeat had the engine to itself");
    t.match(lines, [`crash, seed 1 ${why} beside other clusters`]);
  }
});
