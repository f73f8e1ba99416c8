/**
 * Runs commands in the services that have containers of their own, and looks at their files.
 *
 * Docker cannot kill a command, and an image may have no programs. So both are left to a helper: a
 * container without a network that sees the engine's processes. It starts when it is first needed.
 */
import { randomUUID } from "node:crypto";
import { posix } from "node:path";
import type {
  CommandResult,
  NoResult,
  PathContent,
  ServiceCommand,
  ServicePath,
  Services,
} from "../../rig/services.ts";
import { messageOf } from "../../support/errors.ts";
import type { Origin, RunProject } from "../project.ts";
import { EngineApi } from "./api.ts";
import { Exec } from "./exec.ts";
import {
  FILE_BYTES_MAX,
  HEADER_BYTES,
  NOT_RUNNING,
  noResult,
  OUTPUT_BYTES_MAX,
  Reply,
  splitFrames,
  timeIsUp,
} from "./frames.ts";
import { PROCESSES } from "./processes.ts";

const HELPER_RIGHTS = [
  ...["--pid=host", "--network=none", "--read-only", "--user=0", "--cap-drop=ALL"],
  ...["KILL", "SYS_PTRACE", "SYS_CHROOT", "DAC_READ_SEARCH"].map((name) => `--cap-add=${name}`),
  // Docker's profile lets it see only containers that have the same one.
  ...["--security-opt=apparmor=unconfined", "--no-healthcheck", "--entrypoint=sleep"],
];
/** The helper acts only on a process that still belongs to the container. */
const PROLOGUE = `my ($init, $id) = splice @ARGV, 0, 2;
  $init = 0 if index(read_file("/proc/$init/cgroup"), $id) < 0;`;
/** The processes of a command inherit this variable. */
const MARKER = "FAULTLINE_COMMAND";
const HELPER_WITHIN_MS = 10_000;
const KILLED = 137;
const NO_SUCH_PROGRAM = 127;

interface Inspected {
  readonly Id: string;
  readonly State: { readonly Status: string; readonly Pid: number };
  readonly Config: { readonly WorkingDir: string };
}

export interface ServiceContainers {
  readonly project: RunProject<Origin>;
  /** The helper takes the image of this container, which must have Perl. */
  readonly own: string;
  /** The containers of a service's replicas. */
  readonly namesOf: (service: string) => readonly string[];
}

export class ContainerServices implements Services {
  readonly #setup: ServiceContainers;
  readonly #api: EngineApi;
  #helper: Promise<string> | undefined;

  constructor(setup: ServiceContainers) {
    this.#setup = setup;
    this.#api = new EngineApi(setup.project);
  }

  run(command: ServiceCommand): Promise<CommandResult | NoResult> {
    return this.#inService(command, (container, signal) => this.#run(container, command, signal));
  }

  inspect(place: ServicePath): Promise<PathContent | NoResult> {
    const { service, path, timeoutMs } = place;
    return this.#inService(place, async (container, signal) => {
      const folder = posix.isAbsolute(path) ? "" : `${container.Config.WorkingDir}/`;
      const words = [folder + path, String(Math.ceil(timeoutMs / 1_000))];
      const reply = new Reply(service, FILE_BYTES_MAX);
      await this.#help(container, ["inspect $init, @ARGV", ...words], reply, signal);
      return reply.asContent();
    });
  }

  /** Acts on the first replica that runs. */
  async #inService<Result>(
    { service, timeoutMs }: Pick<ServicePath, "service" | "timeoutMs">,
    act: (container: Inspected, signal: AbortSignal) => Promise<Result>,
  ): Promise<Result | NoResult> {
    const signal = AbortSignal.timeout(Math.ceil(timeoutMs));
    try {
      for (const name of this.#setup.namesOf(service)) {
        const { isOk, body } = await this.#api.call<Inspected>(`/containers/${name}/json`, signal);
        if (isOk && body.State.Status === "running") return await act(body, signal);
      }
      return noResult(service, NOT_RUNNING);
    } catch (error: unknown) {
      const why = signal.aborted ? timeIsUp(timeoutMs) : `cannot be reached: ${messageOf(error)}`;
      return noResult(service, why);
    }
  }

  async #run(
    container: Inspected,
    command: ServiceCommand,
    deadline: AbortSignal,
  ): Promise<CommandResult | NoResult> {
    const { service } = command;
    const marker = randomUUID();
    const marked = { ...command, env: { ...command.env, [MARKER]: marker } };
    const reply = new Reply(service, OUTPUT_BYTES_MAX);
    const overflow = new AbortController();
    const take = (kind: string, bytes: Buffer): void => {
      reply.take(kind, bytes);
      if (reply.isComplete) overflow.abort();
    };
    const exec = new Exec(this.#api);
    try {
      const signal = AbortSignal.any([deadline, overflow.signal]);
      const end = await exec.run(container.Id, marked, take, signal);
      if (end === null) return noResult(service, NOT_RUNNING);
      const isInDoubt = end.Pid === 0 || end.ExitCode === KILLED;
      if (isInDoubt && (await this.#hasEnded(container))) return reply.asCommand();
      reply.take("s", Buffer.from(String(end.ExitCode)));
      const result = reply.asCommand();
      if (end.Pid !== 0 || "error" in result) return result;
      // The engine has put its own message on stdout.
      return { status: NO_SUCH_PROGRAM, stdout: Buffer.alloc(0), stderr: result.stdout.toString() };
    } catch (error: unknown) {
      await this.#kill(container, exec, marker).catch((cause: unknown) =>
        reply.fail(`gave no result, and may still run the command: ${messageOf(cause)}`),
      );
      if (reply.isComplete) return reply.asCommand();
      throw error;
    }
  }

  async #kill(container: Inspected, exec: Exec, marker: string): Promise<void> {
    const signal = AbortSignal.timeout(HELPER_WITHIN_MS);
    const state = await exec.started(signal);
    if (state === null) return;
    const program = ["kill_all stop_command $init, @ARGV", String(state.Pid), marker];
    await this.#help(container, program, new Reply("", OUTPUT_BYTES_MAX), signal);
  }

  /** The engine learns that a container has ended only after the end of its commands. */
  async #hasEnded(container: Inspected): Promise<boolean> {
    const reply = new Reply("", OUTPUT_BYTES_MAX);
    const signal = AbortSignal.timeout(HELPER_WITHIN_MS);
    await this.#help(container, ['reply "x", "" if !is_alive $init'], reply, signal);
    return reply.isComplete;
  }

  /** Runs a statement of Perl, which gets the further words. */
  async #help(
    { Id, State }: Inspected,
    [statement, ...words]: readonly string[],
    reply: Reply,
    signal: AbortSignal,
  ): Promise<void> {
    const name = `${this.#setup.project.name}_commands`;
    this.#helper ??= this.#startHelper(name);
    const startOutput = await this.#helper;
    const program = `${PROCESSES}\n${PROLOGUE}\n${statement}`;
    const argv = ["perl", "-e", program, "--", String(State.Pid), Id, ...words];
    const frames = splitFrames(HEADER_BYTES, (kind, bytes) => reply.take(kind, bytes));
    const take = (kind: string, bytes: Buffer): void => (kind === "o" ? frames(bytes) : undefined);
    const end = await new Exec(this.#api).run(name, { argv }, take, signal);
    if (end === null) throw new Error(`the container ${name} does not run:${startOutput}`);
  }

  /** Returns Docker's last lines. An earlier run of the project may have started it already. */
  async #startHelper(name: string): Promise<string> {
    const { project, own } = this.#setup;
    const image = await project.docker("inspect", "--format={{.Image}}", own);
    const words = ["run", "--detach", `--name=${name}`, ...HELPER_RIGHTS, image, "inf"];
    const { all } = await project.attempt(["docker", ...words], { withinMs: HELPER_WITHIN_MS });
    return project.excerpt(all);
  }
}
