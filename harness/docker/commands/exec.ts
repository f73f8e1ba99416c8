/** One command in a container, as `docker exec` runs it. */
import { finished } from "node:stream/promises";
import { setTimeout as sleep } from "node:timers/promises";
import type { ServiceCommand } from "../../rig/services.ts";
import type { EngineApi } from "./api.ts";
import { splitFrames } from "./frames.ts";

/** The number of the stream, three zeros and a length. */
const DOCKER_HEADER_BYTES = 8;
const STDERR = "\x02";
const POLL_MS = 5;

export interface ExecState {
  readonly Running: boolean;
  readonly ExitCode: number | null;
  /** Among the engine's processes. 0 if the program has not started. */
  readonly Pid: number;
}

export class Exec {
  readonly #api: EngineApi;
  #id: string | null = null;

  constructor(api: EngineApi) {
    this.#api = api;
  }

  /**
   * Resolves when the command has ended, or to null if the container takes no commands.
   * @throws Error if the signal aborts, which leaves the command running
   */
  async run(
    container: string,
    { argv, env = {}, input }: Pick<ServiceCommand, "argv" | "env" | "input">,
    take: (kind: "o" | "e", bytes: Buffer) => void,
    signal: AbortSignal,
  ): Promise<ExecState | null> {
    const created = await this.#api.call<{ Id: string }>(`/containers/${container}/exec`, signal, {
      Cmd: argv,
      Env: Object.entries(env).map((pair) => pair.join("=")),
      AttachStdin: Boolean(input),
      AttachStdout: true,
      AttachStderr: true,
    });
    if (!created.isOk) return null;
    this.#id = created.body.Id;
    const streams = await this.#api.attach(this.#id, signal);
    if (streams === null) return null;
    try {
      streams.on(
        "data",
        splitFrames(DOCKER_HEADER_BYTES, (kind, bytes) => take(kind === STDERR ? "e" : "o", bytes)),
      );
      if (input) streams.end(input);
      await finished(streams, { signal, writable: false });
    } finally {
      streams.destroy();
    }
    return this.#stateOnce(({ Running, ExitCode }) => !Running && ExitCode !== null, signal);
  }

  /** Waits for a start that is under way. Null if the engine does not know the command. */
  started(signal: AbortSignal): Promise<ExecState | null> {
    return this.#stateOnce(({ Running, Pid }) => !Running || Pid !== 0, signal);
  }

  async #stateOnce(
    isMet: (state: ExecState) => boolean,
    signal: AbortSignal,
  ): Promise<ExecState | null> {
    for (; this.#id !== null; await sleep(POLL_MS)) {
      const { isOk, body } = await this.#api.call<ExecState>(`/exec/${this.#id}/json`, signal);
      if (!isOk) break;
      if (isMet(body)) return body;
    }
    return null;
  }
}
