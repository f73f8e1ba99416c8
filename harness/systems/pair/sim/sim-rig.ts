import { isDeepStrictEqual } from "node:util";
import { invariant } from "../../../../node/core/invariant.ts";
import type { HostPeek } from "../../../../node/core/pair/host/peek.ts";
import type { QuorumRecord } from "../../../../node/core/quorum/messages.ts";
import type { Draws } from "../../../bed/sim/draws.ts";
import { SimBed, type SimBedOptions } from "../../../bed/sim/sim-bed.ts";
import type { SparseBytes } from "../../../bed/sim/sparse-bytes.ts";
import { drawsOf, millis, type World } from "../../../bed/sim/world.ts";
import { vmName } from "../../../record/by-vm.ts";
import type { HistoryLine, Micros } from "../../../record/types.ts";
import type {
  BrokenDisks,
  ClusterSpec,
  DiskSource,
  Hardware,
  OperatorCommand,
  PairRig,
  SavedDisk,
} from "../../../rig/rig.ts";
import { HarnessError } from "../../../support/errors.ts";
import { hasWantedRedundancy } from "../pair-state.ts";
import type { Cluster } from "./cluster.ts";
import type { SimHost } from "./sim-host.ts";
import { SimMachines } from "./sim-machines.ts";

/** The rig, with the simulator's extra introspection. */
export interface SimRigMore extends PairRig {
  readonly bed: "sim";
  readonly history: readonly HistoryLine[];
  /** Rare branches of the core, by name: how often. */
  readonly marks: ReadonlyMap<string, number>;
  /** A look inside a host's core, for tests; null: no process. */
  peek(host: string, vm?: string): HostPeek | null;
  /** Clock steps so far. */
  readonly steps: number;
}

export interface SimRigOptions extends SimBedOptions {
  readonly spec: ClusterSpec;
  /** The share of host kills that fall between two effects of a step. */
  readonly killAtEffectPerMille: number;
}

/** A host steps at every tick, and every period of the probe brings a write. */
const ARMED_KILL_MAX_US = millis(25);
/** A beat is half of the longest round trip of the preset. */
const QUIET_BEATS = 4;

/** The pair on the simulated bed. */
export class SimRig extends SimBed implements SimRigMore {
  readonly #cluster: Cluster;
  readonly #options: SimRigOptions;
  readonly #kills: Draws;
  readonly #saved = new Map<SavedDisk, readonly SparseBytes[]>();
  readonly #backups = new Map<SavedDisk, readonly QuorumRecord[]>();

  constructor(world: World, cluster: Cluster, options: SimRigOptions) {
    super(world, cluster, options);
    this.#cluster = cluster;
    this.#options = options;
    this.#kills = drawsOf(world, "kills");
    this.quietUs += QUIET_BEATS * millis(cluster.timing.beat);
  }

  readonly #machines = new Map<string, SimMachines>();
  readonly machines = this.machinesOf(vmName(0));

  machinesOf(vm: string): SimMachines {
    const machines =
      this.#machines.get(vm) ??
      new SimMachines({
        any: (name) => this.#host(name, vm),
        living: (name) => this.#livingHost(name, vm),
        now: () => this.now(),
      });
    this.#machines.set(vm, machines);
    return machines;
  }

  readonly brokenDisks: BrokenDisks = {
    set: (name, fault) => {
      // The offsets of a misdirected write refer to the first VM's file.
      const hit = fault.kind === "misdirected" ? [this.#host(name)] : this.#allOn(name);
      for (const host of hit) host.rawDisk().setFault(fault);
      return Promise.resolve(this.now());
    },
    bitten: (name) => this.#allOn(name).reduce((sum, host) => sum + host.rawDisk().bitten(), 0),
  };

  readonly hardware: Hardware = {
    setClock: async (name, fault) => {
      for (const { clock } of this.#allOn(name)) clock.setFault(fault, this.now());
      return this.now();
    },
    clockError: (name) => this.#host(name).clock.lastError(),
    swapDisk: async (name) => {
      for (const host of this.#allOn(name)) host.rawDisk().swap();
    },
    saveStore: async (name) => {
      const backup: SavedDisk = { host: name, at: this.now() };
      this.#backups.set(backup, this.#cluster.services.get(name)?.durable() ?? []);
      return backup;
    },
    restoreStore: async (backup) => {
      const service = this.#cluster.services.get(backup.host);
      const records = this.#backups.get(backup);
      invariant(service !== undefined && records !== undefined, "the backup is of this run");
      const isChanged = !isDeepStrictEqual(service.durable(), records);
      service.restore(records);
      return isChanged;
    },
  };

  peek(host: string, vm: string = vmName(0)): HostPeek | null {
    return this.#find(host, vm)?.core()?.peek() ?? null;
  }

  isRedundant(vm?: string): boolean {
    return hasWantedRedundancy(this, this.#options.spec, vm);
  }

  override kill(...names: readonly string[]): Promise<Micros> {
    this.#killInsideStep(names);
    return super.kill(...names);
  }

  /** Sometimes kills the first process, if it is a host, in mid-step. The others die with it. */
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
    for (const { world } of this.#cluster.vms) this.#livingHost(name, world.vm).hold("paused");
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
    this.#saved.set(
      saved,
      this.#allOn(name).map((host) => host.rawDisk().save()),
    );
    return saved;
  }

  async replaceDisk(name: string, by: SavedDisk | null, vm?: string): Promise<number> {
    const host = this.#host(name, vm);
    const content = by === null ? null : this.#saved.get(by);
    invariant(content !== undefined, "an image is put back into the run that it was made in");
    if (!host.isAlive()) {
      return this.#allOn(name)
        .map((each, index) =>
          vm === undefined || each === host ? each.replaceDisk(content?.[index] ?? null) : 0,
        )
        .reduce((sum, blocks) => sum + blocks, 0);
    }
    throw new HarnessError("BAD_SCENARIO", `${name} is running: its disk cannot be replaced`, {
      hint: "Kill it first.",
    });
  }

  async rotDisk(name: string, offsets: readonly number[], vm?: string): Promise<Micros> {
    for (const offset of offsets) this.#host(name, vm).rawDisk().rot(offset);
    return this.now();
  }

  async operator(name: string, command: OperatorCommand, vm?: string): Promise<Micros> {
    const host = this.#livingHost(name, vm);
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
      for (const name of this.#cluster.hosts.keys()) link.resumed(name);
    }
  }

  disks(vm?: string): readonly DiskSource[] {
    return this.topology.hosts.map((name) => this.#host(name, vm).disk());
  }

  /** Every VM's part of a host. */
  #allOn(name: string): readonly SimHost[] {
    return this.#cluster.vms.map(({ world }) => this.#host(name, world.vm));
  }

  #find(name: string, vm: string): SimHost | undefined {
    return this.#cluster.vms.find(({ world }) => world.vm === vm)?.hosts.get(name);
  }

  #host(name: string, vm: string = vmName(0)): SimHost {
    const host = this.#find(name, vm);
    if (host !== undefined) return host;
    throw new HarnessError("BAD_SCENARIO", `${name} is no host`, {
      hint: `Use ${this.topology.hosts.join(", ")}, or a word like "active".`,
    });
  }

  #livingHost(name: string, vm?: string): SimHost {
    const host = this.#host(name, vm);
    if (host.isAlive()) return host;
    throw new HarnessError("BAD_SCENARIO", `${name} is dead`, { hint: "Start it first." });
  }
}
