/**
 * Each adapter (etcd, Redis Sentinel, PostgreSQL) reproduces one well-known behaviour of its real
 * server. The others are in suites/long/adapters/systems.test.ts.
 */
import t from "tap";
import { BIN, needs, nodeIn, problemsOf, runIn, userProject } from "../../support/servers.ts";
import { fullSizeTest } from "../../support/size.ts";

t.setTimeout(300_000);
// These runs mostly wait for timeouts, and none of their times is asserted.
t.jobs = 2;

await Promise.all([
  fullSizeTest("serializable reads of etcd are stale", needs("etcd"), async (t) => {
    const run = await runIn(userProject(t), "etcd/stale-reads --workload short");
    t.same(problemsOf(run), []);
    t.match(run.checks[0], { name: "linearizability", why: /^violated as expected: .* read/ });
    t.equal(run.lost.acknowledged, 0);
    t.match(run.checks[2], { name: "divergence", why: /keys and the digests compared on a, b, c/ });
  }),

  fullSizeTest("an isolated Redis primary loses writes", needs("redis-sentinel"), async (t) => {
    const run = await runIn(userProject(t), "redis-sentinel/lost-writes --workload short");
    t.same(problemsOf(run), []);
    t.ok(run.lost.acknowledged > 0);
    t.match(run.system, { version: /^\d+\.\d+/, notes: [/SIGKILL is not a power loss/] });
  }),

  t.test("a synchronous PostgreSQL standby loses none", needs("postgres"), async (t) => {
    const run = await runIn(userProject(t), "postgres/sync-site-loss --workload short");
    t.same(problemsOf(run), []);
    t.equal(run.lost.acknowledged, 0);
    t.ok((run.calmWriteMs?.p50 ?? 0) >= 80, "a commit waits for the 80 ms round trip");
  }),

  t.test("the guide's adapter works outside the checkout", needs("redis-sentinel"), async (t) => {
    const cwd = userProject(t);
    const run = await runIn(
      cwd,
      "any/kill-primary --system ./redis-wait.mjs --workload probe --max-downtime 100ms",
    );
    t.match(problemsOf(run), { length: 1, 0: { name: "gates" } }, "promotion alone takes 500 ms");
    t.match(run, { system: { name: "redis-wait" }, lost: { acknowledged: 0 } });
    const record = ".faultline/runs/latest";
    t.match(await nodeIn(cwd, BIN, "check", record), /proxied/, "checking needs no adapter");
    await t.rejects(nodeIn(cwd, BIN, "replay", record), { message: /must be given with --system/ });
  }),
]);
