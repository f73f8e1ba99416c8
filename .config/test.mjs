/**
 * Builds, runs every static gate, then the suites as they were built. The last line
 * is always one plain `N passed, N failed`: assertions, and one failure for each stage that failed in another way, for a failed gate too, and for a run
 * in which nothing was asserted.
 * Usage: node .config/test.mjs [--long] | [suite file ...]
 * Without a file every suite runs, but for the long ones; named files run without the gates.
 */
import { spawnSync } from "node:child_process";
import { createWriteStream, existsSync, mkdirSync, readdirSync } from "node:fs";
import { runSuites } from "./run-suites.mjs";
import { countTap } from "./tap-counter.mjs";

const RAW_TAP = ".tap/last-run.tap";

const runNode = (script) =>
  spawnSync(process.execPath, [script], { stdio: ["ignore", "inherit", "inherit"] }).status === 0;

const LONG = "--long";

const allSuites = (withLong) =>
  readdirSync("suites", { recursive: true })
    .filter((file) => file.endsWith(".test.ts") && (withLong || !file.startsWith("long/")))
    .map((file) => `suites/${file}`);

const asBuilt = (word) => word.replace(/^suites\/(.*)\.ts$/, "dist/suites/$1.js");

/** What tap makes of its plugins. As installed it has all of them, and loads a compiler into each suite's process: half a second of a core. */
const TAP_AS_BUILT = "node_modules/@tapjs/test/test-built/node_modules";

function buildTap() {
  if (!existsSync(TAP_AS_BUILT)) spawnSync("node_modules/.bin/tap", ["build"], { stdio: "ignore" });
}

/** Prints one line for each file and everything about each failure; the whole stream goes to `RAW_TAP`. */
async function countSuites(files) {
  mkdirSync(".tap", { recursive: true });
  const raw = createWriteStream(RAW_TAP);
  const total = { passed: 0, failed: 0 };
  raw.write("TAP version 14\n");
  const count = await runSuites(files, ({ text, point, isGood }) => {
    raw.write(text);
    const counts = countTap(text, console.log);
    total.passed += counts.passed;
    total.failed += Math.max(counts.failed, isGood ? 0 : 1);
    console.log(point);
  });
  raw.end(`1..${count}\n`);
  return total;
}

/**
 * What an installation has left in the kernel's cache is written back at some later moment, and a flush of any file then takes a quarter of a
 * second (ext4, 500 MB): hosts that are measured must not wait for that. Where there is no such command, nothing happens.
 */
function writeBack() {
  spawnSync("sync", { stdio: "ignore" });
}

let passed = 0;
let failed = 0;
function fail(why) {
  failed += 1;
  console.log(`FAILED  ${why}`);
}

const isBuilt = runNode(".config/build.mjs");
if (!isBuilt) fail("build");
const words = process.argv.slice(2);
const named = words.filter((word) => word !== LONG);
if (named.length === 0 && !runNode(".config/check.mjs")) fail("check");
if (isBuilt) {
  buildTap();
  writeBack();
  const files = named.length > 0 ? named : allSuites(words.includes(LONG));
  const suites = await countSuites(files.map(asBuilt));
  passed += suites.passed;
  failed += suites.failed;
  if (suites.passed + suites.failed === 0) fail("the suites asserted nothing");
  console.log(`every assertion is in ${RAW_TAP}`);
}
console.log(`${passed} passed, ${failed} failed`);
if (failed > 0) process.exitCode = 1;
