/**
 * Runs built test files in two processes at a time. tap's runner is not used because
 * it loads its hooks into every child process, which triples the start time of a host.
 */
import { spawn } from "node:child_process";
import { constants, setPriority } from "node:os";
import { createInterface } from "node:readline";
import { tierOf } from "./test-tiers.mjs";

/** These files depend on real time, so no two of them run together. */
const REAL_TIME =
  /\/(e2e|node\/io|harness\/(local|workload))\/|\/project\/package\.|\/long\/(?!simulated\/)/;

/**
 * The quick files of each group share a process. A process for each would spend most of its time
 * on loading and compiling. The longest group comes first.
 */
const GROUPS = [
  ["node/core"],
  ["harness", "node"],
  ["chaos", "failover", "compat", "reports", "tools/bench", "tools/campaign"],
];

const pathOf = (file) => file.replace("dist/suites/", "");
const isQuick = (file) => tierOf(pathOf(file)) === "quick";

function groupOf(file) {
  if (REAL_TIME.test(file) || !isQuick(file)) return undefined;
  return GROUPS.find((folders) => folders.some((folder) => pathOf(file).startsWith(`${folder}/`)));
}

/** tap's default timeout, in seconds. */
const TIMEOUT = "600";
/** A file that ignores its timeout is killed after this many milliseconds. */
const HUNG_AFTER = { long: 3_900_000, other: 1_500_000 };

/** Runs one file, or the selected files of a group. */
async function runFile({ file, args }, flags, isYielding) {
  const start = performance.now();
  const child = spawn(process.execPath, [...flags, ...args], {
    stdio: ["ignore", "pipe", "inherit"],
    env: { ...process.env, TAP_TIMEOUT: TIMEOUT },
    timeout: file.includes("/long/") ? HUNG_AFTER.long : HUNG_AFTER.other,
    killSignal: "SIGKILL",
  });
  // Otherwise a file that only computes would starve the hosts of a real-time test beside it.
  if (isYielding && !REAL_TIME.test(file)) setPriority(child.pid, constants.priority.PRIORITY_LOW);
  const ended = new Promise((resolve) => {
    child.on("error", () => resolve(false));
    child.on("close", (status) => resolve(status === 0));
  });
  const lines = [];
  for await (const line of createInterface({ input: child.stdout })) lines.push(line);
  const isGood = await ended;
  const isEmpty = isGood && !lines.some((line) => /^(not )?ok /.test(line));
  return { file, lines, isGood, isEmpty, took: Math.round(performance.now() - start) };
}

/**
 * @param report gets the result of each file as a TAP subtest, and the line that closes it
 * @param flags for Node
 */
export async function runSuites(files, report, flags) {
  const groups = GROUPS.flatMap((group) => {
    const own = files.filter((file) => groupOf(file) === group);
    const file = own.length === 1 ? own[0] : `dist/suites/: ${group.join(", ")}`;
    return own.length === 0 ? [] : [{ file, args: [".config/run-together.mjs", ...own] }];
  });
  const alone = files.flatMap((file) => (groupOf(file) ? [] : [{ file, args: [file] }]));
  const waiting = {
    realTime: alone.filter(({ file }) => REAL_TIME.test(file)),
    others: [...groups, ...alone.filter(({ file }) => !REAL_TIME.test(file))],
  };
  // The quick real-time tests tolerate load. At a low priority, the other quick files would hardly
  // run on a busy machine.
  const isYielding = waiting.realTime.some(({ file }) => !isQuick(file));
  const inTurn = async (next) => {
    for (let job = next(); job !== undefined; job = next()) {
      const { file, lines, isGood, isEmpty, took } = await runFile(job, flags, isYielding);
      const remark = isEmpty ? "SKIP no tests found" : `time=${took}ms`;
      const point = `${isGood ? "" : "not "}ok - ${file} # ${remark}`;
      const body = lines.map((line) => `    ${line}\n`).join("");
      report({ text: `# Subtest: ${file}\n${body}${point}\n`, point, isGood });
    }
  };
  await Promise.all([
    inTurn(() => waiting.realTime.shift() ?? waiting.others.shift()),
    inTurn(() => waiting.others.shift()),
  ]);
}
