/**
 * Builds, then runs the tests. The last line is `N passed, N failed`. It counts assertions, plus one
 * failure for a failed build or a run without assertions. The lines before it name what did not run.
 * Without arguments, costly tests run at their small size (suites/support/size.ts).
 * Usage: node .config/test.mjs [--slow] [--package] [--long] | file ...
 */
import { spawnSync } from "node:child_process";
import { createWriteStream, existsSync, mkdirSync } from "node:fs";
import { parseArgs } from "node:util";
import { refuseWindows } from "./refuse-windows.mjs";
import { runSuites } from "./run-suites.mjs";
import { countTap } from "./tap-counter.mjs";
import { tiersFor } from "./test-tiers.mjs";

refuseWindows("npm test");

const RAW_TAP = ".tap/last-run.tap";

/** These skip on a starved machine, so nothing runs beside them. */
const isTimed = (file) =>
  /\/e2e\/(failover\/recovery-time|stacks\/cells)\.|\/long\/same-plans\./.test(file);

const { values: flags, positionals: named } = parseArgs({
  options: { slow: { type: "boolean" }, package: { type: "boolean" }, long: { type: "boolean" } },
  allowPositionals: true,
});

const isPlain = named.length + Object.keys(flags).length === 0;
process.env.FAULTLINE_TEST_SIZE ??= isPlain ? "small" : "full";

const asBuilt = (word) => word.replace(/^suites\/(.*)\.ts$/, "dist/suites/$1.js");

/** Exists after `tap build`. Without it, tap loads a TypeScript compiler into every test. */
const TAP_AS_BUILT = "node_modules/@tapjs/test/test-built/node_modules";

function buildTap() {
  if (!existsSync(TAP_AS_BUILT)) spawnSync("node_modules/.bin/tap", ["build"], { stdio: "ignore" });
}

/**
 * Prints a line for each file and the details of failures. `RAW_TAP` gets the whole stream.
 *
 * @param runAll gets a function that runs a list of files
 */
async function countSuites(runAll) {
  mkdirSync(".tap", { recursive: true });
  const raw = createWriteStream(RAW_TAP);
  const total = { passed: 0, failed: 0, skipped: 0 };
  let count = 0;
  const failures = [];
  raw.write("TAP version 14\n");
  const report = ({ text, point, isGood }) => {
    raw.write(text);
    const counts = countTap(text, (line) => {
      if (line.startsWith("not ok")) failures.push(line.split("\n")[0]);
      console.log(line);
    });
    count += 1;
    total.skipped += counts.skipped;
    total.passed += counts.passed;
    total.failed += Math.max(counts.failed, isGood ? 0 : 1);
    console.log(point);
  };
  // Source maps slow the start of every process, so only named files get them.
  const nodeFlags = named.length > 0 ? ["--enable-source-maps"] : [];
  await runAll((files) => runSuites(files.map(asBuilt), report, nodeFlags));
  raw.end(`1..${count}\n`);
  // Repeated here, because CI services often show only the end of a log.
  for (const failure of failures) console.log(failure);
  return total;
}

/** Flushes the page cache. Write-back after an install would stall the hosts in real-time tests. */
function writeBack() {
  spawnSync("sync", { stdio: "ignore" });
}

let passed = 0;
let failed = 0;
function fail(why) {
  failed += 1;
  console.log(`FAILED  ${why}`);
}

const counted = (count, noun) => `${count} ${noun}${count === 1 ? "" : "s"}`;

function printNotRun(tiers, skipped) {
  if (isPlain) console.log("left out: the static checks; run npm run check");
  if (process.env.FAULTLINE_TEST_SIZE === "small")
    console.log("left out: the full size of costly tests; run npm test -- --slow");
  for (const { files, command, isChosen } of tiers) {
    if (!isChosen) console.log(`left out: ${counted(files.length, "file")}; run ${command}`);
  }
  const remedy = skipped === 0 ? "" : "; .ci/run installs what they need and runs them";
  console.log(`skipped: ${counted(skipped, "test")}${remedy}`);
}

const tiers = named.length > 0 ? [] : tiersFor(flags);
const filesOf = (...names) =>
  tiers.flatMap(({ name, isChosen, files }) => (isChosen && names.includes(name) ? files : []));

async function runAll(run) {
  const files = [...named, ...filesOf("quick", "slow", "long")];
  for (const file of files.filter(isTimed)) await run([file]);
  await run(files.filter((file) => !isTimed(file)));
  // Packing may rebuild dist/, so no other test may run beside it.
  await run(filesOf("package"));
}

const build = spawnSync(process.execPath, [".config/build.mjs"], { stdio: "inherit" });
if (build.status !== 0) {
  fail("build");
} else {
  buildTap();
  writeBack();
  const suites = await countSuites(runAll);
  passed += suites.passed;
  failed += suites.failed;
  if (suites.passed + suites.failed === 0) fail("the suites asserted nothing");
  console.log(`every assertion is in ${RAW_TAP}`);
  printNotRun(tiers, suites.skipped);
}
console.log(`${passed} passed, ${failed} failed`);
if (failed > 0) process.exitCode = 1;
