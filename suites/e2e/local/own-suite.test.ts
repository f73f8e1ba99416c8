/** Suites on real processes as users write them: with their own client, or without a teardown. */
import { join, resolve } from "node:path";
import { execa } from "execa";
import { Redis } from "ioredis";
import t from "tap";
import { assertGates, startCluster } from "../../../chaos/index.ts";
import { readHistory } from "../../../harness/record/reader.ts";
import { readVerdict } from "../../../harness/record/verdict-file.ts";
import { sampled } from "../../support/size.ts";

t.setTimeout(180_000);

await t.test("a suite with only its own client gets downtime and divergence", async (t) => {
  await using cluster = await startCluster({ level: 3, seed: 1, out: t.testdir() });
  const [at] = cluster.clients;
  const client = new Redis(`redis://${at?.address}:${at?.port}`);
  t.teardown(() => client.disconnect());
  await client.incr("n");
  await cluster.inject({ fault: "kill-host", on: "active" });
  await cluster.waitFor("served");
  t.equal(await client.incr("n"), 2);
  client.disconnect();
  const result = await cluster.finish("served");
  t.ok((result.recovery[0]?.measuredMs ?? 0) > 0);
  t.ok((result.divergence.peakBlocks ?? 0) > 0);
  assertGates(result, { maxLostWrites: 0 });
});

const LATE_LOADS = [
  ["bank", { guest: "sqlite" }],
  ["short", { workload: "reference" }],
] as const;

for (const [name, options] of sampled(LATE_LOADS, 1)) {
  await t.test(`load("${name}") after a fault replaces the probe`, async (t) => {
    await using cluster = await startCluster({ ...options, seed: 1, out: t.testdir() });
    t.ok(cluster.clients.length > 0);
    await cluster.inject({ fault: "kill-host", on: "active" });
    await cluster.waitFor("served");
    await cluster.load(name);
    await t.rejects(cluster.load(name), /already running/);
    const { checks, folder } = await cluster.finish("served");
    t.same(
      checks.filter(({ verdict }) => verdict === "fail"),
      [],
    );
    t.match(
      checks.find((check) => check.name === "durability"),
      { verdict: "pass" },
    );
    const { lines } = readHistory(join(folder, "history.ndjson"));
    const calls = lines.filter((line) => line.type === "invoke");
    t.ok(
      calls.some(({ role }) => role === "load"),
      "the workload's clients ran",
    );
    t.equal(
      calls.some(({ f }) => f === "transfer"),
      name === "bank",
    );
    t.notOk(
      calls.some(({ key }) => key === "p0"),
      "the first probe's keys are not reused",
    );
  });
}

await t.test("a node:test file ends although a test threw and left its cluster open", async (t) => {
  const cwd = t.testdir({
    "leak.mjs": `
      import { test } from "node:test";
      import { startCluster } from ${JSON.stringify(resolve("dist/bin/harness/api.js"))};
      test("throws", async () => {
        const cluster = await startCluster({ out: "." });
        await cluster.load("short");
        throw new Error("planted");
      });`,
  });
  const options = { cwd, env: { NODE_OPTIONS: undefined }, reject: false, timeout: 90_000 };
  const ended = await execa(process.execPath, ["leak.mjs"], options);
  t.match(ended, { timedOut: false, exitCode: 1, stdout: /planted/, stderr: /was left open/ });
  t.equal(readVerdict(join(cwd, "runs/latest/verdict.json")).verdict, "unknown");
});
