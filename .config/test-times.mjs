/**
 * Refreshes test-times.json, the seconds by which test files are scheduled, from the output of a
 * test run. Files that did not pass in that run keep their times.
 *
 * Usage: node .config/test-times.mjs <output of .ci/run or npm test>
 */
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { isShort } from "./test-tiers.mjs";

const TABLE = new URL("test-times.json", import.meta.url);
const PASSED = /^ok - suites\/(.+) \(([\d.]+) s\)$/gm;

const [log = ""] = process.argv.slice(2);
const passed = existsSync(log) ? [...readFileSync(log, "utf8").matchAll(PASSED)] : [];
if (passed.length === 0) {
  console.error("no times found; give a file with the output of .ci/run or npm test");
  process.exit(2);
}
const times = JSON.parse(readFileSync(TABLE, "utf8"));
for (const [, name, seconds] of passed) times[name] = Math.ceil(Number(seconds));
const needsTime = (name) => existsSync(`suites/${name}`) && !isShort(name);
const names = Object.keys(times).filter(needsTime);
writeFileSync(TABLE, `${JSON.stringify(times, names.sort(), 2)}\n`);
console.log(`${names.length} times stored`);
