/**
 * A kept cluster is one that stays up for an operator, after `faultline up` or `run --keep-cluster`.
 * Commands to it must work even while other commands run against it. In its status, `sole` means
 * that a host is standalone.
 */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import t from "tap";
import { BOTH_DUPLEX, cwd, isThere, json, start, until, up } from "../../e2e/cli/by-hand.ts";
import { eventually, openClient } from "../../e2e/local/echo.ts";

t.setTimeout(240_000);

await t.test("an audit beside a host that hangs leaves the VM serving", async (t) => {
  const { cluster } = await up(t, "hung");
  await json("fault", "pause-host", "--on", "standby");
  await until(t, "the other one goes on alone", /"sole"/);
  const { stderr } = await start("audit");
  t.notMatch(stderr, /CONTROL_LOST/);
  const [at] = cluster.clients;
  const client = await openClient({ address: at?.address ?? "", port: at?.port ?? 0 });
  t.teardown(() => client.close());
  client.send("SET after audit\r\n");
  t.ok(await eventually(() => client.received() === "+OK\r\n", 5_000), "it answers");
  await json("heal");
  await until(t, "both are back", BOTH_DUPLEX);
  client.send("SET after heal\r\n");
  t.ok(await eventually(() => client.received() === "+OK\r\n+OK\r\n", 5_000), "and keeps running");
});

await t.test("of two clusters that start under one name, one is kept and found", async (t) => {
  const both = [start("up", "--cluster", "twin"), start("up", "--cluster", "twin")];
  t.teardown(async () => {
    for (const running of both) running.kill("SIGINT");
    await Promise.all(both);
  });
  const refused = await Promise.race(both);
  t.match(refused.stderr, /\[CLUSTER_EXISTS\]/);
  t.ok(isThere("twin"), "the other one's file is there still");
  t.equal((await start("status", "--cluster", "twin")).exitCode, 0);
  t.equal((await start("down", "--cluster", "twin")).exitCode, 0);
});

await t.test("a command that needs the peer succeeds once the fault expires", async (t) => {
  await up(t, "timed");
  await json("fault", "pause-host", "--on", "standby", "--for", "3s");
  await until(t, "the other one goes on alone", /"sole"/);
  const { exitCode, stdout } = await start("level", "vm1", "3");
  t.equal(exitCode, 0, stdout);
  t.match(stdout, /done/);
});

await t.test("a failed run keeps its cluster, and later faults leave its verdict", async (t) => {
  const scenario = readFileSync("chaos/scenarios/level2/kill-active.yaml", "utf8");
  const strict = scenario.replace("workload: reference", "workload: short");
  writeFileSync(join(cwd, "strict.yaml"), `${strict}expect: { boots: 0 }\n`);
  const running = start("run", "strict.yaml", "--seed", "7", "--keep-cluster");
  t.teardown(async () => {
    running.kill("SIGINT");
    await running;
  });
  t.ok(await eventually(() => isThere("kept-7"), 60_000), "it is left up");
  const healed = await json("heal");
  t.match(healed, { healed: [{ fault: "kill-host", state: "healed" }] }, "the scenario's fault");
  await until(t, "its victim is back", BOTH_DUPLEX);
  await json("fault", "kill-host", "--on", "a");
  await json("fault", "kill-host", "--on", "b");
  t.equal((await start("down")).exitCode, 0);
  const { exitCode, stdout, stderr } = await running;
  t.equal(exitCode, 1, stdout);
  const reasons = (text: string): readonly string[] =>
    text.match(/^ {2}(fail|unknown) .*$/gm) ?? [];
  t.match(reasons(stdout), [/expectations: /]);
  t.equal(reasons(stdout).length, 1, "none of it is by hand");
  t.same(reasons(stderr), reasons(stdout), "the person was told before");
  t.match(stderr, /expectations: [^$]*heal it +npx --no-install faultline heal\n/);
  const again = await start("check", stdout.split("\n").at(-1) ?? "");
  t.match(again.stdout, /the same verdict and figures as stored/);
});

await t.test("a run that passes keeps its cluster too", async (t) => {
  const flags = ["--workload", "short", "--seed", "8", "--keep-cluster"];
  const running = start("run", "level2/kill-active", ...flags);
  t.teardown(async () => {
    running.kill("SIGINT");
    await running;
  });
  t.ok(await eventually(() => isThere("kept-8"), 60_000), "it is left up");
  t.equal((await start("down")).exitCode, 0);
  t.match(await running, { exitCode: 0, stdout: /^PASS/, stderr: /^PASS/m });
});
