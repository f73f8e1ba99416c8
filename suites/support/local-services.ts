/** `Services` on this machine: every service is a folder, and a command a local process. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { resolve } from "node:path";
import { buffer, text } from "node:stream/consumers";
import {
  FILE_BYTES_MAX,
  HEADER_BYTES,
  Reply,
  splitFrames,
} from "../../harness/docker/commands/frames.ts";
import { PROCESSES } from "../../harness/docker/commands/processes.ts";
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

  /** With the product's own Perl, but without a root of its own. */
  async inspect({ service, path }: ServicePath): ReturnType<Services["inspect"]> {
    const program = `${PROCESSES}\nmy @end = eval { look_at @ARGV }; reply(@end ? @end : ("x", $@))`;
    const child = spawn("perl", ["-e", program, "--", resolve(this.#folder, path)]);
    const reply = new Reply(service, FILE_BYTES_MAX);
    const take = splitFrames(HEADER_BYTES, (kind, bytes) => reply.take(kind, bytes));
    await once(child.stdout.on("data", take), "end");
    return reply.asContent();
  }
}
