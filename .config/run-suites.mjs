/**
 * Runs built test files in two processes at a time. tap's runner is not used because
 * it loads its hooks into every child process, which triples the start time of a host.
 */
import { spawn } from "node:child_process";
import { constants, setPriority } from "node:os";
import { createInterface } from "node:readline";

/** These files depend on real time, so no two of them run together. */
const REAL_TIME = /\/(e2e|node\/io|harness\/(local|workload))\/|\/long\/(?!simulated\/)/;

/** The files below each of these folders share a process, so they must not use global state. */
const SHARED = /^dist\/suites\/(node\/(core|machine|wire)|harness\/(check|sim))\//;

/** tap's default timeout, in seconds. */
const TIMEOUT = "600";
/** A file that ignores its timeout is killed after this many milliseconds. */
const HUNG_AFTER = 1_500_000;

/** Runs one file, or the selected files of a shared folder. */
async function runFile(file, files, flags) {
  const args = files.includes(file)
    ? [file]
    : [".config/run-together.mjs", ...files.filter((it) => it.startsWith(file))];
  const start = performance.now();
  const child = spawn(process.execPath, [...flags, ...args], {
    stdio: ["ignore", "pipe", "inherit"],
    env: { ...process.env, TAP_TIMEOUT: TIMEOUT },
    timeout: HUNG_AFTER,
    killSignal: "SIGKILL",
  });
  // Otherwise a file that only computes would starve the hosts of a real-time test beside it.
  if (!REAL_TIME.test(file)) setPriority(child.pid, constants.priority.PRIORITY_LOW);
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
 * @returns the number of subtests
 */
export async function runSuites(files, report, flags) {
  let count = 0;
  // The shared folders take longest, so they start first.
  const folders = new Set(files.flatMap((file) => SHARED.exec(file)?.[0] ?? []));
  const waiting = {
    realTime: files.filter((file) => REAL_TIME.test(file)),
    others: [...folders, ...files.filter((file) => !REAL_TIME.test(file) && !SHARED.test(file))],
  };
  const inTurn = async (next) => {
    for (let file = next(); file !== undefined; file = next()) {
      const { lines, isGood, isEmpty, took } = await runFile(file, files, flags);
      count += 1;
      const remark = isEmpty ? "SKIP no tests found" : `time=${took}ms`;
      const point = `${isGood ? "" : "not "}ok ${count} - ${file} # ${remark}`;
      const body = lines.map((line) => `    ${line}\n`).join("");
      report({ text: `# Subtest: ${file}\n${body}${point}\n`, point, isGood });
    }
  };
  await Promise.all([
    inTurn(() => waiting.realTime.shift() ?? waiting.others.shift()),
    inTurn(() => waiting.others.shift()),
  ]);
  return count;
}
