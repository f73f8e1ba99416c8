/**
 * At Level 3 (lockstep), a client session survives every operator command, and clusters on one
 * machine do not affect each other. The tests drive `faultline up` clusters through the command
 * line, with the setup of suites/e2e/cli/cluster.test.ts.
 */
import t from "tap";
import { listeningIn } from "../../../harness/bed/local/leftovers.ts";
import { BOTH_DUPLEX, isGone, json, start, until, up } from "../../e2e/cli/by-hand.ts";
import { eventually, openClient } from "../../e2e/local/echo.ts";

await t.test("a session survives a kill, a migration, level changes and a drain", async (t) => {
  const { running, cluster } = await up(t, "three", "--level", "3");
  const [at] = cluster.clients;
  const client = await openClient({ address: at?.address ?? "", port: at?.port ?? 0 });
  t.teardown(() => client.close());
  let expected = "";
  const serves = async (after: string): Promise<void> => {
    client.send("SET by hand\r\n");
    expected += "+OK\r\n";
    t.ok(await eventually(() => client.received() === expected), `serves ${after}`);
  };
  await serves("at first");
  await json("fault", "kill-host", "--on", "active");
  await serves("after its host was killed");
  await json("heal");
  await until(t, "redundant again", BOTH_DUPLEX);
  t.match(await json("migrate", "vm1"), { proof: { hasBitten: true } });
  await serves("after it was moved");
  t.match((await start("migrate", "vm2")).stderr, /three has no VM "vm2"/);
  for (const level of ["2", "3"]) {
    await json("level", "vm1", level);
    t.match(await json("status"), { level: Number(level) });
    await serves(`at Level ${level}`);
  }
  await json("drain", "a");
  await serves("with a host away");
  await json("undrain", "a");
  await until(t, "the host is back", BOTH_DUPLEX);
  await serves("at last");
  t.match(await json("audit"), { verdict: "pass" });
  await start("down");
  t.equal((await running).exitCode, 0);
});

await t.test("two clusters stand side by side, and Ctrl-C ends one of them", async (t) => {
  const [one, two] = await Promise.all([
    up(t, "one", "--quorum", "none"),
    up(t, "two", "--sites", "two"),
  ]);
  t.equal(two.cluster.clients.length, 2, "a VM is reached at both sites");
  const { exitCode, stderr } = await start("status");
  t.equal(exitCode, 3);
  t.match(stderr, /several clusters run: one, two\nhint: .*--cluster/);
  t.match(
    (await start("status", "--cluster", "one")).stdout,
    /host a +in sync \(pre-elected to continue\)/,
  );
  one.running.kill("SIGINT");
  t.equal((await one.running).exitCode, 130);
  isGone(t, one.cluster);
  t.match((await start("status")).stdout, /cluster two/, "the other one keeps running");
  two.running.kill("SIGKILL");
  await two.running;
  t.ok(
    await eventually(() => listeningIn(two.cluster.number).length === 0),
    "nothing survives a kill",
  );
  t.match((await start("status")).stderr, /NO_CLUSTER/, "its file counts for nothing");
});
