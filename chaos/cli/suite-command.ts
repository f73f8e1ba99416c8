/** `faultline suite`: runs the user's tap files and reports their assertions and run folders. */
import { existsSync, readdirSync } from "node:fs";
import { createRequire } from "node:module";
import { join, resolve } from "node:path";
import { execa } from "execa";
import { shortPath } from "../../harness/command-line.ts";
import { commitOf } from "../../harness/record/origin.ts";
import { isTrouble, summarizeResults } from "../../reports/ci/cases.ts";
import { prepareReports, type ReportOptions } from "../batch/reporters.ts";
import { storedEntry } from "../batch/stored-entry.ts";
import { casesFromTap } from "../batch/tap-results.ts";
import { OUT_VARIABLE } from "../suite/options.ts";
import { UsageError } from "./failure.ts";
import { publish } from "./publish.ts";
import { type Shell, STATUS } from "./shell.ts";

/**
 * @returns tap's exit status: 0 when everything passed
 * @throws UsageError where tap is not installed
 */
export async function suiteCommand(
  files: readonly string[],
  options: ReportOptions,
  shell: Shell,
): Promise<number> {
  const tap = tapIn(shell.cwd);
  const isReported = options.reporter !== undefined;
  const reports = isReported ? prepareReports(options, shell) : [];
  const out = resolve(shell.cwd, options.out);
  const runs = join(out, "runs");
  const before = new Set(runsIn(runs));
  const { NODE_OPTIONS: _hooks, ...env } = shell.env;
  // Reports read raw TAP from stdout: with --output-file, tap 21 prints every line twice.
  const args = [tap, "--disable-coverage", ...(isReported ? ["--reporter=tap"] : []), ...files];
  const result = await execa(process.execPath, args, {
    cwd: shell.cwd,
    env: { ...env, [OUT_VARIABLE]: out },
    extendEnv: false,
    stdio: ["inherit", isReported ? ["inherit", "pipe"] : "inherit", "inherit"],
    reject: false,
    cancelSignal: shell.signal,
    forceKillAfterDelay: 5_000,
  });
  const status = shell.signal.aborted ? STATUS.interrupted : (result.exitCode ?? STATUS.crashed);
  const tests = casesFromTap(`${result.stdout ?? ""}\n`);
  const fresh = runsIn(runs)
    .filter((name) => !before.has(name))
    .map((name) => join(runs, name));
  const summary = summarizeResults({
    command: "suite",
    commit: commitOf(shell.packageRoot),
    runs: fresh.flatMap((folder) => storedEntry(folder) ?? []),
    tests,
    problems: status === 0 || tests.some(isTrouble) ? [] : [`tap exited with status ${status}`],
  });
  const lines = fresh.map((folder) => {
    const verdict = summary.runs.find(({ record }) => record === folder)?.verdict.verdict;
    return `  ${(verdict ?? "unjudged").toUpperCase().padEnd(9)}${shortPath(folder, shell.cwd)}\n`;
  });
  const text = lines.length === 0 ? "" : `\nRecords:\n${lines.join("")}`;
  await publish(summary, { files: reports, json: false, text }, shell);
  return status;
}

function tapIn(cwd: string): string {
  try {
    const find = createRequire(join(cwd, "package.json"));
    return find.resolve("tap/package.json").replace(/package\.json$/, "dist/esm/run.mjs");
  } catch {
    // tap is an optional peer dependency.
    throw new UsageError("tap is not installed here", "Run: npm install --save-dev tap");
  }
}

function runsIn(folder: string): readonly string[] {
  if (!existsSync(folder)) return [];
  return readdirSync(folder)
    .filter((name) => name !== "latest" && !name.startsWith("."))
    .sort();
}
