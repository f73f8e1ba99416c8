/**
 * The test bed `compose` runs Faultline's own cluster in Docker containers. These tests use it
 * through `run`, `limits` and `startCluster`.
 */

import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import t from "tap";
import { runProgram } from "../../../chaos/cli/program.ts";
import { startCluster } from "../../../chaos/index.ts";
import type { Findings } from "../../../reports/limits/curves.ts";
import { inShell } from "../../chaos/cli/here.ts";
import { newProject, resourcesOf, skipWithoutDocker as skip } from "../../support/docker.ts";
import { askGuest } from "../../support/guest.ts";
import { firstOrAll, fullSizeTest } from "../../support/size.ts";
import { untimedCopy } from "../../support/untimed.ts";

t.setTimeout(900_000);
const options = { skip, timeout: 600_000 };
const faultline = (cwd: string, line: string, env = process.env) =>
  inShell(cwd, (shell) => runProgram(line.split(" "), "0", { ...shell, env }));

await t.test("without an engine the message says what to do", async (t) => {
  const dir = t.testdir({});
  const env = { ...process.env, DOCKER_HOST: `unix://${join(dir, "none.sock")}` };
  t.match(await faultline(dir, "run level2/kill-active --bed compose", env), {
    status: 3,
    out: /NO_DOCKER[\s\S]*Start Docker/,
  });
});

for (const level of firstOrAll([2, 3])) {
  await t.test(`kill-active passes at Level ${level} and leaves a record`, options, async (t) => {
    const dir = t.testdir({});
    const file = basename(untimedCopy(`level${level}/kill-active`, dir));
    const ran = await faultline(dir, `run ${file} --bed compose --workload short`);
    t.match(ran, { status: 0, out: /^PASS.*bed compose/ });
    const record = ".faultline/runs/latest";
    t.match(await faultline(dir, `check ${record}`), { status: 0 });
    t.match(await faultline(dir, `audit ${record}/disks/a.disk ${record}/disks/b.disk`), {
      status: 0,
    });
    const [project = ""] = /(?<=Compose project )faultline-[\w-]+/.exec(ran.err) ?? [];
    t.not(project, "");
    t.equal(await resourcesOf(project), "");
  });
}

await fullSizeTest(
  "a start that times out leaves the logs that its hint names",
  options,
  async (t) => {
    const dir = t.testdir({});
    const env = { ...process.env, FAULTLINE_START_TIMEOUT: "1ms" };
    const { status, out } = await faultline(
      dir,
      "run level2/kill-active --bed compose --json",
      env,
    );
    t.equal(status, 3);
    t.notMatch(out, "/state/runs", "no path in the removed container");
    t.ok(existsSync(join(dir, ".faultline/runs/latest/compose.log")));
  },
);

await fullSizeTest("a Level 1 scenario passes in containers", options, async (t) => {
  const ran = await faultline(t.testdir({}), "run level1/kill-host --bed compose --workload short");
  t.match(ran, { status: 0, out: /^PASS.*bed compose, level 1/ });
});

await fullSizeTest("the pool profile serves clients and restarts a VM", options, async (t) => {
  const project = await newProject({ FAULTLINE_LEVEL: "1" });
  t.teardown(() => project.remove());
  await project.build();
  await project.compose("--profile=pool", "up", "-d", "--wait");
  const client = await project.clientAddress("s1");
  t.equal(await askGuest(client, "SET", "hello", "world"), "OK");
  await project.compose("kill", "host-a");
  let status = "";
  for (const end = Date.now() + 30_000; Date.now() < end && !/on host [b-d]/.test(status); ) {
    status = await project.compose("exec", "-T", "controller", "faultline", "status");
  }
  t.match(status, /vm1 +on host [b-d]/);
  t.equal(await askGuest(client, "GET", "hello"), "world");
});

await fullSizeTest("two clusters of a suite run side by side", options, async (t) => {
  const start = () => startCluster({ bed: "compose", out: t.testdirName, failureTimeout: "1s" });
  const [cluster, other] = await Promise.all([start(), start()]);
  t.teardown(() => Promise.all([cluster.close(), other.close()]));
  for (const client of cluster.clients) t.equal(await askGuest(client, "SET", "mine", "1"), "OK");
  for (const client of other.clients) t.equal(await askGuest(client, "GET", "mine"), null);
  await other.close();
  await cluster.load("short");
  await t.rejects(cluster.inject({ fault: "kill-host", on: String("z") }), {
    code: "BAD_SCENARIO",
  });
  const fault = await cluster.inject({ fault: "pause-host", on: "a" });
  await cluster.waitFor(() => cluster.hosts().some(({ host, runs }) => host === "b" && runs));
  t.ok(fault.proof().hasBitten);
  await fault.heal();
  t.has(await cluster.finish(), { verdict: "pass", bed: "compose" });
});

await fullSizeTest("limits measures a point", options, async (t) => {
  const line =
    "limits --bed compose --distance 150mi --level 2 --samples 100 --failure-timeout 2s --json";
  const { curves } = JSON.parse((await faultline(t.testdir({}), line)).out) as Findings;
  const [point] = curves.flatMap(({ points }) => points);
  const facts = `incomplete: ${point?.incomplete}; overload: ${point?.overload.join()}`;
  t.has(point, { lostWrites: 0, writeMs: { n: 100 } }, facts);
  t.strictSame(point?.violations, []);
  t.type(point?.resyncMs, "number", "site b took over, and site a returned");
  // Other tests load the machine, and a time limit that is missed then gives no verdict.
  const isStarved = point?.isUnchecked === true && point.overload.length > 0;
  t.ok(point?.incomplete === null || isStarved, facts);
});

await fullSizeTest(
  "the dr profile serves on the same port after a disaster",
  options,
  async (t) => {
    const project = await newProject({ FAULTLINE_DR: "20ms" });
    t.teardown(() => project.remove());
    await project.build();
    await project.compose("--profile=dr", "up", "-d", "--wait");
    const dr = (...args: string[]) =>
      project.compose("exec", "-T", "controller", "faultline", "dr", ...args);
    const client = await project.clientAddress("s1");
    t.equal(await askGuest(client, "SET", "hello", "world"), "OK");
    await dr("failover");
    await dr("failback");
    await project.compose("kill", "host-a", "host-b");
    await dr("failover", "--force");
    t.equal(await askGuest(client, "GET", "hello"), "world");
  },
);
