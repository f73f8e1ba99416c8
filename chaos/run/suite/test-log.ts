/**
 * Tells `faultline suite` which tap test started each cluster, so that it can add that test's
 * assertions to the cluster's record. The test's process appends a line for each to a file.
 */
import { appendFileSync, existsSync, readFileSync } from "node:fs";

/** `faultline suite` names the file in this variable. */
export const TEST_LOG_VARIABLE = "FAULTLINE_TEST_LOG";

export interface StartedCluster {
  readonly folder: string;
  /** The absolute path of the test file. */
  readonly file: string;
  /** The names of the enclosing tests, outermost first. Empty: the whole file. */
  readonly names: readonly string[];
}

interface TapTest {
  readonly name: string;
  readonly activeSubtests?: ReadonlySet<TapTest>;
}

/** All copies of tap in a process share their root test under this key. tap itself is optional. */
const TAP_ROOT = Symbol.for("TAP private constructor");

/** Of tests that run at once, this gives their common parent. */
export function runningTest(): Omit<StartedCluster, "folder"> {
  const root = Reflect.get(globalThis, TAP_ROOT) as TapTest | undefined;
  return { file: process.argv[1] ?? "", names: namesBelow(root) };
}

function namesBelow(test: TapTest | undefined): readonly string[] {
  const [only, ...others] = test?.activeSubtests ?? [];
  return only === undefined || others.length > 0 ? [] : [only.name, ...namesBelow(only)];
}

export function logCluster(started: StartedCluster, env: NodeJS.ProcessEnv): void {
  const path = env[TEST_LOG_VARIABLE];
  if (path !== undefined) appendFileSync(path, `${JSON.stringify(started)}\n`);
}

export function readTestLog(path: string): readonly StartedCluster[] {
  if (!existsSync(path)) return [];
  const lines = readFileSync(path, "utf8").split("\n").slice(0, -1);
  return lines.map((line) => JSON.parse(line) as StartedCluster);
}
