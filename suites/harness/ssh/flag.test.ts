/**
 * Tests the parsing of `--ssh`, which names the user's remote sites. It accepts no text that a
 * shell would interpret, and runs that the sites cannot support are refused before any login.
 */
import t from "tap";
import { runProgram } from "../../../chaos/cli/program.ts";
import { onSites } from "../../../chaos/plan/real-sites.ts";
import { planOf } from "../../../chaos/run/suite/options.ts";
import { type RunFlags, readRequest } from "../../../chaos/uses/ci/run-request.ts";
import { requireSiteQuestion } from "../../../chaos/uses/distance/real-sites.ts";
import { readSites } from "../../../harness/bed/ssh/sites.ts";
import { timingOf } from "../../../harness/rig/sites.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { inShell } from "../../chaos/cli/here.ts";

const SSH = "b=ops@ams1,third=ops@par1";

await t.test("sites get their own settings", (t) => {
  t.match(readSites(`${SSH},port=9000,b.port=9001,a.address=10.0.0.1,b.dir=/my data`), [
    { name: "a", destination: null, port: 9_000, address: "10.0.0.1" },
    { name: "b", destination: "ops@ams1", port: 9_001, dir: "/my data", node: "node" },
    { name: "third", destination: "ops@par1", port: 9_000 },
  ]);
  t.end();
});

await t.test("directory logins, ports, IPv6 and a Node in the home folder are accepted", (t) => {
  const node = "~/.nvm/versions/node/v24.1.0/bin/node";
  for (const destination of ["me@corp.example@ams1", "ssh://ops@ams1:2222", "ops@2001:db8::22"])
    t.has(readSites(`b=${destination},b.node=${node}`)[1], { destination, node });
  t.end();
});

await t.test("sim does not offer --ssh, and refuses it with a reason", async (t) => {
  const cwd = t.testdir();
  const run = (...words: string[]) => inShell(cwd, (shell) => runProgram(words, "0", shell));
  t.match((await run("run", "--help")).out, /--ssh/);
  t.notMatch((await run("sim", "--help")).out, /ssh/);
  t.match(await run("sim", "--runs", "1", "--ssh", SSH), {
    status: 4,
    err: /--ssh cannot be combined with sim/,
  });
});

await t.test("options, shell syntax and mistakes are refused", (t) => {
  const logins = ["-oProxyCommand=x", "u@-x", "h;id", "$(id)", "`id`@h", "h x", "h\n", "%d", ""];
  const others = [
    "b.node=node;id",
    "b.node=-e",
    "b.node=~other/node",
    "third=ops@par1:2222",
    "third=me@corp@-x",
    "b.node=a b",
    "port=22",
    "b=h",
    "c=h",
    "third.dir=x",
    "",
  ];
  for (const text of [
    ...logins.map((login) => `b=${login}`),
    ...others.map((entry) => `b=h,${entry}`),
    "third=h",
  ])
    t.throws(() => readSites(text), { message: /^--ssh/ }, text);
  t.end();
});

await t.test("run refuses what the sites cannot do, before it logs in", async (t) => {
  // Without a PATH there is no ssh, so a request that got as far as a login would fail differently.
  const place = {
    cwd: t.testdir(),
    env: {},
    signal: new AbortController().signal,
    packageRoot: packageRoot(),
  };
  const cases: readonly (readonly [string, Partial<RunFlags>, RegExp])[] = [
    ["splitsite/site-loss", { bed: "sim" }, /cannot be combined with --bed sim/],
    ["splitsite/site-loss", { bed: "ssh", ssh: undefined }, /bed ssh needs --ssh/],
    ["splitsite/site-loss", { ssh: "b=ops@ams1" }, /needs a third site/],
    ["splitsite/site-loss", { guest: "redis" }, /does not run in bed ssh: .* share one clock/],
    ["splitsite/site-loss", { keepCluster: true }, /--keep-cluster/],
    ["splitsite/site-loss", { queue: true }, /--queue/],
    ["any/kill-primary", { system: "etcd" }, /does not run in bed ssh, which serves only the pair/],
    ["swarm/everything", {}, /random plans/],
    ["swarm/pool", {}, /does not run in bed ssh/],
  ];
  for (const [name, flags, message] of cases)
    await t.rejects(readRequest([name], { out: "out", ssh: SSH, ...flags }, place), message, name);
});

await t.test("limits refuses flags that describe another link", (t) => {
  for (const flags of [{ distance: "5km" }, { loss: "1%" }, { flush: ["2ms"] }, { ping: "p" }])
    t.throws(() => requireSiteQuestion(SSH, flags), /measures the sites as they are/);
  t.doesNotThrow(() => requireSiteQuestion(SSH, { request: "12 writes" }));
  t.end();
});

await t.test("timeouts follow the measured round trip, unless they were chosen", (t) => {
  const plan = planOf({ seed: 1 });
  const far = { medianMs: 80, p99Ms: 100, quorumMs: 120 };
  t.equal(timingOf(onSites(plan, far).topology).lease, 380);
  const chosen = (failureTimeout: number) => ({
    ...plan,
    topology: { ...plan.topology, failureTimeout },
  });
  t.equal(timingOf(onSites(chosen(2_000), far).topology).silence, 2_000);
  t.throws(() => onSites(chosen(200), far), /on these sites, failureTimeout must be at least/);
  t.end();
});
