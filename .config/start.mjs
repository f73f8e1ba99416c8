/**
 * `npm start`: builds, then runs a crash and a partition at Level 2 and at Level 3. If Toxiproxy is
 * missing, it is downloaded or compiled beside the build. Further arguments go to `faultline run`.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { resolve } from "node:path";
import { text } from "node:stream/consumers";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";
import { inspectBuild } from "./build-stamp.mjs";

const COMMAND = resolve("harness/cli/bin.js");
const REPORTER = ["--reporter", "html:.faultline/report.html"];
/** For the flags that `run` honours only with a single scenario. */
const SINGLE_SCENARIO = "level2/hang-active";

async function buildOrExit() {
  const child = spawn(process.execPath, [".config/build.mjs"], { stdio: "inherit" });
  const [status] = await once(child, "exit");
  if (status !== 0) process.exit(status ?? 1);
}

/** dist/ is still being written, so this bundles the few modules that it needs by itself. */
async function provideProxy() {
  const outfile = resolve(".cache/find-proxy.mjs");
  const entryPoints = ["harness/bed/proxy/find-proxy.ts"];
  await build({ entryPoints, outfile, bundle: true, packages: "external", format: "esm" });
  const { locateProxy, obtainProxy } = await import(pathToFileURL(outfile).href);
  const options = { env: process.env, onProgress: (line) => console.error(line) };
  const proxy = locateProxy(options) ?? (await obtainProxy(options));
  // Otherwise the run would repeat the attempts.
  if (proxy === null) process.env.FAULTLINE_TOXIPROXY = "embedded";
}

/** Prints the summary of all runs together with the fields of one verdict, which scripts read. */
async function printJson(args) {
  const stdio = ["inherit", "pipe", "inherit"];
  const child = spawn(process.execPath, [COMMAND, ...args], { stdio });
  // The terminal sends Ctrl-C to the child too, which then prints what it has.
  process.on("SIGINT", () => undefined);
  process.on("SIGTERM", () => child.kill());
  const [output, [status]] = await Promise.all([text(child.stdout), once(child, "exit")]);
  process.exitCode = status ?? 1;
  if (!output.startsWith("{")) return process.stdout.write(output);
  const { checksum: _ofSummaryAlone, ...summary } = JSON.parse(output);
  const verdicts = summary.runs.map((run) => run.verdict);
  const decisive = verdicts.find(({ verdict }) => verdict === summary.verdict) ?? verdicts[0];
  console.log(JSON.stringify({ ...decisive, ...summary }, null, 2));
}

const flags = process.argv.slice(2);
const has = (...names) => flags.some((flag) => names.includes(flag.split("=")[0]));
if (process.platform === "win32" && !has("--bed")) {
  console.error("On Windows this runs in the simulator. For real processes, use WSL 2.");
  flags.push("--bed", "sim");
}
if (!inspectBuild([]).isCurrent) {
  const needsProxy = !has("--bed") && !process.env.FAULTLINE_TOXIPROXY;
  await Promise.all([buildOrExit(), needsProxy && provideProxy()]);
}
const isSingle =
  has("--plan", "--keep-cluster", "--time-limit", "--resume", "--verbose") ||
  (has("--json") && has("--seeds", "--runs"));
const args = ["run", isSingle ? SINGLE_SCENARIO : "smoke", ...REPORTER, ...flags];
if (has("--json") && !isSingle && !has("--shard")) {
  await printJson(args);
} else {
  process.argv = [process.execPath, COMMAND, ...args];
  await import(pathToFileURL(COMMAND).href);
}
