/**
 * Spawns a run's OS processes, each in its own process group. `spawnChild` returns a `Child`, which
 * can be signalled and reports whether its exit was expected.
 */

import { createWriteStream, existsSync, openSync } from "node:fs";
import type { Readable, Writable } from "node:stream";
import { execa } from "execa";
import type { ProcessExit } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import { readOrEmpty } from "../../support/read-or-empty.ts";
import { hideSecrets } from "../../support/secrets.ts";
import { within } from "./deadline.ts";

export interface ChildOptions {
  /** The process name in records. */
  readonly name: string;
  readonly command: readonly string[];
  /** The child's complete environment. NODE_OPTIONS is removed from it. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The child appends its stderr directly to this file, so the log survives the harness. */
  readonly stderrFile: string;
  /** `pipe`: read by the harness; `stderr`: to the same file. */
  readonly stdout: "pipe" | "stderr";
}

/** A process of the run. EOF on its stdin tells it that the harness is gone. */
export interface Child {
  readonly name: string;
  readonly pid: number;
  readonly stdin: Writable;
  /** Null with `stdout: "stderr"`. */
  readonly stdout: Readable | null;
  readonly stderrFile: string;
  readonly ended: Promise<ProcessExit>;
  /** Null while it runs. */
  exit(): ProcessExit | null;
  /** Marks the exit as expected, that is, caused by the harness. */
  expectEnd(): void;
  /** Sends SIGKILL to the process group immediately, and marks the exit as expected. Idempotent. */
  kill(): void;
  /** Does nothing after the process has exited. */
  signal(name: "SIGSTOP" | "SIGCONT"): void;
}

/** Drops NODE_OPTIONS and execs the child, which keeps the pid. */
const ENV_TOOL = "/usr/bin/env";

/**
 * Starts a process as the leader of its own process group, so that Ctrl-C in a terminal reaches
 * only the harness. `env -u` drops NODE_OPTIONS: test runners add it to any environment a child is
 * given, and their hooks triple the start time of a Node process.
 * @throws HarnessError PROCESS_EXITED if it could not be started
 */
export async function spawnChild(options: ChildOptions): Promise<Child> {
  const { name, stderrFile } = options;
  const [file = "", ...args] = existsSync(ENV_TOOL)
    ? [ENV_TOOL, "-u", "NODE_OPTIONS", ...options.command]
    : options.command;
  // Pass the descriptor directly. execa's `{ file }` would pipe every byte through the harness.
  const log = createWriteStream(stderrFile, { fd: openSync(stderrFile, "a", 0o600) });
  const subprocess = execa(file, args, {
    env: { ...options.env },
    extendEnv: false,
    stdin: "pipe",
    stdout: options.stdout === "pipe" ? "pipe" : log,
    stderr: log,
    buffer: false,
    reject: false,
    detached: true,
    cleanup: false,
  });
  log.destroy();
  const { pid, stdin } = subprocess;
  if (pid === undefined) {
    const { message } = await subprocess;
    throw new HarnessError("PROCESS_EXITED", `${name} did not start: ${message}`, {
      hint: `Check that ${options.command[0]} exists and may be run.`,
    });
  }
  let isExpected = false;
  let exit: ProcessExit | null = null;
  const ended = new Promise<ProcessExit>((resolve) => {
    subprocess.once("exit", (status, signal) => {
      exit = { process: name, status, signal, expected: isExpected };
      resolve(exit);
    });
  });
  // A write to a process that has just exited fails. `ended` reports the exit.
  stdin.on("error", () => undefined);
  const expectEnd = (): void => {
    isExpected = true;
  };
  return {
    name,
    pid,
    stdin,
    stdout: subprocess.stdout,
    stderrFile,
    ended,
    exit: () => exit,
    expectEnd,
    kill() {
      expectEnd();
      if (exit === null) signalPid(pid, "SIGKILL");
    },
    signal(name) {
      if (exit === null) signalPid(pid, name);
    },
  };
}

/**
 * Signals the child's whole group: under a wrapper like `npx tsx host.ts`, the host is a
 * descendant. Ignores a process that is already gone.
 */
function signalPid(pid: number, name: NodeJS.Signals): void {
  try {
    process.kill(-pid, name);
  } catch (error: unknown) {
    const { code } = error as NodeJS.ErrnoException;
    // macOS reports EPERM for a group whose members have exited but are not yet reaped.
    const isGone = code === "ESRCH" || (code === "EPERM" && process.platform === "darwin");
    if (!isGone) throw error;
  }
}

/** False when the process still runs after `withinMs`. */
export function waitForEnd(child: Child, withinMs: number): Promise<boolean> {
  const ended = child.ended.then(() => true);
  // The only possible error is the timeout.
  return within(ended, withinMs, Error).catch(() => false);
}

/** Closes its stdin, and kills it if that is not enough. False only if it also outlasts SIGKILL. */
export async function endChild(child: Child, eachStepMs: number): Promise<boolean> {
  child.stdin.end();
  if (await waitForEnd(child, eachStepMs)) return true;
  child.kill();
  return waitForEnd(child, eachStepMs);
}

/** Last lines of a text file, joined by ` | `; empty when there is none. For error messages. */
export function lastLines(file: string, count = 4): string {
  const tail = hideSecrets(readOrEmpty(file)).slice(-2_000).trim();
  // Erlang ends its lines with CR LF, and puts empty ones between them.
  const lines = tail.split(/[\r\n]+/);
  return lines.slice(-count).join(" | ");
}
