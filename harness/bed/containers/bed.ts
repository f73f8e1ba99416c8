/** The bed `containers`: each node is a container, whose network belongs to a holder. */
import { join } from "node:path";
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
import type { Deployment, Env } from "./deployment.ts";
import { Containers } from "./engine/containers.ts";
import { RunProject } from "./engine/project.ts";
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

export class ContainerBed extends RealTime implements Bed {
  readonly bed = "containers";
  readonly setup: ContainerSetup;
  readonly project: RunProject;
  readonly containers: Containers;
  readonly network: HolderNetwork;
  readonly links: HolderLinks;
  readonly real: RealFacilities;
  proxy = "";

  /** The caller must `bringUp` the bed, and tear it down even if that fails. */
  constructor(setup: ContainerSetup) {
    super();
    const { deployment, topology, geography, runDir, env, control } = setup;
    const project = new RunProject(deployment, env);
    this.setup = setup;
    this.project = project;
    this.network = new HolderNetwork(deployment);
    this.containers = new Containers(project, {
      onExit: (exit) => this.report("exit", { ...exit }),
      onStart: (process, life) => this.report("started", { process, life }),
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
      takeLargestBurst: () => this.network.takeLargestBurst(),
    };
  }

  kill(...nodes: readonly string[]): Promise<Micros> {
    return this.#inject(() => this.containers.kill(nodes));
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
      return this.#inject(() => this.containers.setPaused(node, true));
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
    this.containers.hasFault = true;
    return super.cut(links, kind, direction);
  }

  override async mend(links: readonly string[]): Promise<void> {
    await super.mend(links);
    this.containers.doubt();
  }

  override delay(links: readonly string[], by: LinkDelay, direction: Direction): Promise<Micros> {
    this.containers.hasFault = true;
    return super.delay(links, by, direction);
  }

  teardown(): Promise<readonly string[]> {
    this.ending ??= (async () => {
      await this.containers.close(this.real.runDir);
      this.network.close();
      return this.project.remove();
    })();
    return this.ending;
  }

  async #inject(act: () => Promise<void>): Promise<Micros> {
    this.throwIfBroken();
    const at = this.now();
    this.containers.hasFault = true;
    await act();
    return at;
  }
}
