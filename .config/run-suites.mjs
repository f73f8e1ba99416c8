/**
 * Runs built test files as test-schedule.mjs decides. tap's runner is not used because it loads its
 * hooks into every child process, which triples the start time of a host.
 */
import { spawn } from "node:child_process";
import { readFileSync } from "node:fs";
import { constants, getPriority, setPriority } from "node:os";
import { createInterface } from "node:readline";
import { lanesOf, runScheduled } from "./test-schedule.mjs";
import { canShareProcess, isShort, tierOf } from "./test-tiers.mjs";

/** Seconds by path below suites/. test-times.mjs refreshes them. */
const TIMES = JSON.parse(readFileSync(new URL("test-times.json", import.meta.url), "utf8"));
/** A file without a time may be long, so it starts before most others. */
const UNMEASURED_SECONDS = 60;
/** Short files have no stored times. */
const SHORT_SECONDS = 1;

/**
 * The files of each group share a process. A process for each would spend most of its time
 * on loading and compiling. A file belongs to the first group that has its folder. Real-time files
 * have groups of their own, which hold their lanes.
 */
const GROUPS = [
  ["node/io"],
  ["harness/local", "harness/workload"],
  ["node/core"],
  ["chaos/uses/distance/slow", "reports/slow/limits"],
  ["harness", "node"],
  ["chaos", "failover", "compat", "reports", "project", "tools"],
];

const pathOf = (file) => file.replace("dist/suites/", "").replace(/\.js$/, ".ts");
const secondsOf = (path) => (isShort(path) ? SHORT_SECONDS : (TIMES[path] ?? UNMEASURED_SECONDS));
const isQuick = (file) => tierOf(pathOf(file)) === "quick";

function groupOf(file) {
  if (!canShareProcess(pathOf(file))) return undefined;
  return GROUPS.find((folders) => folders.some((folder) => pathOf(file).startsWith(`${folder}/`)));
}

/** run-together.mjs prints this after each file. */
const FILE_END = /^# (\S+) took (\d+) ms, with \d+ ms of CPU time$/;

/** Returns a reader for the lines of a group, which reports each of its files as it ends. */
function followGroup(onFileEnd) {
  let isGood = true;
  return (line) => {
    if (line.startsWith("not ok")) isGood = false;
    const [, file, took] = FILE_END.exec(line) ?? [];
    if (file === undefined) return;
    onFileEnd({ path: pathOf(file), isGood, took: Number(took) });
    isGood = true;
  };
}

/** tap's default timeout for a file, in seconds. */
const TIMEOUT = { long: 10_800, other: 1_200 };
/** A file that ignores its timeout is killed this many seconds later. */
const GRACE = 300;

/** Only root may raise a priority, so a child that is already lower stays there. */
function lowerPriority(child, priority) {
  setPriority(child.pid, Math.max(priority, getPriority()));
}

/** Runs one file, or the selected files of a group. */
async function runFile({ file, args, seconds: usualSeconds }, flags, isYielding, onFileEnd) {
  const start = performance.now();
  const seconds = file.includes("/long/") ? TIMEOUT.long : TIMEOUT.other;
  const child = spawn(process.execPath, [...flags, ...args], {
    stdio: ["ignore", "pipe", "inherit"],
    env: { ...process.env, TAP_TIMEOUT: String(seconds) },
    timeout: 1_000 * (usualSeconds + seconds + GRACE),
    killSignal: "SIGKILL",
  });
  // Otherwise a file that only computes would starve the hosts of a real-time test beside it.
  // At the lowest priority, two busy real-time files could make it miss its own timeouts.
  if (isYielding) lowerPriority(child, constants.priority.PRIORITY_BELOW_NORMAL);
  const ended = new Promise((resolve) => {
    child.on("error", () => resolve(false));
    child.on("close", (status) => resolve(status === 0));
  });
  const lines = [];
  const follow = followGroup(onFileEnd);
  for await (const line of createInterface({ input: child.stdout })) {
    lines.push(line);
    follow(line);
  }
  const isGood = await ended;
  const isEmpty = isGood && !lines.some((line) => /^(not )?ok /.test(line));
  return { file, lines, isGood, isEmpty, took: Math.round(performance.now() - start) };
}

/**
 * @param report gets the output of each process as a TAP subtest
 * @param onFileEnd gets the path of each file below suites/, its result and its time
 * @param flags for Node
 */
export async function runSuites(files, { report, onFileEnd }, flags) {
  const groups = GROUPS.flatMap((group) => {
    const own = files.filter((file) => groupOf(file) === group);
    const file = own.length === 1 ? own[0] : `dist/suites/{${group.join(",")}}`;
    return own.length === 0 ? [] : [{ file, own, args: [".config/run-together.mjs", ...own] }];
  });
  const alone = files.flatMap((file) =>
    groupOf(file) ? [] : [{ file, own: [file], args: [file] }],
  );
  const jobs = [...groups, ...alone].map((job) => ({
    ...job,
    lanes: [...new Set(job.own.map(pathOf).flatMap(lanesOf))],
    seconds: job.own.map(pathOf).reduce((sum, path) => sum + secondsOf(path), 0),
    isQuick: job.own.every(isQuick),
  }));
  await runScheduled(jobs, async (job, isYielding) => {
    const { file, lines, isGood, isEmpty, took } = await runFile(job, flags, isYielding, onFileEnd);
    const remark = isEmpty ? "SKIP no tests found" : `time=${took}ms`;
    const point = `${isGood ? "" : "not "}ok - ${file} # ${remark}`;
    const body = lines.map((line) => `    ${line}\n`).join("");
    report({ text: `# Subtest: ${file}\n${body}${point}\n`, isGood });
    if (!groupOf(job.own[0])) onFileEnd({ path: pathOf(file), isGood, took });
  });
}
