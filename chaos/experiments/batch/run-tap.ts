/**
 * Runs a user's node-tap test files for `faultline suite`, and collects their assertions and run
 * folders.
 */

import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { execa } from "execa";
import { Parser, type Result } from "tap-parser";
import { stringify } from "yaml";
import { managerAt } from "../../../harness/support/package-manager.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { TestCase } from "../../../reports/ci/summary.ts";
import { OUT_VARIABLE } from "../../run/suite/options.ts";
import { readTestLog, type StartedCluster, TEST_LOG_VARIABLE } from "../../run/suite/test-log.ts";
import { kindOf } from "./select.ts";
import type { Place } from "./types.ts";

export interface TapRun {
  /** Undefined if a signal ended tap. */
  readonly exitCode: number | undefined;
  readonly tests: readonly TestCase[];
  /** The run folders that the files created. */
  readonly fresh: readonly string[];
  readonly started: readonly StartedCluster[];
}

export async function runTap(
  tap: string,
  files: readonly string[],
  options: { readonly out: string; readonly isRaw: boolean; readonly isQuiet?: boolean },
  place: Place,
): Promise<TapRun> {
  const { isRaw, isQuiet = false } = options;
  const out = resolve(place.cwd, options.out);
  const runs = join(out, "runs");
  const before = new Set(runsIn(runs));
  const { NODE_OPTIONS: _hooks, ...env } = place.env;
  // Raw TAP is read from stdout: with --output-file, tap 21 prints every line of it twice.
  const scratch = mkdtempSync(join(tmpdir(), "faultline-tap-"));
  const raw = join(scratch, "raw.tap");
  const log = join(scratch, "clusters.ndjson");
  const variables = { [OUT_VARIABLE]: out, [TEST_LOG_VARIABLE]: log };
  const shown = isRaw ? (["inherit", "pipe"] as const) : "inherit";
  const output = isRaw ? "--reporter=tap" : `--output-file=${raw}`;
  const args = [tap, "--disable-coverage", output, ...files];
  const result = await execa(process.execPath, args, {
    cwd: place.cwd,
    // Clusters that run at once would distort each other's times.
    env: { TAP_JOBS: "1", ...env, ...loaderFor(files, place.cwd), ...variables },
    extendEnv: false,
    stdio: ["inherit", isQuiet ? "pipe" : shown, "inherit"],
    reject: false,
    cancelSignal: place.signal,
    forceKillAfterDelay: 5_000,
  });
  const text = existsSync(raw) ? readFileSync(raw, "utf8") : (result.stdout ?? "");
  const started = readTestLog(log);
  rmSync(scratch, { recursive: true, force: true });
  const tests = casesFromTap(`${text}\n`);
  const fresh = runsIn(runs)
    .filter((name) => !before.has(name))
    .map((name) => join(runs, name));
  return { exitCode: result.exitCode, tests, fresh, started };
}

/**
 * tap's own loader crashes beside TypeScript 7. In a CommonJS project it also compiles a `.ts` file
 * to CommonJS, which cannot use `await` at the top level.
 */
function loaderFor(files: readonly string[], cwd: string): { readonly NODE_OPTIONS?: string } {
  const field = (name: string, key: string): string => {
    try {
      const read = createRequire(join(cwd, "package.json"));
      return String((read(name) as Record<string, unknown>)[key]);
    } catch {
      return "";
    }
  };
  const isCommonJs = field("./package.json", "type") !== "module";
  const isNative = Number.parseInt(field("typescript/package.json", "version"), 10) >= 7;
  if (!isNative && !(isCommonJs && files.some((file) => hasTypeScript(resolve(cwd, file)))))
    return {};
  const hooks = JSON.stringify(new URL("./tap-loader.js", import.meta.url).href);
  const code = `import { register } from "node:module"; register(${hooks});`;
  return { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(code)}` };
}

function hasTypeScript(path: string): boolean {
  const isFolder = kindOf(path) === "folder";
  const files = isFolder ? readdirSync(path, { recursive: true, encoding: "utf8" }) : [path];
  return files.some((file) => file.endsWith(".ts"));
}

/** @throws UsageError if tap is not installed */
export function tapIn(cwd: string): string {
  if (process.versions["pnp"] !== undefined) {
    const hint = "Run: yarn config set nodeLinker node-modules && yarn install";
    throw new UsageError("suite cannot start tap under Yarn's Plug'n'Play", hint);
  }
  try {
    const find = createRequire(join(cwd, "package.json"));
    return find.resolve("tap/package.json").replace(/package\.json$/, "dist/esm/run.mjs");
  } catch {
    // tap is an optional peer dependency.
    const manager = managerAt(cwd);
    const add = manager === "npm" ? "npm install --save-dev" : `${manager} add -D`;
    throw new UsageError("tap is not installed here", `Run: ${add} tap`);
  }
}

function runsIn(folder: string): readonly string[] {
  if (!existsSync(folder)) return [];
  return readdirSync(folder)
    .filter((name) => name !== "latest" && !name.startsWith("."))
    .sort();
}

/** One case for each assertion, grouped by the outermost subtest, which is the tap file. */
export function casesFromTap(text: string): readonly TestCase[] {
  const cases: TestCase[] = [];
  const parser = new Parser();
  collect(parser, [], cases);
  parser.end(text);
  return cases;
}

function collect(parser: Parser, path: readonly string[], cases: TestCase[]): void {
  let subtest: TestCase[] = [];
  const flush = (): void => {
    for (const test of subtest) cases.push(test);
    subtest = [];
  };
  parser.on("child", (child: Parser) => collect(child, [...path, child.name], subtest));
  parser.on("assert", (result: Result) => {
    // The line that closes a subtest matters only if it adds something, such as a crash.
    const isExplained = subtest.some(({ status }) => result.ok || status === "fail");
    flush();
    if (!isExplained) cases.push(toCase([...path, result.name], result));
  });
  parser.on("complete", flush);
}

function toCase([group = "", ...names]: readonly string[], result: Result): TestCase {
  const label = { group, name: names.join(" > ") || "whole file" };
  const directive = result.skip || result.todo;
  if (directive) return { ...label, status: "skipped", why: directive === true ? [] : [directive] };
  if (result.ok) return { ...label, status: "pass", why: [] };
  // The other diagnostics of a crashed file can include its environment, and so CI secrets.
  const { diff, at, exitCode, signal } = (result.diag ?? {}) as Record<string, unknown>;
  const details = stringify({ diff, at, exitCode, signal }).trimEnd().split("\n");
  const why = [result.name, ...details.filter((line) => line !== "{}")];
  return { ...label, status: "fail", why };
}
