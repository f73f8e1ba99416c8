/**
 * The test bed `containers`, which runs a user's compose file and injects faults into it. Each node
 * is a container. Its network namespace belongs to a holder: a sidecar container that injects
 * network faults.
 *
 * Start a new bed with `bringUp` (bring-up.ts). After a run, `park` leaves the containers running
 * so that the next run's bed can take them over.
 */
import { join } from "node:path";
import type { LogLine } from "../../check/logs/announced-retry.ts";
import type { Deployment, Env } from "../../docker/file/deployment.ts";
import { RunProject } from "../../docker/project.ts";
import type { Hit, Traffic } from "../../record/traffic.ts";
import type { Micros } from "../../record/types.ts";
import type { Bed, RealFacilities } from "../../rig/bed.ts";
import type { Address } from "../../rig/connection.ts";
import type {
  CutKind,
  Direction,
  Geography,
  LinkDelay,
  ProcessExit,
  Topology,
} from "../../rig/rig.ts";
import { requireAlive } from "../../rig/targets.ts";
import { RealTime } from "../local/real-time.ts";
import { Containers } from "./engine/containers.ts";
import { type StampedLine, sampleOf } from "./engine/saved-log.ts";
import { flowsBetween } from "./network/flows.ts";
import { HolderLinks } from "./network/links.ts";
import { HolderNetwork } from "./network/network.ts";

export interface ContainerSetup {
  readonly deployment: Deployment;
  readonly topology: Topology;
  readonly geography: Geography;
  /** The nodes from which clients connect. They have a holder, but no container. */
  readonly clients: readonly string[];
  /** Time for all nodes to become healthy. */
  readonly startMs: number;
  /** The largest bind mount to copy. */
  readonly copyMB: number;
  readonly runDir: string;
  readonly env: Env;
  readonly control: Address;
}

/** How long idle traffic is measured: long enough to see a message sent once a second. */
const IDLE_US = 1_500_000;

export class ContainerBed extends RealTime implements Bed {
  readonly bed = "containers";
  readonly setup: ContainerSetup;
  readonly project: RunProject;
  readonly containers: Containers;
  readonly network: HolderNetwork;
  readonly links: HolderLinks;
  readonly real: RealFacilities;
  proxy = "";
  /** What the faults acted on. */
  readonly hits: Hit[] = [];
  /** The nodes that faults ended, by method: `docker kill`, `docker stop` or a crash. */
  readonly ended = {
    killed: new Set<string>(),
    stopped: new Set<string>(),
    crashed: new Set<string>(),
  };
  /** The traffic without load. Null until `measureIdle`. */
  idle: Pick<Traffic, "idle" | "idleUs"> | null;
  /** From the first load on these containers to its healthy baseline. Null until then. */
  firstWarmUpMs: number | null;
  /** The bed that the containers and holders report to: the last to take them over. */
  readonly #owner: { bed: ContainerBed };
  #isParked = false;

  /**
   * The caller must `bringUp` the bed, and tear it down even if that fails.
   * @param parked a bed whose running containers this one takes over, in place of `bringUp`
   */
  constructor(setup: ContainerSetup, parked?: ContainerBed) {
    super();
    const { deployment, topology, geography, runDir, env, control } = setup;
    const project = parked?.project ?? new RunProject(deployment, env);
    const owner = Object.assign(parked === undefined ? {} : parked.#owner, { bed: this });
    this.#owner = owner;
    this.proxy = parked?.proxy ?? "";
    this.idle = parked?.idle ?? null;
    this.firstWarmUpMs = parked?.firstWarmUpMs ?? null;
    this.setup = setup;
    this.project = project;
    this.network = parked?.network ?? new HolderNetwork(deployment);
    this.containers =
      parked?.containers ??
      new Containers(project, {
        onExit: (exit) => owner.bed.report("exit", { ...exit }),
        onStart: (process, life) => owner.bed.report("started", { process, life }),
        onLog: (process, line) => owner.bed.#recordLog(process, line),
        onBroken: (error) => this.breakBy(error),
      });
    this.links = new HolderLinks(topology, geography, {
      holderOf: (node) => this.network.holderOf(node),
      now: () => this.now(),
      wake: () => this.log.wake(),
    });
    this.real = {
      runDir,
      privateDir: join(project.folder, "private"),
      number: 0,
      control,
      geography: () => this.links.geography,
      move: (to) => this.links.move(to),
      calibrate: () => this.links.calibrate(),
      delayOf: (link) => this.links.delayOf(link),
      takeLargestBurst: () => this.network.takeLargestBurst(),
    };
  }

  override breakBy(error: unknown): void {
    if (this.#owner.bed === this) super.breakBy(error);
    else this.#owner.bed.breakBy(error);
  }

  /** Measures the traffic between the nodes without load. Call it before any client starts. */
  async measureIdle(): Promise<void> {
    const before = await this.network.flows();
    const from = this.now();
    await this.until(from + IDLE_US);
    const idle = flowsBetween(before, await this.network.flows());
    this.idle = { idle, idleUs: this.now() - from };
  }

  kill(...nodes: readonly string[]): Promise<Micros> {
    for (const node of nodes) if (!this.containers.of(node).isKilled) this.ended.killed.add(node);
    return this.#inject(() => this.containers.kill(nodes), nodes);
  }

  terminate(...nodes: readonly string[]): Promise<Micros> {
    return this.#inject(async () => {
      for (const node of nodes) this.ended.stopped.add(node);
      for (const node of nodes) this.containers.terminate(node);
    }, nodes);
  }

  /** The fault begins with its signal, which can come a second after the command. */
  async crash(...nodes: readonly string[]): Promise<Micros> {
    const holder = this.project.holderOf(this.setup.clients[0] ?? "");
    for (const node of nodes) this.ended.crashed.add(node);
    let sentMs: readonly number[] = [];
    const askedAt = await this.#inject(async () => {
      sentMs = await Promise.all(nodes.map((node) => this.containers.crash(node, holder)));
    });
    const ageUs = 1_000 * (Date.now() - Math.min(...sentMs) + 1);
    // An engine in a VM may have another clock.
    const at = ageUs > 0 ? Math.max(askedAt, this.now() - ageUs) : askedAt;
    this.hits.push({ at, parts: nodes.map((node) => [node]) });
    return at;
  }

  /**
   * Records a fault of the disks of these running nodes. They may exit until its `end`, which starts
   * those that Docker does not, as an operator would.
   */
  beginDiskFault(nodes: readonly string[]): {
    readonly at: Micros;
    readonly end: () => Promise<void>;
  } {
    const at = this.now();
    const affected = nodes.map((node) => this.containers.of(node));
    this.containers.hasFault = true;
    this.hits.push({ at, parts: nodes.map((node) => [node]) });
    for (const container of affected) container.diskFaults += 1;
    const end = async (): Promise<void> => {
      this.containers.doubt();
      for (const container of affected.splice(0)) {
        container.diskFaults -= 1;
        if (container.isRunning || container.isKilled || container.isRestartDue) continue;
        this.ended.crashed.add(container.node.name);
        await this.start(container.node.name);
      }
    };
    return { at, end };
  }

  alive(node: string): boolean {
    return this.containers.of(node).isRunning;
  }

  start(node: string): Promise<Micros> {
    return this.#inject(() => this.containers.start(node));
  }

  pause(node: string): Promise<Micros> {
    return this.containers.whenIdle(node, async () => {
      requireAlive(this, node);
      return this.#inject(() => this.containers.setPaused(node, true), [node]);
    });
  }

  resume(node: string): Promise<void> {
    return this.containers.setPaused(node, false);
  }

  isPaused(node: string): boolean {
    return this.containers.of(node).isPaused;
  }

  exits(): readonly ProcessExit[] {
    return this.containers.exits;
  }

  override cut(links: readonly string[], kind: CutKind, direction: Direction): Promise<Micros> {
    return this.#onLinks(links, () => super.cut(links, kind, direction));
  }

  override async mend(links: readonly string[]): Promise<void> {
    await super.mend(links);
    this.containers.doubt();
  }

  override delay(links: readonly string[], by: LinkDelay, direction: Direction): Promise<Micros> {
    return this.#onLinks(links, () => super.delay(links, by, direction));
  }

  /** Ends the run, and leaves the containers running for another bed. */
  async park(): Promise<void> {
    this.#isParked = true;
    await this.containers.endRun(this.real.runDir);
  }

  teardown(): Promise<readonly string[]> {
    this.ending ??= (async () => {
      await this.containers.close(this.#isParked ? null : this.real.runDir);
      this.network.close();
      return this.project.remove();
    })();
    return this.ending;
  }

  /** The sample of each log that the record would get if the run ended now. */
  async readLogs(): Promise<readonly LogLine[]> {
    const logs = this.containers.all.map(async ({ name, node }) =>
      sampleOf(await this.containers.stampedLog(name)).map(({ timeMs, text }) => ({
        at: this.#runTimeOf(timeMs),
        process: node.name,
        text,
      })),
    );
    return (await Promise.all(logs)).flat();
  }

  /** An engine in a VM may have another clock, so the time is kept within the run. */
  #runTimeOf(timeMs: number): Micros {
    return Math.max(0, this.now() - Math.max(0, 1_000 * (Date.now() - timeMs)));
  }

  #recordLog(process: string, { timeMs, text }: StampedLine): void {
    const at = this.#runTimeOf(timeMs);
    this.log.add({ at, source: `server ${process}`, what: "log", process, line: text });
  }

  async #onLinks(links: readonly string[], act: () => Promise<Micros>): Promise<Micros> {
    this.containers.hasFault = true;
    const at = await act();
    const names = links.map((id) => this.links.of(id).name);
    this.hits.push({ at, parts: names.map(({ dialler, listener }) => [dialler, listener]) });
    return at;
  }

  async #inject(act: () => Promise<void>, nodes: readonly string[] = []): Promise<Micros> {
    this.throwIfBroken();
    const at = this.now();
    this.containers.hasFault = true;
    if (nodes.length > 0) this.hits.push({ at, parts: nodes.map((node) => [node]) });
    await act();
    return at;
  }
}
