/** Runs the commands of Docker and Compose, and quotes their output without secrets. */
import type { ChildProcess } from "node:child_process";
import { stripVTControlCharacters } from "node:util";
import { execa } from "execa";
import { escapeLines } from "../support/input/escape.ts";
import type { CommandLine, Env } from "./file/deployment.ts";

export type Redact = (text: string) => string;

/** Its texts may hold secrets. Quote them only through `excerptOf`. */
export interface Outcome {
  readonly isOk: boolean;
  /** Null if a signal ended the command, or it did not start. */
  readonly status: number | null;
  readonly isTimedOut: boolean;
  /** The program is not installed. */
  readonly isMissing: boolean;
  readonly stdout: string;
  readonly stderr: string;
  /** Both streams, in the order of arrival. */
  readonly all: string;
}

export interface Limits {
  readonly input?: string;
  /** 0 sets no limit. */
  readonly withinMs?: number;
}

/** Runs a command to its end. It does not reject for a command that fails. */
export type Attempt = (command: CommandLine, limits?: Limits) => Promise<Outcome>;

/**
 * @param adopt takes over the ending of each command. Without it, Ctrl-C ends them.
 */
export function attemptWith(env: Env, adopt?: (child: ChildProcess) => void): Attempt {
  return async ([file, ...args], { input = "", withinMs = 0 } = {}) => {
    const child = execa(file, args, {
      env,
      extendEnv: false,
      input,
      all: true,
      reject: false,
      stripFinalNewline: false,
      maxBuffer: Infinity,
      cleanup: false,
      detached: adopt !== undefined,
    });
    adopt?.(child);
    const deadline = new AbortController();
    // With execa's `timeout`, a plugin of the killed command could keep the pipes open for ever.
    const giveUp = (): void => {
      deadline.abort();
      child.kill("SIGKILL");
      child.stdout.destroy();
      child.stderr.destroy();
    };
    const timer = withinMs === 0 ? undefined : setTimeout(giveUp, withinMs);
    const result = await child;
    // A command that could not be spawned has no output.
    const output: Partial<Record<"stdout" | "stderr" | "all", string>> = result;
    const { stdout = "", stderr = "", all = "" } = output;
    const { exitCode = null, code } = result;
    const isTimedOut = deadline.signal.aborted;
    clearTimeout(timer);
    const status = isTimedOut ? null : exitCode;
    const isMissing = code === "ENOENT";
    return { isOk: status === 0, status, isTimedOut, isMissing, stdout, stderr, all };
  };
}

/** The last lines of an output for a message: indented, and without secrets. */
export function excerptOf(output: string, redact: Redact, count = 4): string {
  const safe = redact(stripVTControlCharacters(output).replaceAll("\r", ""));
  const lines = safe.split("\n").filter((line) => line.trim() !== "");
  const shown = lines.slice(-count).map((line) => `\n  ${line.trim().slice(0, 400)}`);
  return escapeLines(shown.join(""));
}
