/**
 * `npm start`: builds, then runs one failover. If Toxiproxy is missing, it is downloaded or compiled
 * beside the build. Further arguments go to `faultline run`.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { build } from "esbuild";
import { inspectBuild } from "./build-stamp.mjs";

const COMMAND = resolve("harness/cli/bin.js");
const RUN = ["run", "level2/hang-active", "--reporter", "html:.faultline/report.html"];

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

const flags = process.argv.slice(2);
const namesBed = () => flags.some((flag) => /^--bed(=|$)/.test(flag));
if (process.platform === "win32" && !namesBed()) {
  console.error("On Windows this runs in the simulator. For real processes, use WSL 2.");
  flags.push("--bed", "sim");
}
if (!inspectBuild([]).isCurrent) {
  const needsProxy = !namesBed() && !process.env.FAULTLINE_TOXIPROXY;
  await Promise.all([buildOrExit(), needsProxy && provideProxy()]);
}
process.argv = [process.execPath, COMMAND, ...RUN, ...flags];
await import(pathToFileURL(COMMAND).href);
