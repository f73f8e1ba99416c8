import type { HostPeek } from "../../node/core/host/peek.ts";
import { invariant } from "../../node/core/invariant.ts";
import { HarnessError } from "../errors.ts";
import type { HistoryLine, Micros } from "../record/types.ts";
import { isRedundant } from "../rig/pair-state.ts";
import type {
  BrokenDisks,
  ClusterSpec,
  DiskSource,
  OperatorCommand,
  PairRig,
  SavedDisk,
} from "../rig/rig.ts";
import type { Cluster } from "./cluster.ts";
import type { Draws } from "./draws.ts";
import { SimBed, type SimBedOptions } from "./sim-bed.ts";
import type { SimHost } from "./sim-host.ts";
import { SimMachines } from "./sim-machines.ts";
import type { SparseBytes } from "./sparse-bytes.ts";
import { drawsOf, millis, type World } from "./world.ts";

/** The simulated bed, and what only it can tell. */
export interface SimRigMore extends PairRig {
  readonly bed: "sim";
  readonly history: readonly HistoryLine[];
  /** Rare branches of the core, by name: how often. */
  readonly marks: ReadonlyMap<string, number>;
  /** A look inside a host's core, for tests; null: no process. */
  peek(host: string): HostPeek | null;
  /** What happened so far, counted in steps of the clock. */
  readonly steps: number;
}

export interface SimRigOptions extends SimBedOptions {
  readonly spec: ClusterSpec;
  /** Of 1,000 kills of a host so many fall between two effects of one step. */
  readonly killAtEffectPerMille: number;
  readonly isOver: SimIsOver | null;
}

/** Asked before anything happens at the instant `next`, be it a step or an act of the harness; once true, time stands still. */
export type SimIsOver = (rig: SimRigMore, next: Micros) => boolean;

/** A host steps at every tick, and every period of the probe brings a write. */
const ARMED_KILL_MAX_US = millis(25);
/** A beat is half of the longest round trip of the preset. */
const QUIET_BEATS = 4;

/** The pair on the simulated bed. */
export class SimRig extends SimBed implements SimRigMore {
  readonly #cluster: Cluster;
  readonly #options: SimRigOptions;
  readonly #kills: Draws;
  readonly #saved = new Map<SavedDisk, SparseBytes>();

  constructor(world: World, cluster: Cluster, options: SimRigOptions) {
    super(world, cluster, options);
    this.#cluster = cluster;
    this.#options = options;
    this.#kills = drawsOf(world, "kills");
    this.quietUs += QUIET_BEATS * millis(cluster.timing.beat);
    const { isOver } = options;
    if (isOver !== null) this.isOver = (next) => isOver(this, next);
  }

  readonly machines = new SimMachines({
    any: (name) => this.#host(name),
    living: (name) => this.#livingHost(name),
    now: () => this.now(),
  });

  readonly brokenDisks: BrokenDisks = {
    set: (name, fault) => {
      this.#host(name).rawDisk().setFault(fault);
      return Promise.resolve(this.now());
    },
    bitten: (name) => this.#host(name).rawDisk().bitten(),
  };

  peek(host: string): HostPeek | null {
    return this.#cluster.hosts.get(host)?.core()?.peek() ?? null;
  }

  isRedundant(): boolean {
    return isRedundant(this.hosts(), this.#options.spec);
  }

  override kill(...names: readonly string[]): Promise<Micros> {
    this.#killInsideStep(names);
    return super.kill(...names);
  }

  /** Sometimes lets the first of them, if it is a host, die between two effects of one of its next steps; the others follow at that instant. */
  #killInsideStep([first = ""]: readonly string[]): void {
    const host = this.#cluster.hosts.get(first);
    if (host === undefined || !host.isAlive() || host.is("paused")) return;
    if (!this.#kills.chance(this.#options.killAtEffectPerMille)) return;
    // A kill that was aimed into a write stays aimed into one.
    const isAimed = this.inFlightWrites() > 0;
    host.armKill(() => !isAimed || this.inFlightWrites() > 0);
    if (this.runUntil(() => !host.isAlive(), this.now() + ARMED_KILL_MAX_US)) return;
    host.armKill(() => false);
    if (isAimed) this.runUntil(() => this.inFlightWrites() > 0, this.now() + ARMED_KILL_MAX_US);
  }

  override async pause(name: string): Promise<Micros> {
    if (!this.#cluster.hosts.has(name)) return super.pause(name);
    this.#livingHost(name).hold("paused");
    return this.now();
  }

  override async resume(name: string): Promise<void> {
    const host = this.#cluster.hosts.get(name);
    if (host?.is("paused") !== true) return super.resume(name);
    host.end("paused");
    for (const link of this.#cluster.links.values()) link.resumed(name);
  }

  override isPaused(name: string): boolean {
    return this.#cluster.hosts.get(name)?.is("paused") ?? super.isPaused(name);
  }

  async saveDisk(name: string): Promise<SavedDisk> {
    const saved: SavedDisk = { host: name, at: this.now() };
    this.#saved.set(saved, this.#host(name).rawDisk().save());
    return saved;
  }

  async replaceDisk(name: string, by: SavedDisk | null): Promise<number> {
    const host = this.#host(name);
    const content = by === null ? null : this.#saved.get(by);
    invariant(content !== undefined, "an image is put back into the run that it was made in");
    if (!host.isAlive()) return host.replaceDisk(content);
    throw new HarnessError("BAD_SCENARIO", `${name} is running: its disk cannot be replaced`, {
      hint: "Kill it first.",
    });
  }

  async rotDisk(name: string, offsets: readonly number[]): Promise<Micros> {
    for (const offset of offsets) this.#host(name).rawDisk().rot(offset);
    return this.now();
  }

  async operator(name: string, command: OperatorCommand): Promise<Micros> {
    const host = this.#livingHost(name);
    const at = this.now();
    const wallMs = Math.floor(at / 1_000);
    host.operate(command.op === "force-boot" ? { ...command, wallMs } : command);
    return at;
  }

  override async quiesce(): Promise<void> {
    await super.quiesce();
    for (const host of this.#cluster.hosts.values()) host.hold("frozen");
  }

  override async release(): Promise<void> {
    await super.release();
    for (const host of this.#cluster.hosts.values()) {
      host.end("frozen");
      host.end("quiesced");
    }
    for (const link of this.#cluster.links.values()) {
      for (const name of this.topology.hosts) link.resumed(name);
    }
  }

  disks(): readonly DiskSource[] {
    return [...this.#cluster.hosts.values()].map((host) => host.disk());
  }

  #host(name: string): SimHost {
    const host = this.#cluster.hosts.get(name);
    if (host !== undefined) return host;
    throw new HarnessError("BAD_SCENARIO", `${name} is no host`, {
      hint: `Use ${this.topology.hosts.join(", ")}, or a word like "active".`,
    });
  }

  #livingHost(name: string): SimHost {
    const host = this.#host(name);
    if (host.isAlive()) return host;
    throw new HarnessError("BAD_SCENARIO", `${name} is dead`, { hint: "Start it first." });
  }
}
