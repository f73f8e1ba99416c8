/**
 * The commands of a cluster that is kept, each in a process of its own, in a folder that goes with
 * the test file.
 */
import { existsSync, mkdtempSync, realpathSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import t, { type Test } from "tap";
import { askCluster } from "../../../chaos/uses/cluster/client.ts";
import {
  type ClusterFile,
  clusterFolder,
  findCluster,
  readClusters,
} from "../../../chaos/uses/cluster/control/cluster-file.ts";
import { listeningIn } from "../../../harness/bed/local/leftovers.ts";
import { pause } from "../../../harness/bed/process/deadline.ts";
import { findProxy } from "../../../harness/bed/proxy/find-proxy.ts";
import { eventually } from "../local/echo.ts";

const BIN = join(process.cwd(), "harness/cli/bin.js");
export const cwd = realpathSync(mkdtempSync(join(tmpdir(), "faultline-by-hand-")));
t.teardown(() => rmSync(cwd, { recursive: true, force: true }));
// The first run ever builds the proxy, which no cluster is to wait for here.
t.setTimeout(300_000);
await findProxy({ env: process.env, onProgress: (line) => t.comment(line) });

export const FOLDER = clusterFolder(join(cwd, ".faultline"));

export function start(...args: readonly string[]) {
  const { NODE_OPTIONS: _hooks, ...env } = process.env;
  return execa(process.execPath, [BIN, ...args], {
    cwd,
    env,
    extendEnv: false,
    reject: false,
    stdin: "ignore",
    // A cluster is kept for as long as its test takes.
    timeout: args[0] === "up" || args.includes("--keep-cluster") ? 0 : 60_000,
  });
}

export function isThere(name: string): boolean {
  return existsSync(join(FOLDER, `${name}.json`));
}

/** Ended with the test, if it is not by then. */
export async function up(t: Test, name: string, ...args: readonly string[]) {
  const running = start("up", "--cluster", name, ...args);
  t.teardown(async () => {
    running.kill("SIGINT");
    await running;
  });
  const isUp = await eventually(() => isThere(name), 20_000);
  if (!isUp) {
    running.kill("SIGINT");
    throw new Error(`it is not up: ${(await running).stderr}`);
  }
  return { running, cluster: findCluster(FOLDER, name) };
}

/** A command that succeeds, its one JSON document read. */
export async function json(...args: readonly string[]): Promise<Record<string, unknown>> {
  const { exitCode, stdout, stderr } = await start(...args, "--json");
  if (exitCode !== 0) throw new Error(`${args.join(" ")}: ${exitCode}: ${stderr}${stdout}`);
  return JSON.parse(stdout) as Record<string, unknown>;
}

export async function until(t: Test, what: string, looks: RegExp): Promise<void> {
  let said = "";
  const [only] = readClusters(FOLDER);
  if (only === undefined) throw new Error("no cluster runs");
  for (const deadline = performance.now() + 20_000; performance.now() < deadline; ) {
    // Not by the command: its own start would take longer than what is waited for.
    said = JSON.stringify(await askCluster(only, { op: "status" }));
    if (looks.test(said)) break;
    await pause(20);
  }
  t.match(said, looks, what);
}

export const BOTH_DUPLEX = /"duplex".*"duplex"/;

export function isGone(t: Test, { name, number }: ClusterFile): void {
  t.notOk(isThere(name), "its file is gone");
  t.same(listeningIn(number), [], "no port is left");
}
