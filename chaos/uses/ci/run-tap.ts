/**
 * Runs a user's node-tap test files for `faultline suite`, and collects their assertions and run
 * folders.
 */

import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { join, relative, resolve, sep } from "node:path";
import { isatty } from "node:tty";
import { execa } from "execa";
import { shortPath, TOOL_FOLDER } from "../../../harness/support/command-line.ts";
import { managerAt } from "../../../harness/support/package-manager.ts";
import { UsageError } from "../../../harness/support/usage-error.ts";
import type { TestCase } from "../../../reports/ci/summary.ts";
import { plainText } from "../../../reports/support/escape.ts";
import { runnerCommandFilter } from "../../../reports/support/runner-commands.ts";
import { OUT_VARIABLE } from "../../run/suite/options.ts";
import {
  readTestLog,
  type StartedCluster,
  TEST_LOG_VARIABLE,
  type TestLogLine,
} from "../../run/suite/test-log.ts";
import { waitsIn } from "./hangs.ts";
import { kindOf } from "./select.ts";
import { casesFromTap, type TapCase, WHOLE_FILE } from "./tap-cases.ts";
import type { Place } from "./types.ts";

export { casesFromTap };

const INTERNAL_FIELD =
  /^ +(typeName|methodName|functionName|isToplevel|isConstructor|tapCaught|generatedMessage): \S+( \[as \S+\])?$/;

export interface TapRun {
  /** Undefined if a signal ended tap. */
  readonly exitCode: number | undefined;
  readonly tests: readonly TapCase[];
  /** The run folders that the files created. */
  readonly fresh: readonly string[];
  readonly started: readonly StartedCluster[];
}

interface TapOptions {
  readonly out: string;
  readonly isRaw: boolean;
  readonly isQuiet?: boolean;
  readonly waits?: Waits | undefined;
}

/** `show` gets a line at this interval, on what the running test is waiting for. */
export interface Waits {
  readonly everyMs: number;
  readonly show: (line: string) => void;
}

export async function runTap(
  tap: string,
  files: readonly string[],
  options: TapOptions,
  place: Place,
): Promise<TapRun> {
  const { isRaw, isQuiet = false, waits } = options;
  const out = resolve(place.cwd, options.out);
  const runs = join(out, "runs");
  const before = new Set(runsIn(runs));
  // Raw TAP is read from stdout: with --output-file, tap 21 prints every line of it twice.
  const scratch = mkdtempSync(join(tmpdir(), "faultline-tap-"));
  const raw = join(scratch, "raw.tap");
  const logFile = join(scratch, "tests.ndjson");
  // tap-watch.ts tells the runner by its lack of this variable.
  const { TAP_CHILD_ID: _ofCaller, ...env } = place.env;
  const imports = [new URL("./tap-watch.js", import.meta.url).href, ...loaderFor(files, place.cwd)];
  const variables = {
    [OUT_VARIABLE]: out,
    [TEST_LOG_VARIABLE]: logFile,
    NODE_OPTIONS: imports.map((url) => `--import=${url}`).join(" "),
  };
  const shown = isRaw
    ? ([withoutInternals, withoutCommands, "inherit", "pipe"] as const)
    : shownOn(1);
  const output = isRaw ? "--reporter=tap" : `--output-file=${raw}`;
  const args = [tap, "--disable-coverage", output, ...files];
  const timer =
    waits &&
    setInterval(() => waits.show(describeWait(readTestLog(logFile), place.cwd)), waits.everyMs);
  const result = await execa(process.execPath, args, {
    cwd: place.cwd,
    // Clusters that run at once would distort each other's times.
    env: { TAP_JOBS: "1", ...env, ...variables },
    extendEnv: false,
    stdio: ["inherit", isQuiet ? "pipe" : shown, shownOn(2)],
    reject: false,
    cancelSignal: place.signal,
    forceKillAfterDelay: 5_000,
  }).finally(() => clearInterval(timer));
  const text = existsSync(raw) ? readFileSync(raw, "utf8") : (result.stdout ?? "");
  const log = readTestLog(logFile);
  rmSync(scratch, { recursive: true, force: true });
  const tests = withHangs(casesFromTap(`${text}\n`), log, place.cwd);
  const fresh = runsIn(runs)
    .filter((name) => !before.has(name))
    .map((name) => join(runs, name));
  const started = log.filter((line) => line.kind === "cluster");
  return { exitCode: result.exitCode, tests, fresh, started };
}

/**
 * tap's own loader crashes beside TypeScript 7. In a CommonJS project it also compiles a `.ts` file
 * to CommonJS, which cannot use `await` at the top level.
 */
function loaderFor(files: readonly string[], cwd: string): readonly string[] {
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
    return [];
  const hooks = JSON.stringify(new URL("./tap-loader.js", import.meta.url).href);
  const code = `import { register } from "node:module"; register(${hooks});`;
  return [`data:text/javascript,${encodeURIComponent(code)}`];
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
    if (existsSync(join(cwd, TOOL_FOLDER))) {
      const hint = `Keep your suites in ${TOOL_FOLDER}, and install tap and run them there.`;
      throw new UsageError("tap is not installed here", hint);
    }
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

/** tap names a file from the project's root, which may be above the working directory. */
export function groupOf(file: string, tests: readonly TestCase[], cwd: string): string {
  const groups = [...new Set(tests.map(({ group }) => group))];
  const [longest] = groups
    .filter((group) => file === resolve(cwd, group) || file.endsWith(sep + join(group)))
    .sort((left, right) => right.length - left.length);
  return longest ?? relative(cwd, file);
}

/** Replaces tap's reports of a file's timeouts by one case for each test that was still running. */
function withHangs(
  cases: readonly TapCase[],
  log: readonly TestLogLine[],
  cwd: string,
): readonly TapCase[] {
  const expired = new Set([
    ...cases.flatMap(({ group, isTimeout }) => (isTimeout ? group : [])),
    ...log.flatMap(({ kind, file }) => (kind === "expired" ? file : [])),
  ]);
  const files = [...new Set(log.flatMap(({ kind, file }) => (kind === "started" ? file : [])))];
  const hangs = [...expired].flatMap((group) => {
    const file = files.find((each) => groupOf(each, cases, cwd) === group) ?? "";
    const waits = waitsIn(log, file, cwd);
    return (waits.length > 0 ? waits : [{ titles: [], calls: [] }]).map(({ titles, calls }) => {
      const cause =
        titles.length > 0 ? "the test timed out" : "the file timed out outside its tests";
      const why = [cause, ...calls.map((call) => `never returned: ${call}`)];
      return { group, name: titles.join(" > ") || WHOLE_FILE, status: "fail", why } as const;
    });
  });
  const isReplaced = ({ group, name, isTimeout }: TapCase): boolean =>
    expired.has(group) && (isTimeout === true || name === WHOLE_FILE);
  return [...cases.filter((test) => !isReplaced(test)), ...hangs];
}

function describeWait(log: readonly TestLogLine[], cwd: string): string {
  const file = log.findLast(({ kind }) => kind === "started")?.file;
  if (file === undefined) return "still running tap";
  const { titles = [], calls = [] } = waitsIn(log, file, cwd).at(-1) ?? {};
  const test = [shortPath(file, cwd), ...titles].join(" > ");
  return plainText([`still running ${test}`, ...calls.slice(0, 1)].join("; "));
}

/** Passes on tap's output without the fields that only describe a stack frame or a caught error. */
function* withoutInternals(line: unknown): Generator<string> {
  if (!INTERNAL_FIELD.test(String(line))) yield String(line);
}

/** A failed assertion may quote a reply or a log. */
function* withoutCommands(line: unknown): Generator<string> {
  yield runnerCommandFilter()(String(line));
}

/** tap draws its progress only if it has the terminal itself. */
function shownOn(descriptor: number): "inherit" | readonly [typeof withoutCommands, "inherit"] {
  return isatty(descriptor) ? "inherit" : [withoutCommands, "inherit"];
}
