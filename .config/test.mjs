/**
 * Builds, then runs the tests. The last line is `N passed, N failed`. It counts assertions, plus one
 * failure for a failed build or a run without assertions. The line before it names what did not run.
 * All tiers but the long one run costly tests at their small size (suites/support/size.ts).
 * Usage: node .config/test.mjs [--slow] [--long] [--part <name>]... [--package] | file ...
 */
import { spawnSync } from "node:child_process";
import { createWriteStream, existsSync, mkdirSync } from "node:fs";
import { parseArgs } from "node:util";
import { refuseWindows } from "./refuse-windows.mjs";
import { runSuites } from "./run-suites.mjs";
import { countTap } from "./tap-counter.mjs";
import { longParts, PARTS, partOf } from "./test-parts.mjs";
import { tiersFor } from "./test-tiers.mjs";
import { filesOutOfTurn } from "./test-turns.mjs";

refuseWindows("npm test");

const RAW_TAP = ".tap/last-run.tap";

/** These skip on a starved machine, so nothing runs beside them. */
const isTimed = (file) =>
  /\/e2e\/(failover\/recovery-time|stacks\/cells)\.|\/long\/scenarios\/same-plans\./.test(file);

function readArguments() {
  const flag = { type: "boolean" };
  const options = {
    slow: flag,
    package: flag,
    long: flag,
    part: { type: "string", multiple: true },
  };
  try {
    return parseArgs({ options, allowPositionals: true });
  } catch {
    console.error(
      "usage: npm test -- [--slow] [--long] [--part <name>]... [--package] | <file>...",
    );
    return process.exit(2);
  }
}

const { values, positionals: named } = readArguments();

const { part: parts, ...flags } = values;
const knownParts = [...(flags.slow ? PARTS : []), ...(flags.long ? longParts() : [])];
if (parts?.some((part) => !knownParts.includes(part))) {
  console.error(`--part needs --slow, and one of ${PARTS.join(", ")};`);
  console.error(`or --long, and one of ${longParts().join(", ")}`);
  process.exit(2);
}

const isPlain = named.length + Object.keys(flags).length === 0;
// Keeps each error message on one line, so that tests can match it whatever its paths are.
process.env.COLUMNS = "10000";
// Below Level 3, a VM image would use KVM. Tests of KVM bring a machine of their own.
if (existsSync("/dev/kvm")) process.env.FAULTLINE_ACCELERATOR ??= "emulator";
process.env.FAULTLINE_TEST_SIZE ??= named.length > 0 || flags.long ? "full" : "small";

/** 0 outside a Git checkout. */
function sampleOfCommit() {
  const { status, stdout } = spawnSync("git", ["rev-parse", "HEAD"], { encoding: "utf8" });
  return status === 0 ? Number.parseInt(stdout.slice(0, 4), 16) : 0;
}

const sample = process.env.FAULTLINE_TEST_SAMPLE ?? String(sampleOfCommit());
if (!/^\d{1,9}$/.test(sample)) {
  console.error(`FAULTLINE_TEST_SAMPLE must be a whole number of up to 9 digits, got "${sample}"`);
  process.exit(2);
}
process.env.FAULTLINE_TEST_SAMPLE = sample;

const asBuilt = (word) => word.replace(/^suites\/(.*)\.ts$/, "dist/suites/$1.js");

/** Exists after `tap build`. Without it, tap loads a TypeScript compiler into every test. */
const TAP_AS_BUILT = "node_modules/@tapjs/test/test-built/node_modules";

function buildTap() {
  if (!existsSync(TAP_AS_BUILT)) spawnSync("node_modules/.bin/tap", ["build"], { stdio: "ignore" });
}

/** The figures of a failover on real processes. */
const FIGURES = /# (local|compose) \S+: downtime .*/g;

const secondsByPart = new Map();

function onFileEnd({ path, isGood, took }) {
  const seconds = took / 1_000;
  console.log(`${isGood ? "" : "not "}ok - suites/${path} (${seconds.toFixed(1)} s)`);
  if (!flags.slow && !flags.long) return;
  const part = partOf(path);
  secondsByPart.set(part, (secondsByPart.get(part) ?? 0) + seconds);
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
  const figures = [];
  raw.write("TAP version 14\n");
  const report = ({ text, isGood }) => {
    raw.write(text);
    const counts = countTap(text, (line) => {
      if (line.startsWith("not ok")) failures.push(line.split("\n")[0]);
      if (!(isPlain && line.startsWith("skipped"))) console.log(line);
    });
    count += 1;
    total.skipped += counts.skipped;
    total.passed += counts.passed;
    total.failed += Math.max(counts.failed, isGood ? 0 : 1);
    figures.push(...(text.match(FIGURES) ?? []));
  };
  // Source maps slow the start of every process, so only named files get them.
  const nodeFlags = named.length > 0 ? ["--enable-source-maps"] : [];
  await runAll((files) => runSuites(files.map(asBuilt), { report, onFileEnd }, nodeFlags));
  raw.end(`1..${count}\n`);
  for (const line of figures) console.log(line);
  for (const [part, seconds] of secondsByPart)
    console.log(`time: ${seconds.toFixed(0)} s in the files of part ${part}`);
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
  const others = tiers.filter(({ isChosen }) => !isChosen).flatMap(({ files }) => files);
  const leftOut = `; left out: ${counted(others.length, "file")} of other tiers (docs/CONTRIBUTING.md)`;
  console.log(`skipped: ${counted(skipped, "test")}${others.length === 0 ? "" : leftOut}`);
}

const tiers = named.length > 0 ? [] : tiersFor(flags);
const filesOf = (...names) =>
  tiers.flatMap(({ name, isChosen, files }) => (isChosen && names.includes(name) ? files : []));

const isInParts = (file) => parts?.includes(partOf(file.replace("suites/", ""))) ?? true;

async function runAll(run) {
  const chosen = filesOf("quick", "slow", "long").filter(isInParts);
  const outOfTurn = filesOutOfTurn(process.env.FAULTLINE_TEST_SIZE, Number(sample));
  for (const file of chosen.filter((it) => outOfTurn.includes(it)))
    console.log(`left for another commit: ${file}`);
  const files = [...named, ...chosen.filter((it) => !outOfTurn.includes(it))];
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
  if (process.env.FAULTLINE_TEST_SIZE === "small")
    console.log(
      `repeat these cases with FAULTLINE_TEST_SIZE=small FAULTLINE_TEST_SAMPLE=${sample}`,
    );
  printNotRun(tiers, suites.skipped);
}
console.log(`${passed} passed, ${failed} failed`);
if (failed > 0) process.exitCode = 1;
