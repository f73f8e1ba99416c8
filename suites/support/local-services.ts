/** `Services` on this machine: every service is a folder, and a command a local process. */
import { spawn } from "node:child_process";
import { readdir, readFile, stat } from "node:fs/promises";
import { resolve } from "node:path";
import { buffer, text } from "node:stream/consumers";
import type { ServiceCommand, ServicePath, Services } from "../../harness/rig/services.ts";

export class LocalServices implements Services {
  readonly commands: ServiceCommand[] = [];
  readonly #folder: string;
  readonly #env: NodeJS.ProcessEnv;

  constructor(folder: string, env: NodeJS.ProcessEnv = {}) {
    this.#folder = folder;
    this.#env = { PATH: process.env["PATH"], HOME: folder, ...env };
  }

  async run(command: ServiceCommand): ReturnType<Services["run"]> {
    this.commands.push(command);
    const [program = "", ...args] = command.argv;
    const env = { ...this.#env, ...command.env };
    const child = spawn(program, args, { cwd: this.#folder, env, detached: true });
    child.stdin.on("error", () => undefined).end(command.input);
    const timer = setTimeout(() => child.pid && process.kill(-child.pid, 9), command.timeoutMs);
    const ended = new Promise<number | null>((done) => {
      child.on("close", done).on("error", () => done(127));
    });
    const [status, stdout, stderr] = await Promise.all([
      ended,
      buffer(child.stdout),
      text(child.stderr),
    ]);
    clearTimeout(timer);
    return status === null ? { error: "TIMEOUT" } : { status, stdout, stderr };
  }

  async inspect({ path }: ServicePath): ReturnType<Services["inspect"]> {
    const place = resolve(this.#folder, path);
    try {
      if ((await stat(place)).isFile()) return { kind: "file", bytes: await readFile(place) };
      const entries = await readdir(place, { recursive: true, withFileTypes: true });
      return { kind: "folder", files: entries.filter((entry) => entry.isFile()).length };
    } catch {
      return { kind: "absent" };
    }
  }
}
