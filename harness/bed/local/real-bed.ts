/**
 * A test bed of real processes whose links run through a proxy, so that the harness can kill and
 * pause nodes and cut links. A `Platform` says where the processes run: on this machine (`open.ts`),
 * in containers (`compose/open.ts`) or at the user's sites (`ssh/open.ts`). The system under test
 * supplies a `Launcher` to `bringUp`.
 */

import { existsSync, rmSync } from "node:fs";
import { join } from "node:path";
import { invariant } from "../../../node/core/invariant.ts";
import type { DiskSummary } from "../../check/disk/disk-summary.ts";
import type { Micros } from "../../record/types.ts";
import type { Bed, Carried, RealFacilities } from "../../rig/bed.ts";
import type { Geography, ProcessExit } from "../../rig/rig.ts";
import { requireAlive } from "../../rig/targets.ts";
import { HarnessError } from "../../support/errors.ts";
import { lastLines } from "../process/child.ts";
import { nameOfExit } from "../process/ready.ts";
import type { Supervisor } from "../process/supervisor.ts";
import type { LinkControl } from "../proxy/proxy-links.ts";
import type { SpawnedProxy } from "../proxy/proxy-server.ts";
import type { AddressPlan, Members } from "./address-plan.ts";
import { LocalLinks, type Prober } from "./local-links.ts";
import { ProcessTable } from "./process-table.ts";
import { RealTime } from "./real-time.ts";

/** The settings with which a system opens a bed. */
export interface BedSetup {
  readonly members: Members;
  readonly geography: Geography;
  /** Folder of the run's record; made if missing. One run, one folder. */
  readonly runDir: string;
  /** Locates Toxiproxy and is passed to the processes. */
  readonly env: Readonly<Record<string, string | undefined>>;
  /** The cluster stays up for a user. Default false. */
  readonly isKept?: boolean | undefined;
  /** Where Toxiproxy is cached. Default: `$XDG_CACHE_HOME/faultline`, else `~/.cache/faultline`. */
  readonly cacheDir?: string;
  /** Folder of the nodes' data, which is reused. Default: `disks` in `runDir`. */
  readonly dataDir?: string | undefined;
  /** Clients connect to this port of 127.0.0.1; those of site b to the next one. */
  readonly port?: number | undefined;
  /** The cluster number n to try first, for addresses in 127.n.0.0/16. Default: a random one. */
  readonly number?: number | undefined;
  /** Receives progress lines, without the newline. */
  readonly onProgress?: (line: string) => void;
  /** Aborts finding or building the proxy. Later stages run to completion. */
  readonly signal?: AbortSignal | undefined;
  /** For bed `ssh`: the value of `--ssh`, and what the sites must hold. */
  readonly remote?:
    | { readonly ssh: string; readonly guestFile: string; readonly volumeBlocks: number }
    | undefined;
}

/** Disk files that lie on other machines, by their host and their path in its process file. */
export interface RemoteDisks {
  /** Null if the file is missing. */
  summarize(host: string, path: string): Promise<DiskSummary | null>;
  remove(host: string, path: string): Promise<void>;
}

type UsedProxy = Pick<SpawnedProxy, "process" | "stop"> & { readonly links: LinkControl };

/** How a system starts its nodes. */
export interface Launcher {
  /** Called once before any node starts, for example to write the files that they read. */
  prepare?(): Promise<void>;
  /** Resolves when the node is ready. */
  start(name: string): Promise<void>;
  /** Resolves when the process exists. The event `started` follows once it is ready. */
  restart(name: string): Promise<void>;
}

/** What differs between this machine, containers and other machines. */
export interface Platform {
  readonly plan: AddressPlan;
  readonly supervisor: Supervisor;
  /** Where the nodes find their configuration. Default: the bed's private folder. */
  readonly configDir?: string;
  /** A file in which another process may have left the patterns of the user's secrets. */
  readonly projectSecrets?: string;
  readonly dataDirOf: (node: string) => string;
  /** Default: links are tested from this machine. */
  readonly prober?: Prober;
  readonly remoteDisks?: RemoteDisks;
  /** Replaces an address in a node's process file. */
  readonly addressFor?: (node: string, address: string) => string;
  logFileOf(node: string): string;
  /** Starts the proxy, the links and every node. */
  bringUp(bed: RealBed, launcher: Launcher): Promise<void>;
}

export class RealBed extends RealTime implements Bed {
  readonly bed: Supervisor["bed"];
  readonly real: RealFacilities;
  readonly platform: Platform;
  readonly plan: AddressPlan;
  readonly processes: ProcessTable;
  readonly links: LocalLinks;
  /** The proxy's name in records; empty until it responds. */
  proxy = "";
  readonly #closers: (() => void)[] = [];
  #launcher: Launcher | null = null;
  #server: UsedProxy | null = null;

  constructor(platform: Platform, { runDir, geography }: BedSetup) {
    super();
    const { plan, supervisor } = platform;
    this.bed = supervisor.bed;
    this.platform = platform;
    this.plan = plan;
    this.processes = new ProcessTable(supervisor, (exit) => {
      this.links.noteEnd(exit.process);
      this.report("exit", { ...exit });
    });
    const host = {
      proxy: () => {
        invariant(this.#server !== null, "the proxy is started before it is used");
        return this.#server.links;
      },
      now: () => this.now(),
      wake: () => this.log.wake(),
    };
    this.links = new LocalLinks(plan, geography, host, platform.prober);
    this.real = {
      runDir,
      privateDir: join(runDir, ".private"),
      number: plan.number,
      control: plan.clusterControl,
      geography: () => this.links.geography,
      move: (to) => this.links.move(to),
      calibrate: () => this.links.calibrate(),
      delayOf: (link) => this.links.delayOf(link),
      takeLargestBurst: async () => (await this.#server?.links.takeLargestBurst()) ?? 0,
    };
    process.once("exit", this.#killAll);
  }

  carried(link: string): Promise<Carried | null> {
    return this.links.carried(link);
  }

  /** Starts everything. If it throws, it leaves nothing running. */
  async bringUp(launcher: Launcher): Promise<void> {
    this.#launcher = launcher;
    try {
      await this.platform.bringUp(this, launcher);
    } catch (error: unknown) {
      await this.teardown();
      throw error;
    }
  }

  /** Takes ownership of the proxy. If it exits before the teardown, the run is broken. */
  useProxy(proxy: UsedProxy): void {
    this.#server = proxy;
    const server = proxy.process;
    if (server === null) return;
    void server.ended.then((exit) => {
      const message = `toxiproxy ended with ${nameOfExit(exit)}: ${lastLines(server.stderrFile, 1)}`;
      this.breakBy(
        new HarnessError("PROXY_FAILED", message, { hint: `Read ${server.stderrFile}.` }),
      );
    });
  }

  /** Calls `close` once the teardown has ended the processes, or at once if it has begun. */
  closeAtEnd(close: () => void): void {
    if (this.ending === null) this.#closers.push(close);
    else close();
  }

  kill(...names: readonly string[]): Promise<Micros> {
    return this.#timed((onBegin) => this.processes.kill(names, onBegin));
  }

  alive(name: string): boolean {
    return this.processes.child(name).exit() === null;
  }

  async start(name: string): Promise<Micros> {
    this.throwIfBroken();
    const at = this.now();
    if (!this.alive(name)) await this.#launcher?.restart(name);
    return at;
  }

  async pause(name: string): Promise<Micros> {
    this.throwIfBroken();
    requireAlive(this, name);
    return this.#timed((onBegin) => this.processes.pause(name, onBegin));
  }

  resume(name: string): Promise<void> {
    return this.processes.resume(name);
  }

  isPaused(name: string): boolean {
    return this.processes.isPaused(name);
  }

  exits(): readonly ProcessExit[] {
    return this.processes.exits;
  }

  /** Idempotent, and safe at any stage of startup. Runs every step, whatever the others find. */
  async teardown(): Promise<readonly string[]> {
    const isAgain = this.ending !== null;
    this.ending ??= this.#end();
    const left = await this.ending;
    // A proxy or process that was still starting may have been adopted since the first call.
    if (isAgain) await this.#server?.stop();
    await this.processes.whenEnded();
    return left;
  }

  async #end(): Promise<readonly string[]> {
    this.links.close();
    await this.processes.close();
    const processes = this.processes.all();
    for (const close of this.#closers) close();
    const failures = (await this.#server?.stop()) ?? [];
    const inUse = await this.platform.supervisor.release();
    this.#removePrivate();
    process.off("exit", this.#killAll);
    const running = processes.filter((child) => child.exit() === null);
    const files = existsSync(this.real.privateDir) ? [`file ${this.real.privateDir}`] : [];
    const named = running.map(({ name, pid }) => `process ${name} (${pid})`);
    return [...failures, ...named, ...files, ...inUse];
  }

  /** Last resort when the harness exits without a teardown. Must be synchronous. */
  readonly #killAll = (): void => {
    this.processes.killAll();
    this.#server?.process?.kill();
    this.#removePrivate();
  };

  #removePrivate(): void {
    rmSync(this.real.privateDir, { recursive: true, force: true });
  }

  /** The run clock when `act` calls `onBegin`, or when it ends if it never does. */
  async #timed(act: (onBegin: () => void) => Promise<void>): Promise<Micros> {
    let at: Micros | undefined;
    await act(() => {
      at = this.now();
    });
    return at ?? this.now();
  }
}
