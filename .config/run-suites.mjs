/**
 * Runs built suites, each in a process of its own, two at a time, as one TAP stream. Tap's own runner hooks itself into every process that a suite starts: a
 * second of a core for each file, and hosts that start in three times their time.
 */
import { spawn } from "node:child_process";
import { createInterface } from "node:readline";

/** They start hosts and look at times: one at a time, beside one that does not. */
const REAL_TIME = /\/(e2e|node\/io|harness\/(local|workload))\/|\/long\/(?!simulated\/)/;

/** For a suite that says nothing of its own; unit: seconds. */
const TIMEOUT = "300";
/** A suite that does not even keep its own; unit: milliseconds. */
const HUNG_AFTER = 1_500_000;

/** Resolves to the file's stream, and whether it went well. */
async function runFile(file) {
  const start = performance.now();
  const child = spawn(process.execPath, ["--enable-source-maps", file], {
    stdio: ["ignore", "pipe", "inherit"],
    env: { ...process.env, TAP_TIMEOUT: TIMEOUT },
    timeout: HUNG_AFTER,
    killSignal: "SIGKILL",
  });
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
 * @param files as built; one that fails, crashes, hangs or asserts nothing is a failed point
 * @param print gets the stream line by line, a file at a time, as they end
 */
export async function runSuites(files, print) {
  let count = 0;
  const waiting = {
    realTime: files.filter((file) => REAL_TIME.test(file)),
    others: files.filter((file) => !REAL_TIME.test(file)),
  };
  const inTurn = async (next) => {
    for (let file = next(); file !== undefined; file = next()) {
      const { lines, isGood, isEmpty, took } = await runFile(file);
      count += 1;
      print(`# Subtest: ${file}`);
      for (const line of lines) print(`    ${line}`);
      const remark = isEmpty ? "SKIP no tests found" : `time=${took}ms`;
      print(`${isGood ? "" : "not "}ok ${count} - ${file} # ${remark}`);
    }
  };
  print("TAP version 14");
  await Promise.all([
    inTurn(() => waiting.realTime.shift() ?? waiting.others.shift()),
    inTurn(() => waiting.others.shift()),
  ]);
  print(`1..${count}`);
}
