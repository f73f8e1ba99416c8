/**
 * An adapter is a module that starts and queries a third-party server. These tests run the adapters
 * on real etcd, PostgreSQL and Redis. They cover known results, a primary that rejoins,
 * traffic that bypasses the fault proxy, and cleaning up.
 */
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { execa } from "execa";
import t from "tap";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { treeOf, unlessGone } from "../../../harness/servers/adapter/process-tree.ts";
import { needs, nodeIn, problemsOf, runIn, userProject } from "../../support/servers.ts";

t.setTimeout(900_000);

for (const fault of ["kill", "pause", "partition"]) {
  await t.test(`etcd stays linearizable: ${fault}`, needs("etcd"), async (t) => {
    const run = await runIn(userProject(t), `etcd/${fault}-leader --workload short`);
    t.same(problemsOf(run), []);
    t.ok((run.recovery[0]?.redundantMs ?? 0) >= 3_000, "redundancy returns after the heal");
  });
}

for (const fault of ["restart", "pause"]) {
  await t.test(`a deposed PostgreSQL primary rejoins: ${fault}`, needs("postgres"), async (t) => {
    const run = await runIn(
      userProject(t),
      `any/${fault}-primary --system postgres --workload probe`,
    );
    t.same(problemsOf(run), []);
  });
}

await t.test(
  "a deposed PostgreSQL primary is stale unless fenced",
  needs("postgres"),
  async (t) => {
    const cwd = userProject(t);
    const stale = await runIn(cwd, "postgres/stale-primary --workload short");
    t.same(problemsOf(stale), []);
    t.match(stale.checks[0], { name: "linearizability", why: /^violated as expected/ });
    const fenced = await runIn(cwd, "any/isolate-primary --system postgres --workload short");
    t.same(problemsOf(fenced), []);
    t.match(fenced.checks[2], { name: "divergence", why: /keys and the digests compared on a, b/ });
  },
);

await t.test("a distant asynchronous standby loses writes", needs("postgres"), async (t) => {
  const run = await runIn(userProject(t), "postgres/async-site-loss --workload short");
  t.same(problemsOf(run), []);
  t.ok(run.lost.acknowledged > 0);
});

await t.test("replication that bypasses its proxy is named", needs("redis-sentinel"), async (t) => {
  const cwd = userProject(t, (source) =>
    source.replace('node.linkTo("a")', 'node.address.replace(/2$/, "1")'),
  );
  const run = await runIn(cwd, "any/kill-primary --system ./redis-wait.mjs --workload probe");
  t.match(problemsOf(run), [{ name: "proxied", verdict: "unknown", why: /: a with b$/ }]);
});

await t.test("an adapter's mistakes break the run", needs("redis-sentinel"), async (t) => {
  for (const [from, to, message] of [
    ['return "primary"', 'return "leader"', /role\(\) returned leader/],
    ["redis.get(key)", "undefined", /read\(\) must return a string or null/],
    ['"--appendonly"', '"--nonsense"', /exited with status 1 during startup/],
    ['linkTo("a")', 'linkTo("c")', /no link from b to c/],
  ] as const) {
    const cwd = userProject(t, (source) => source.replace(from, to));
    t.match((await runIn(cwd, "any/kill-primary --system ./redis-wait.mjs")).broken, { message });
  }
});

const script = (body: string): string[] => [
  "--input-type=module",
  "-e",
  `import { startCluster } from "faultline"; ${body}`,
];

await t.test("startCluster takes an adapter file", needs("redis-sentinel"), async (t) => {
  const body = `
    const cluster = await startCluster({ system: "./redis-wait.mjs", rtt: "4ms" });
    await cluster.load("probe");
    await cluster.inject({ fault: "rot-disk", on: "a" }).catch((it) => console.log(it.message));
    await cluster.inject({ fault: "isolate-host", on: "active" });
    await cluster.waitFor(() => cluster.hosts()[1].runs);
    const { checks } = await cluster.finish("served");
    for (const { name, verdict } of checks) console.log(name, verdict);`;
  t.match(
    await nodeIn(userProject(t), ...script(body)),
    /not support rot-disk.*durability pass.*proxied pass.*faults pass/s,
  );
});

await t.test(
  "a killed harness leaves no server, even a paused one",
  needs("postgres"),
  async (t) => {
    const body = `
    const cluster = await startCluster({ system: "postgres" });
    await cluster.inject({ fault: "pause-host", on: "standby" });
    console.log("paused");
    await cluster.run("60s");`;
    const harness = execa("env", ["-u", "NODE_OPTIONS", process.execPath, ...script(body)], {
      cwd: userProject(t),
      reject: false,
    });
    await once(harness.stdout, "data");
    const pids = treeOf(harness.pid ?? NaN);
    const states = (): string[] =>
      pids.flatMap((pid) =>
        unlessGone(() => /(?<=\) )[^ZX]/.exec(readFileSync(`/proc/${pid}/stat`, "utf8")) ?? []),
      );
    t.ok(states().filter((state) => state === "T").length > 3, "the backends are paused too");
    harness.kill("SIGKILL");
    for (const end = Date.now() + 20_000; states().length > 0 && Date.now() < end; )
      await pause(50);
    t.same(states(), []);
  },
);
