/**
 * Starts, kills and pauses the nodes and the fault-injecting proxy at one site of an `--ssh` run.
 * This code runs in the agent, the harness's program at that site. It signals only processes that
 * it started. Each of them also ends by itself if the agent is killed, as they do under the harness
 * in bed `local`.
 */
import { rmSync } from "node:fs";
import type { Server } from "node:net";
import { invariant } from "../../../../node/core/invariant.ts";
import type { Endpoint } from "../../../../node/ports/process-file.ts";
import { HarnessError, messageOf } from "../../../support/errors.ts";
import { readOrEmpty } from "../../../support/read-or-empty.ts";
import { bind, firstTaken } from "../../local/cluster-number.ts";
import { probeLink } from "../../local/link-probe.ts";
import { measureRoundTrips } from "../../local/round-trips.ts";
import { type Child, lastLines, spawnChild } from "../../process/child.ts";
import { nameOfExit } from "../../process/ready.ts";
import { type StandStill, standStill } from "../../process/stand-still.ts";
import type { ProxyLink, ProxyLinks } from "../../proxy/proxy-links.ts";
import { type SpawnedProxy, spawnProxy } from "../../proxy/proxy-server.ts";
import { type Controller, PROXY_LOG, type ProcessCalls, type ShippedProxy } from "../protocol.ts";
import type { Folder } from "./folder.ts";

type Env = Readonly<Record<string, string | undefined>>;

export class Processes {
  readonly #folder: Folder;
  readonly #env: Env;
  readonly #controller: () => Controller;
  readonly #children = new Map<number, Child>();
  readonly #paused = new Map<number, StandStill>();
  #proxy: SpawnedProxy | null = null;
  #reservation: Server | null = null;

  constructor(folder: Folder, env: Env, controller: () => Controller) {
    this.#folder = folder;
    this.#env = env;
    this.#controller = controller;
  }

  killAll(): void {
    for (const child of this.#children.values()) child.kill();
    this.#proxy?.process?.kill();
  }

  calls(): ProcessCalls {
    return {
      reserve: (reservation, endpoints) => this.#reserve(reservation, endpoints),
      startProxy: (proxy, api, links) => this.#startProxy(proxy, api, links),
      spawn: (id, command, env) => this.#spawn(id, command, env),
      kill: (id) => this.#children.get(id)?.kill(),
      pause: (id) => this.#pause(id),
      resume: async (id) => this.#paused.get(id)?.end(),
      cut: (name, kind, direction) => this.#links().cut(name, kind, direction),
      mend: (name) => this.#links().mend(name),
      delay: (name, forward, backward) => this.#links().delay(name, forward, backward),
      carried: (name) => this.#links().carried(name),
      probe: probeLink,
      roundTrips: measureRoundTrips,
    };
  }

  async #reserve(reservation: Endpoint, endpoints: readonly Endpoint[]): Promise<Endpoint | null> {
    this.#reservation?.close();
    this.#reservation = await bind(reservation);
    return this.#reservation === null ? reservation : firstTaken(endpoints);
  }

  async #startProxy(
    { kind, file, version }: ShippedProxy,
    api: Endpoint,
    links: readonly ProxyLink[],
  ): Promise<string> {
    const source = { kind, version, path: this.#folder.pathOf(file) };
    const logFile = this.#folder.pathOf(PROXY_LOG);
    this.#proxy = await spawnProxy(source, { api, logFile, trash: null, env: this.#env });
    const name = await this.#proxy.ready().catch((cause: unknown) => {
      // The error's own hint names a log that is removed with this site's folder.
      const message = `the copy of site a's proxy does not work: ${messageOf(cause)}`;
      const hint =
        "Set FAULTLINE_TOXIPROXY=embedded. Toxiproxy itself must be a static binary, not a wrapper script, and <site>.dir must not be mounted noexec.";
      throw new HarnessError("PROXY_FAILED", message, { hint, cause });
    });
    void this.#proxy.process?.ended.then((exit) =>
      this.#controller().failed(
        `its proxy ended with ${nameOfExit(exit)}: ${lastLines(logFile, 1)}`,
      ),
    );
    await this.#proxy.links.create(links);
    return name;
  }

  #links(): ProxyLinks {
    invariant(this.#proxy !== null, "the proxy is started before it is used");
    return this.#proxy.links;
  }

  async #spawn(id: number, command: readonly string[], env: Env): Promise<void> {
    const stderrFile = this.#folder.pathOf(`${id}.stderr`);
    const child = await spawnChild({
      name: `process ${id}`,
      command,
      env: { ...this.#env, ...env },
      stderrFile,
      stdout: "pipe",
    });
    this.#children.set(id, child);
    const controller = this.#controller();
    child.stdout
      ?.setEncoding("utf8")
      .on("data", (text: string) => controller.report(id, { kind: "stdout", text }));
    void child.ended.then(({ status, signal }) => {
      controller.report(id, { kind: "stderr", text: readOrEmpty(stderrFile) });
      controller.report(id, { kind: "exit", status, signal });
      rmSync(stderrFile, { force: true });
    });
  }

  async #pause(id: number): Promise<void> {
    const child = this.#children.get(id);
    invariant(child !== undefined, "a process is started before it is paused");
    this.#paused.set(id, await standStill(child, { env: this.#env, onBegin: () => undefined }));
  }
}
