/** The containers and networks of a stack, as a test bed. */
import { join } from "node:path";
import { invariant } from "../../../node/core/invariant.ts";
import type { Micros } from "../../record/types.ts";
import type { Bed, RealFacilities } from "../../rig/bed.ts";
import type { Address } from "../../rig/connection.ts";
import type {
  CutKind,
  Direction,
  LinkDelay,
  ProcessExit,
  SystemSpec,
  Topology,
} from "../../rig/rig.ts";
import { requireAlive } from "../../rig/targets.ts";
import type { Stack } from "../../systems/stack/file/stack.ts";
import { optionsOf, type StackOptions } from "../../systems/stack/setup/options.ts";
import { topologyOf } from "../../systems/stack/setup/topology.ts";
import { RealTime } from "../local/real-time.ts";
import { Containers } from "./engine/containers.ts";
import type { StackProject } from "./engine/project.ts";
import { HolderLinks } from "./network/links.ts";
import type { StackNetwork } from "./network/network.ts";

export class StackBed extends RealTime implements Bed {
  /** The harness runs on this machine, not in a controller container. */
  readonly bed = "local";
  readonly project: StackProject;
  readonly stack: Stack;
  readonly options: StackOptions;
  topology: Topology;
  readonly containers: Containers;
  readonly links: HolderLinks;
  readonly real: RealFacilities;
  proxy = "";
  readonly #spec: SystemSpec;
  #wired: { readonly network: StackNetwork } | null = null;

  constructor(project: StackProject, spec: SystemSpec, runDir: string, control: Address) {
    super();
    this.project = project;
    this.stack = project.stack;
    this.#spec = spec;
    this.options = optionsOf(spec);
    this.topology = topologyOf(this.stack, spec);
    this.containers = new Containers(project, {
      onExit: (exit) => this.report("exit", { ...exit }),
      onStart: (process, life) => this.report("started", { process, life }),
      onBroken: (error) => this.breakBy(error),
    });
    this.links = new HolderLinks(this.topology, spec, {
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
    };
  }

  get network(): StackNetwork {
    invariant(this.#wired !== null, "the holders run before the nodes");
    return this.#wired.network;
  }

  /** Takes over the running holders, and gives the links their distances. */
  async wire(network: StackNetwork, clients: readonly string[]): Promise<void> {
    this.#wired = { network };
    if (this.ending !== null) network.close();
    this.proxy = `toxiproxy ${await network.wire(clients, (error) => this.breakBy(error))}`;
    await this.links.applyDistances();
  }

  /** Takes the services that have completed during the start-up out of the topology. */
  dropFinished(): void {
    this.topology = topologyOf(this.stack, this.#spec, this.containers.finished);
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

  async pause(node: string): Promise<Micros> {
    await this.containers.untilIdle(node);
    requireAlive(this, node);
    return this.#inject(() => this.containers.setPaused(node, true));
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
      this.#wired?.network.close();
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
