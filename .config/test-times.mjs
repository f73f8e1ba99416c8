/**
 * Refreshes test-times.json, the seconds by which test files are scheduled, from the output of a
 * test run. Files that did not pass in that run keep their times.
 *
 * Usage: node .config/test-times.mjs [output of .ci/run or npm test; default .tap/last-run.tap]
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";

const TABLE = new URL("test-times.json", import.meta.url);
const PASSED = /^ok - dist\/suites\/(.+) # time=(\d+)ms$/gm;

const [log = ".tap/last-run.tap"] = process.argv.slice(2);
const passed = existsSync(log) ? [...readFileSync(log, "utf8").matchAll(PASSED)] : [];
if (passed.length === 0) {
  console.error(`${log} has no times; give the output of .ci/run or npm test`);
  process.exit(2);
}
const times = JSON.parse(readFileSync(TABLE, "utf8"));
for (const [, name, milliseconds] of passed) {
  times[name.replace(/\.js$/, ".ts")] = Math.ceil(Number(milliseconds) / 1_000);
}
const isDeleted = (name) => name.endsWith(".ts") && !existsSync(`suites/${name}`);
const names = Object.keys(times).filter((name) => !isDeleted(name));
writeFileSync(TABLE, `${JSON.stringify(times, names.sort(), 2)}\n`);
console.log(`${passed.length} of ${names.length} times refreshed`);
