import { join } from "node:path";
import { invariant } from "../../../node/core/invariant.ts";
import { RUN_FILES } from "../../record/run-folder.ts";
import type { EventName, HistoryLine, Micros, RunEvent } from "../../record/types.ts";
import { RECORD_SCHEMA } from "../../record/types.ts";
import { openHistory } from "../../record/writer.ts";
import type {
  CutKind,
  Direction,
  HostView,
  LinkDelay,
  ProcessExit,
  Rig,
  TargetWord,
  Topology,
  Workload,
  WorkloadSpec,
} from "../../rig/rig.ts";
import { resolveTarget } from "../../rig/targets.ts";
import { HarnessError } from "../../support/errors.ts";
import type { SimSwitch } from "../../systems/vm/sim/sim-switch.ts";
import { startSimWorkload } from "../../systems/vm/sim/sim-workload.ts";
import { switchesOf } from "../../workload/places.ts";
import type { Draws } from "./draws.ts";
import type { AnyLink } from "./link.ts";
import { drawsOf, millis, type SimProcess, type World } from "./world.ts";

export interface SimNodes {
  readonly topology: Topology;
  readonly processes: ReadonlyMap<string, SimProcess>;
  readonly links: ReadonlyMap<string, AnyLink>;
  /** What clients connect to, by the names in `topology.switches`. */
  readonly switches: ReadonlyMap<string, SimSwitch>;
}

export interface SimBedOptions {
  readonly scenario: string;
  /** Where the teardown writes the history. Null or empty: nowhere. */
  readonly runDir: string | null;
  /** Default 10. */
  readonly probePeriodMs?: number;
}

const QUIESCE_MAX_US = millis(20_000);
/** After this long without work, none can still be in flight. */
const QUIET_US = millis(20);
/** Steps of one call: beyond it something plans at one instant for ever. */
const STEPS_MAX = 200_000_000;

/** Virtual time moves only inside these calls, and nothing depends on real time. */
export abstract class SimBed implements Rig {
  readonly bed = "sim";
  readonly proxy = "none (sim)";
  readonly topology: Topology;
  readonly exited: ProcessExit[] = [];
  /** Set when an invariant is violated. Time stops from then on. */
  isStopped = false;
  steps = 0;
  /** How long all processes must be idle before `quiesce` returns. */
  protected quietUs = QUIET_US;
  /** Asked before anything happens at `next`. Once it is true, time stops. */
  isOver: ((next: Micros) => boolean) | null = null;
  protected inFlightWrites: () => number = () => 0;
  readonly #world: World;
  readonly #cluster: SimNodes;
  readonly #options: SimBedOptions;
  readonly #targets: Draws;
  /** Restarts by process. */
  readonly #lives = new Map<string, number>();
  #isTornDown = false;
  #workloads = 0;

  constructor(world: World, cluster: SimNodes, options: SimBedOptions) {
    this.#world = world;
    this.#cluster = cluster;
    this.#options = options;
    this.topology = cluster.topology;
    this.#targets = drawsOf(world, "targets");
    const { scenario } = options;
    world.log.record({ type: "header", schema: RECORD_SCHEMA, scenario, seed: world.seed });
  }

  abstract isRedundant(vm?: string): boolean;

  get history(): readonly HistoryLine[] {
    return this.#world.log.history;
  }

  get marks(): ReadonlyMap<string, number> {
    return this.#world.log.marks;
  }

  now(): Micros {
    return this.#world.clock.now();
  }

  async until(at: Micros): Promise<void> {
    this.runUntil(() => false, at);
  }

  async waitFor(condition: () => boolean, deadline: Micros): Promise<boolean> {
    return this.runUntil(condition, deadline);
  }

  hosts(vm?: string): readonly HostView[] {
    return this.#world.log.views.views((host) => this.alive(host), vm);
  }

  resolve(target: TargetWord, vm?: string): string {
    return resolveTarget(target, {
      topology: this.topology,
      active: this.#world.log.views.active((host) => this.alive(host), vm),
      random: this.#targets,
      named: (name) => this.#process(name).name,
    });
  }

  events(): readonly RunEvent[] {
    return this.#world.log.events;
  }

  report(what: EventName, fields: Readonly<Record<string, unknown>>): void {
    this.#world.log.report("harness", what, fields);
  }

  async kill(...names: readonly string[]): Promise<Micros> {
    const processes = names.map((name) => this.#process(name));
    const at = this.now();
    for (const process of processes) process.kill();
    for (const name of names)
      this.#ended(name, { status: null, signal: "SIGKILL", expected: true });
    return at;
  }

  /** A process exited on its own. */
  endedByItself(name: string, status: number): void {
    this.#process(name).kill();
    this.#ended(name, { status, signal: null, expected: false });
  }

  /** Called once per incarnation. */
  #ended(name: string, how: Omit<ProcessExit, "process">): void {
    const life = this.#lives.get(name) ?? 0;
    if (this.exited.filter(({ process }) => process === name).length > life) return;
    const exit: ProcessExit = { process: name, ...how };
    this.exited.push(exit);
    for (const link of this.#cluster.links.values()) link.died(name);
    this.report("exit", { ...exit });
  }

  async start(name: string): Promise<Micros> {
    const process = this.#process(name);
    const at = this.now();
    if (process.isAlive()) return at;
    this.#lives.set(name, (this.#lives.get(name) ?? 0) + 1);
    this.#world.log.views.begin(name);
    process.start();
    return at;
  }

  async pause(name: string): Promise<Micros> {
    const process = this.#process(name);
    if (process.pause === undefined || !process.isAlive()) {
      const why = process.isAlive() ? "cannot be paused" : "is dead";
      throw new HarnessError("BAD_SCENARIO", `${name} ${why}`, { hint: "Name a running host." });
    }
    process.pause();
    return this.now();
  }

  async resume(name: string): Promise<void> {
    if (!this.isPaused(name)) return;
    this.#process(name).resume?.();
    for (const link of this.#cluster.links.values()) link.resumed(name);
  }

  isPaused(name: string): boolean {
    return this.#cluster.processes.get(name)?.isPaused?.() ?? false;
  }

  alive(name: string): boolean {
    return this.#process(name).isAlive();
  }

  async cut(links: readonly string[], kind: CutKind, direction: Direction): Promise<Micros> {
    if (kind === "refuse" && direction !== "both") {
      throw new HarnessError("BAD_SCENARIO", `a refused link has no direction: ${direction}`, {
        hint: 'Cut "both", or use "blackhole" or "jam".',
      });
    }
    const at = this.now();
    for (const link of links.map((id) => this.#link(id))) link.cut(kind, direction);
    return at;
  }

  async mend(links: readonly string[]): Promise<void> {
    for (const link of links.map((id) => this.#link(id))) link.mend();
  }

  stopped(link: string): number {
    return this.#link(link).stopped();
  }

  async delay(links: readonly string[], by: LinkDelay, direction: Direction): Promise<Micros> {
    const at = this.now();
    for (const link of links.map((id) => this.#link(id))) link.delay(by, direction);
    return at;
  }

  async undelay(links: readonly string[]): Promise<void> {
    for (const link of links.map((id) => this.#link(id))) link.undelay();
  }

  delayed(link: string): number {
    return this.#link(link).delayed();
  }

  async startWorkload(spec: WorkloadSpec): Promise<Workload> {
    this.#workloads += 1;
    invariant(this.#workloads === 1, "a run has one workload: it has one history");
    const targets = switchesOf(spec, this.topology).flatMap((site) => {
      const target = this.#cluster.switches.get(site);
      invariant(target !== undefined, "every site has its switch");
      return (this.topology.vms ?? [undefined]).map((vm) => ({ site, vm, target }));
    });
    const workload = startSimWorkload(this.#world, {
      spec,
      targets,
      runUntil: (condition, deadline) => this.runUntil(condition, deadline),
      probePeriodUs: millis(this.#options.probePeriodMs ?? 10),
    });
    this.inFlightWrites = () => workload.inFlightWrites();
    return workload;
  }

  async quiesce(): Promise<void> {
    const processes = [...this.#cluster.processes.values()].filter((process) => process.isAlive());
    for (const process of processes) process.quiesce();
    let busyAt = this.now();
    const areQuiet = (): boolean => {
      if (!processes.every((process) => process.isQuiet())) busyAt = this.now();
      return this.now() - busyAt >= this.quietUs;
    };
    const isDone = this.runUntil(areQuiet, this.now() + QUIESCE_MAX_US);
    if (!isDone && !this.isStopped) this.report("not-quiet", { withinUs: QUIESCE_MAX_US });
  }

  async release(): Promise<void> {
    for (const process of this.#cluster.processes.values()) process.release?.();
  }

  exits(): readonly ProcessExit[] {
    return this.exited;
  }

  async teardown(): Promise<readonly string[]> {
    if (this.#isTornDown) return [];
    this.#isTornDown = true;
    const { runDir } = this.#options;
    if (runDir === null || runDir === "") return [];
    const history = openHistory(join(runDir, RUN_FILES.history));
    for (const line of this.history) history.write(line);
    history.close();
    return [];
  }

  protected runUntil(condition: () => boolean, deadline: Micros): boolean {
    const { clock } = this.#world;
    const { isOver } = this;
    for (let count = 0; ; count += 1) {
      const due = Math.min(clock.next() ?? deadline, deadline);
      if (isOver?.(due) === true) this.isStopped = true;
      if (this.isStopped) return false;
      if (condition()) return true;
      const next = clock.next();
      if (next === null || next > deadline) {
        if (deadline > clock.now()) clock.moveTo(deadline);
        return false;
      }
      invariant(count < STEPS_MAX, "a run comes to its deadline");
      clock.step();
      this.steps += 1;
    }
  }

  #process(name: string): SimProcess {
    const process = this.#cluster.processes.get(name);
    if (process !== undefined) return process;
    const names = [...this.#cluster.processes.keys()].join(", ");
    throw new HarnessError("BAD_SCENARIO", `there is no process "${name}"`, {
      hint: `Use ${names}, or a word like "active".`,
    });
  }

  #link(id: string): AnyLink {
    const link = this.#cluster.links.get(id);
    if (link !== undefined) return link;
    const names = [...this.#cluster.links.keys()].join(", ");
    throw new HarnessError("BAD_SCENARIO", `there is no link "${id}"`, { hint: `Use ${names}.` });
  }
}
