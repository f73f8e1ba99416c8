/**
 * The pair runs on real processes with only 127.0.0.1 and without /proc. On Linux, this file starts
 * itself again in an imitation of macOS (suites/support/macos).
 */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import t, { type Test } from "tap";
import { clusterFolder, readClusters } from "../../../chaos/uses/cluster/control/cluster-file.ts";
import { bind, reserveClusterNumber } from "../../../harness/bed/local/cluster-number.ts";
import { findProxy } from "../../../harness/bed/proxy/find-proxy.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import { pairMembersOf } from "../../../harness/systems/pair/members.ts";
import { faultline, waitFor } from "../../support/command.ts";
import { askGuest } from "../../support/guest.ts";
import { fullSizeTest } from "../../support/size.ts";

const timeout = 300_000;
t.setTimeout(timeout);
// Nothing can be downloaded in the imitation.
await findProxy({ env: process.env });

async function reservesBlocks(t: Test): Promise<void> {
  const members = pairMembersOf({ quorum: "one", switches: "one" });
  const first = await reserveClusterNumber(members, 1);
  const { number, clusterControl } = first.plan;
  t.same(await first.listening(), []);
  const stranger = await bind(clusterControl);
  t.teardown(() => stranger?.close());
  t.same(await first.listening(), [`127.0.0.1:${clusterControl.port}`]);
  await first.release();
  const next = await reserveClusterNumber(members, number);
  await next.release();
  t.not(next.plan.number, number);
  const chosen = reserveClusterNumber(members, number, { port: clusterControl.port });
  await t.rejects(chosen, { code: "PORT_TAKEN", hint: /--port/ });
}

async function survivesHang(t: Test): Promise<void> {
  const cwd = t.testdir();
  const up = async () => {
    const running = faultline("up --data data", cwd);
    t.teardown(() => running.stop());
    await running.prints(/kept in data/);
    const vm = await waitFor(
      () => readClusters(clusterFolder(join(cwd, ".faultline")))[0]?.clients[0],
    );
    return { running, vm };
  };
  const { running, vm } = await up();
  t.equal(vm.address, "127.0.0.1");
  await askGuest(vm, "SET", "hello", "world");
  const second = await faultline("up --data data --cluster second", cwd).ended;
  t.match(second, { exitCode: 3, stderr: /a running cluster uses/ });
  t.match(await faultline("fault pause-host --on active", cwd).ended, { exitCode: 0 });
  t.match((await faultline("status", cwd).ended).stdout, /paused/);
  t.equal(await askGuest(vm, "GET", "hello"), "world");
  running.signal("SIGKILL");
  await running.ended;
  const restarted = await up();
  t.equal(await askGuest(restarted.vm, "GET", "hello"), "world", "a crash leaves no lock");
  t.notMatch((await restarted.running.stop()).stderr, /could not stop/);
}

async function measuresLimits(t: Test): Promise<void> {
  const line = "limits --rtt 3 --level 3 --samples 100 --failure-timeout 800ms --json";
  const { stdout } = await faultline(line, t.testdir()).ended;
  const point = { incomplete: null, lostWrites: 0, divergentBlocks: 0, writeMs: { n: 100 } };
  t.has(JSON.parse(stdout), { curves: [{ points: [point] }] });
}

async function refusesTheRest(t: Test): Promise<void> {
  const cwd = t.testdir();
  const lines = ["up --system etcd", "limits --system etcd", "up --guest redis"];
  for (const line of lines)
    t.match(await faultline(line, cwd).ended, { exitCode: 3, stderr: /Linux VM/ }, line);
}

if (process.platform === "linux") {
  const imitation = join(packageRoot(), "suites/support/macos/as-macos");
  const skip = spawnSync(imitation, ["true"]).status === 0 ? false : "no network namespaces here";
  await t.spawn(imitation, ["node", fileURLToPath(import.meta.url)], { skip, timeout }, "as macOS");
} else {
  await t.test("a busy port is noticed, and its block is skipped", reservesBlocks);
  await t.test("`up` survives a hung host, and keeps its data", { timeout }, survivesHang);
  await fullSizeTest("`limits` measures a round trip and a site loss", { timeout }, measuresLimits);
  await t.test("what needs Linux says so", { timeout }, refusesTheRest);
}
