/** A suite's figures have one value in its result, its gates, its record and its report. */
import { join } from "node:path";
import t, { type Test } from "tap";
import {
  assertGates,
  type Cluster,
  type ClusterOptions,
  startCluster,
  type Verdict,
} from "../../../chaos/index.ts";
import { recheckRun } from "../../../chaos/run/recheck.ts";
import { readVerdict } from "../../../harness/record/verdict-file.ts";
import { renderReport } from "../../../reports/html/report.ts";
import { figuresOf } from "../../../reports/model/figures.ts";
import { renderVerdict } from "../../../reports/text/line.ts";

const SCREEN = { width: 80, colour: false, isTty: false };
const KILL = { fault: "kill-host", on: "active" } as const;

async function loaded(t: Test, options: ClusterOptions<never> = {}): Promise<Cluster> {
  const cluster = await startCluster({ bed: "sim", seed: 1, out: t.testdir(), ...options });
  await cluster.load("short");
  return cluster;
}

async function killed(t: Test, level: 2 | 3, auditAfterMs: number | null): Promise<Verdict> {
  await using cluster = await loaded(t, { level });
  await cluster.inject(KILL);
  await cluster.run(auditAfterMs ?? 0);
  if (auditAfterMs !== null) await cluster.audit();
  return await cluster.finish("served");
}

await t.test("audits before and after a failover are not downtime or latency", async (t) => {
  await using cluster = await loaded(t, { level: 3 });
  await cluster.audit();
  await cluster.inject(KILL);
  await cluster.run(400);
  const from = cluster.now();
  await cluster.audit();
  await cluster.audit();
  t.ok(cluster.now() - from > 200_000, "the pauses are far longer than the limits");
  const result = await cluster.finish("served");
  assertGates(result, { maxDowntimeMs: "50ms", maxWriteLatencyMs: 50, minAvailability: "100%" });
  t.same(result.recovery[0]?.otherGaps, []);
});

await t.test("an audit during a failover does not hide it from a gate", async (t) => {
  const trueMs = (await killed(t, 2, null)).recovery[0]?.interruptionMs ?? 0;
  for (const afterMs of [0, trueMs / 2]) {
    const result = await killed(t, 2, afterMs);
    assertGates(result, { maxDowntimeMs: "2s" });
    t.throws(() => assertGates(result, { maxDowntimeMs: 0.9 * trueMs }), /maxDowntimeMs/);
  }
});

await t.test("a missed gate fails the stored record, and names it", async (t) => {
  const result = await killed(t, 2, null);
  const { folder } = result;
  const stored = () => readVerdict(join(folder, "verdict.json"));
  assertGates(result, { maxDowntimeMs: "2s" });
  t.equal(stored().verdict, "pass");
  t.throws(() => assertGates(result, { maxDowntimeMs: 20 }), { message: `20 ms; see ${folder}` });
  t.throws(() => assertGates(result, { maxDowntimeMs: "2s", maxRedundancyMs: 1 }));
  t.match(stored(), { verdict: "fail", gates: [{ limit: 20, verdict: "fail" }, { limit: 1 }] });
  t.same(recheckRun(folder, folder).stored, { isSame: true, differences: [] });
  const page = renderReport([{ record: folder, verdict: stored() }]);
  t.ok(page.includes("<title>FAIL") && page.includes("run the suite again"));
  t.notOk(page.includes(">Copy</button>"), "that sentence is no command");
});

await t.test("the side that a split brain gave up is lost, wherever it is shown", async (t) => {
  const clients = { sites: ["a", "b"], keys: "disjoint" } as const;
  const checks = ["split-brain", "durability"];
  const topology = { quorum: "none", peerLoss: "continue", switches: "two" } as const;
  await using cluster = await loaded(t, { topology, clients, checks });
  const cut = await cluster.inject({ fault: "blackhole-link", on: "between-sites" });
  await cluster.run("1s");
  const { why } = await cluster.audit();
  await cut.heal();
  await cluster.waitFor(() => cluster.hosts().every(({ derived }) => derived === "split-brain"));
  await cluster.operate({ operator: "resolve", on: "a", keep: "a" });
  const result = await cluster.finish();
  const { sides = [], bothBlocks, durationMs } = result.splitBrain ?? {};
  const count = sides.find(({ host }) => host === "b")?.acknowledged ?? 0;
  t.ok(count > 50);
  t.match(why, `differ in ${bothBlocks} blocks`);
  const verdict = readVerdict(join(result.folder, "verdict.json"));
  for (const { lost } of [result, verdict])
    t.strictSame(lost, { acknowledged: count, givenUp: count, oldestMs: durationMs });
  t.match(renderVerdict(verdict, SCREEN), new RegExp(`lost writes +${count}\\D+${count} given up`));
  t.ok(renderReport([{ record: "", verdict }]).includes(`>${count}</dd><dd>${count} given up`));
  assertGates(result, { maxLostWrites: count });
  t.throws(() => assertGates(result, { maxLostWrites: count - 1 }), { message: `: ${count} ack` });
});

await t.test("a count that no check confirmed is marked", async (t) => {
  const marksOf = ({ lost, divergence }: Verdict) => [lost.isUnchecked, divergence.isUnchecked];
  t.strictSame(marksOf(await killed(t, 2, null)), [undefined, undefined]);
  await using cluster = await loaded(t, { checks: ["recovery"] });
  await cluster.inject(KILL);
  const result = await cluster.finish("served");
  t.strictSame(marksOf(result), [true, true]);
  t.equal(figuresOf(result).lostWrites, null);
  t.throws(() => assertGates(result, { maxLostWrites: 0 }), /not counted/);
});

await t.test("await using closes a cluster when its block throws", async (t) => {
  let folder = "";
  await t.rejects(async () => {
    await using cluster = await loaded(t);
    folder = cluster.folder;
    await cluster.load();
  }, /already running/);
  t.match(readVerdict(join(folder, "verdict.json")), {
    verdict: "unknown",
    lost: { isUnchecked: true },
  });
});
