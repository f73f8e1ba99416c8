/**
 * Each local cluster reserves a number N, and uses the loopback addresses 127.N.x.x. A run finds a
 * free number, or reports what occupies the addresses. A shared, external Toxiproxy is used as it
 * is, and cleared of dead runs' leftovers. Tests that could disturb other runs use their own
 * network namespace.
 */

import { existsSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { execa } from "execa";
import t, { type Test } from "tap";
import { reserveClusterNumber } from "../../../harness/bed/local/cluster-number.ts";
import { clusterOfProxy } from "../../../harness/bed/local/link-names.ts";
import { spawnChild } from "../../../harness/bed/process/child.ts";
import { findProxy } from "../../../harness/bed/proxy/find-proxy.ts";
import { createProxyLinks } from "../../../harness/bed/proxy/proxy-links.ts";
import { spawnProxy } from "../../../harness/bed/proxy/proxy-server.ts";
import { pairMembersOf } from "../../../harness/systems/pair/members.ts";
import { startLocal } from "../../../harness/systems/pair/real/start-real.ts";
import { eventually } from "./echo.ts";
import { clusterOf, FIXTURES, isOver, optionsOf, SPEC } from "./fake-bed.ts";

// The first run ever builds the proxy.
t.setTimeout(240_000);
const REAL = await findProxy({ env: process.env, onProgress: (line) => t.comment(line) });

const MEMBERS = pairMembersOf({ quorum: "none", switches: "one" });
const { NODE_OPTIONS: _hooks, ...ENV } = process.env;

function inOwnNetwork(...command: readonly string[]) {
  const script = 'ip link set lo up && exec "$@"';
  return execa("unshare", ["-rn", "sh", "-c", script, "sh", ...command], {
    env: ENV,
    extendEnv: false,
    reject: false,
    timeout: 20_000,
  });
}

const isPossible = (await inOwnNetwork("true")).exitCode === 0;
const skip = isPossible ? false : "no network namespaces here";

const RESERVATIONS = Array.from({ length: 250 }, (_, index) => `127.${index + 1}.0.1:7009`);
const CASES = [
  [
    "without a free number a run is refused",
    ["own", ...RESERVATIONS],
    { code: "NO_CLUSTER_NUMBER", hint: /End other runs/ },
  ],
  [
    "a port that is busy on all addresses is named",
    ["own", "0.0.0.0:7010"],
    { code: "PORT_TAKEN", hint: /port 7010/ },
  ],
  ["a shared proxy may listen on all addresses", ["shared"], { number: Number }],
] as const;

for (const [title, args, expected] of CASES) {
  await t.test(title, { skip }, async (t) => {
    const crowded = join(FIXTURES, "crowded.js");
    const { stdout, stderr } = await inOwnNetwork(process.execPath, crowded, ...args);
    t.match(JSON.parse(stdout || "{}"), expected, stderr);
  });
}

await t.test("a number with a busy port is skipped", async (t) => {
  const first = await reserveClusterNumber(MEMBERS, 191);
  const { number, clusterControl } = first.plan;
  await first.release();
  const stranger = createServer();
  t.teardown(() => stranger.close());
  await new Promise<void>((resolve) => {
    stranger.listen(clusterControl.port, clusterControl.address, resolve);
  });
  const next = await reserveClusterNumber(MEMBERS, number);
  t.teardown(() => next.release());
  t.not(next.plan.number, number);
});

/** A Toxiproxy that outlives the runs which use it. */
async function shareProxy(t: Test): Promise<string> {
  const number = await reserveClusterNumber(MEMBERS, 201);
  const { proxyApi: api } = number.plan;
  const logFile = join(t.testdir({ one: {}, two: {}, dead: {} }), "proxy.log");
  const proxy = await spawnProxy(REAL, { api, logFile, trash: null, env: ENV });
  t.teardown(async () => {
    await proxy.stop();
    await number.release();
  });
  await proxy.ready();
  return `http://${api.address}:${api.port}`;
}

await t.test("what a killed run left in a shared proxy is removed by the next one", async (t) => {
  const url = await shareProxy(t);
  const env = { ...ENV, FAULTLINE_TOXIPROXY: url };
  const clusters = async (): Promise<ReadonlySet<number | null>> =>
    new Set((await createProxyLinks(url).names()).map(clusterOfProxy));
  const living = await startLocal(SPEC, { ...optionsOf(join(t.testdirName, "one")), env });
  t.teardown(() => living.teardown());

  const runDir = join(t.testdirName, "dead");
  const command = [process.execPath, join(FIXTURES, "harness.js"), runDir, "stay"];
  const stderrFile = `${runDir}.stderr`;
  const harness = await spawnChild({ name: "harness", command, env, stderrFile, stdout: "pipe" });
  t.teardown(() => harness.kill());
  let isUp = false;
  harness.stdout?.once("data", () => {
    isUp = true;
  });
  t.ok(await eventually(() => isUp, 10_000), "it is up");
  const dead = clusterOf(runDir);
  harness.kill();
  await harness.ended;
  t.same(await clusters(), new Set([living.real.number, dead]), "its proxies outlive it");
  const isPrivateGone = (): boolean => !existsSync(join(runDir, ".private"));
  t.ok(await eventually(isPrivateGone), "its secret does not");

  const next = await startLocal(SPEC, { ...optionsOf(join(t.testdirName, "two")), env });
  t.teardown(() => next.teardown());
  t.same(await clusters(), new Set([living.real.number, next.real.number]));
  t.same([...(await next.teardown()), ...(await living.teardown())], [], "both end whole");
  t.same(await clusters(), new Set());
});

await t.test("a run still cleans up when its shared proxy has gone", async (t) => {
  const number = await reserveClusterNumber(MEMBERS, 211);
  t.teardown(() => number.release());
  const { proxyApi: api } = number.plan;
  const runDir = t.testdir({});
  const logFile = join(runDir, "proxy.log");
  const proxy = await spawnProxy(REAL, { api, logFile, trash: null, env: ENV });
  t.teardown(() => proxy.stop());
  await proxy.ready();
  const env = { ...ENV, FAULTLINE_TOXIPROXY: `http://${api.address}:${api.port}` };
  const rig = await startLocal(SPEC, { ...optionsOf(runDir), env });
  await proxy.stop();
  t.match(await rig.teardown(), [/links of the shared proxy/], "it says what it could not do");
  t.ok(await isOver(runDir), "no process is left");
  t.notOk(existsSync(join(runDir, ".private")), "and no secret");
});

await t.test("a shared proxy that does not answer is named, with what to do", async (t) => {
  const env = { ...ENV, FAULTLINE_TOXIPROXY: "http://127.0.0.1:9" };
  const starting = startLocal(SPEC, { ...optionsOf(t.testdir({})), env });
  const hint = "See that a Toxiproxy answers at http://127.0.0.1:9.";
  await t.rejects(starting, { code: "PROXY_FAILED", message: /127\.0\.0\.1:9/, hint });
});
