/** Runs the CLI in the background, for tests and benchmarks that react to its output. */
import { join } from "node:path";
import { execa } from "execa";
import { pause } from "../../harness/bed/process/deadline.ts";
import { packageRoot } from "../../harness/support/package-paths.ts";

export interface Running {
  readonly ended: Promise<{ exitCode?: number; stdout: string; stderr: string }>;
  /** Waits until stdout or stderr matches. */
  prints(pattern: RegExp, timeoutMs?: number): Promise<string>;
  signal(name: NodeJS.Signals): void;
  /** Interrupts the process, even a paused one, and waits for its end. */
  stop(): Running["ended"];
}

/** Polls until `read` returns something truthy, and returns that. */
export async function waitFor<Value>(
  read: () => Value | Promise<Value>,
  describe: () => string = () => String(read),
  timeoutMs = 90_000,
): Promise<NonNullable<Value>> {
  for (const end = performance.now() + timeoutMs; performance.now() < end; await pause(10)) {
    const value = await read();
    if (value) return value;
  }
  throw new Error(`timed out waiting for ${describe()}`);
}

export function background(file: string, args: readonly string[], cwd: string): Running {
  const env = { NODE_OPTIONS: undefined, FAULTLINE_QUEUE: undefined, TMPDIR: cwd };
  const child = execa(file, args, { cwd, env, reject: false, stdin: "ignore" });
  const chunks: string[] = [];
  for (const stream of [child.stdout, child.stderr])
    stream.on("data", (it) => chunks.push(String(it)));
  return {
    ended: child,
    prints: (pattern, timeoutMs) =>
      waitFor(
        () => pattern.exec(chunks.join(""))?.[0],
        () => `${pattern} in:\n${chunks.join("")}`,
        timeoutMs,
      ),
    signal: (name) => void child.kill(name),
    stop() {
      child.kill("SIGCONT");
      child.kill("SIGINT");
      return child;
    },
  };
}

/** @param line arguments, separated by spaces */
export function faultline(line: string, cwd: string, root = packageRoot()): Running {
  return background(
    process.execPath,
    [join(root, "dist/chaos/cli/main.js"), ...line.split(" ")],
    cwd,
  );
}
