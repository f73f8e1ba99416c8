/**
 * The throwaway Compose project of one run, and the Docker commands that act on it. A guard process
 * (`guard/main.ts`) removes the project at the end, even if the harness is killed.
 */
import { type ChildProcess, type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { mkdirSync } from "node:fs";
import { dirname } from "node:path";
import { text } from "node:stream/consumers";
import { HarnessError } from "../support/errors.ts";
import { builtFile } from "../support/package-paths.ts";
import { type Attempt, attemptWith, excerptOf } from "./command.ts";
import { withEnginePlatform } from "./engine.ts";
import type { CommandLine, Deployment, Env } from "./file/deployment.ts";
import { folderOf, newProjectName } from "./leftovers.ts";

/** Where a project's file comes from. Relative paths start at the folder of the first file. */
export type Origin = Pick<Deployment, "compose" | "files" | "redact">;

/** A file's settings, in which `$` is no variable, or its finished text. */
export type ComposeFile = object | string;

export class RunProject<Source extends Origin = Deployment> {
  readonly name = newProjectName();
  readonly folder: string;
  readonly deployment: Source;
  readonly env: Env;
  readonly #guard: ChildProcessWithoutNullStreams;
  readonly #left: Promise<string>;

  /** The caller must `remove` it. */
  constructor(deployment: Source, env: Env) {
    this.deployment = deployment;
    this.env = { ...withEnginePlatform(env), NODE_OPTIONS: undefined, COMPOSE_PROFILES: "" };
    this.folder = folderOf(this.name, env);
    const guard = [builtFile("harness/docker/guard/main.js"), this.name];
    mkdirSync(this.folder, { mode: 0o700 });
    this.#guard = spawn(process.execPath, guard, { env: this.env, detached: true });
    this.#guard.stdin.on("error", () => undefined);
    this.#left = text(this.#guard.stdout);
  }

  containerOf(node: string): string {
    return `${this.name}-${node}`;
  }

  /** The name of a node's holder, the sidecar container that owns its network namespace. */
  holderOf(node: string): string {
    return `${this.name}_holder-${node}`;
  }

  /** Ctrl-C does not reach the command. It ends when the project is removed. */
  spawn([file, ...args]: CommandLine): ChildProcessWithoutNullStreams {
    this.#requireOpen();
    const child = spawn(file, args, { env: this.env, detached: true, windowsHide: true });
    child.on("error", () => undefined).stdin.on("error", () => undefined);
    this.#adopt(child);
    return child;
  }

  readonly attempt: Attempt = async (command, limits) => {
    this.#requireOpen();
    return attemptWith(this.env, (child) => this.#adopt(child))(command, limits);
  };

  #requireOpen(): void {
    if (this.#guard.stdin.writableEnded) throw new Error(`${this.name} has been removed`);
  }

  /** The guard kills the commands that still run when the project is removed. */
  #adopt(child: ChildProcess): void {
    if (child.pid === undefined) return;
    this.#guard.stdin.write(`+${child.pid}\n`);
    child.once("exit", () => this.#guard.stdin.write(`-${child.pid}\n`));
  }

  /** @throws HarnessError COMPOSE_FAILED */
  async docker(...args: readonly string[]): Promise<string> {
    const { isOk, stdout, all } = await this.attempt(["docker", ...args]);
    if (isOk) return stdout.trim();
    throw new HarnessError("COMPOSE_FAILED", `docker ${args[0]} failed:${this.excerpt(all)}`, {
      hint: "Check the engine with `docker info`.",
    });
  }

  /**
   * The file holds secrets, so it goes to Compose's stdin and never to a disk.
   * @throws HarnessError COMPOSE_FAILED
   */
  async compose(file: ComposeFile, ...args: readonly string[]): Promise<string> {
    const { compose, files } = this.deployment;
    const place = ["-p", this.name, "--project-directory", dirname(files[0] ?? ""), "-f", "-"];
    const input =
      typeof file === "string" ? file : JSON.stringify(file).replaceAll("$", () => "$$");
    const { isOk, stdout, all } = await this.attempt([...compose, ...place, ...args], { input });
    if (isOk) return stdout.trim();
    const lines = all.split("\n").filter((line) => !/^ *(Container|Network|Volume) /.test(line));
    const hint = hintOnCompose(all);
    const goal = args[0] === "build" ? "build the image" : "start the services";
    const message = `Compose could not ${goal}:${this.excerpt(lines.join("\n"), 8)}`;
    throw new HarnessError("COMPOSE_FAILED", message, { hint });
  }

  /** The last lines of an output for a message: indented, and without secrets. */
  excerpt(output: string, count = 4): string {
    return excerptOf(output, this.deployment.redact, count);
  }

  /** Returns what could not be removed. Idempotent. */
  async remove(): Promise<readonly string[]> {
    this.#guard.stdin.end();
    return (await this.#left).split("\n").filter(Boolean);
  }
}

export function hintOnCompose(output: string): string {
  if (/fully subnetted|available, non-overlapping IPv4 address pool/.test(output))
    return "The engine has no subnet left. Lower --jobs, run `docker network prune`, or set default-address-pools in Docker's daemon.json.";
  return output.includes("overlaps")
    ? "Stop the project that uses the same fixed subnet."
    : "Check that `docker compose up` works with this file.";
}
