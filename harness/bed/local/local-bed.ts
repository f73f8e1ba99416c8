import { invariant } from "../../../node/core/invariant.ts";
import type { Endpoint } from "../../../node/ports/process-file.ts";
import { concerns } from "../../record/by-vm.ts";
import type { EventName, Micros, RunEvent } from "../../record/types.ts";
import type {
  ClientAddress,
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
import { recoveryHostsOf } from "../../systems/pair/dr/dr-site.ts";
import { startAgain } from "../../systems/vm/real/start-process.ts";
import { startWorkloadProcess } from "../../systems/vm/real/workload-process.ts";
import { forkRandom, type Random } from "../../workload/forked-random.ts";
import { switchesOf } from "../../workload/places.ts";
import { waitForEnd } from "../process/child.ts";
import { LocalLinks } from "./local-links.ts";
import type { LocalRun } from "./local-run.ts";

/** Poll interval for conditions that change without an event. */
const POLL_MS = 5;
const KILL_DEADLINE_MS = 2_000;
const QUIESCE_DEADLINE_MS = 5_000;

export abstract class LocalBed implements Rig {
  readonly bed: "local" | "compose";
  readonly topology: Topology;
  readonly proxy: string;
  protected readonly run: LocalRun;
  readonly #links: LocalLinks;
  readonly #random: Random;
  #workloads = 0;

  constructor(run: LocalRun) {
    this.run = run;
    this.bed = run.supervisor.bed;
    this.topology = { ...run.plan.topology, quorumSite: run.spec.quorumSite };
    this.proxy = run.proxyName;
    this.#links = new LocalLinks(run);
    this.#random = forkRandom(run.spec.seed, "targets");
  }

  abstract isRedundant(vm?: string): boolean;

  hasRepliedSince(at: Micros): boolean {
    return this.run.plan.vms.every((vm) => {
      const last = this.events().findLast(
        (event) => event.what === "outputs" && concerns(event, vm),
      );
      return last !== undefined && Number(last["lastAtUs"]) > at;
    });
  }

  clients(vm: string = this.vm): readonly ClientAddress[] {
    return [...this.run.plan.clients]
      .filter(([key]) => key.endsWith(`/${vm}`))
      .map(([key, at]) => ({
        site: key.split("/")[0] ?? "",
        ...at,
      }));
  }

  /** The control endpoint of a live cluster. */
  get control(): Endpoint {
    return this.run.plan.clusterControl;
  }

  /** Folder of the run's record. */
  get runDir(): string {
    return this.run.runDir;
  }

  /** The first VM's name, as used in operator commands. */
  get vm(): string {
    const [vm] = this.run.plan.vms;
    invariant(vm !== undefined, "a cluster has a VM");
    return vm;
  }

  /** Readable only by its owner. Removed when the run ends, even if the harness is killed. */
  get privateDir(): string {
    return this.run.privateDir;
  }

  get number(): number {
    return this.run.plan.number;
  }

  /** Reads and changes the distance between the sites. */
  get links(): Pick<LocalLinks, "geography" | "move"> {
    return this.#links;
  }

  now(): Micros {
    return this.run.clock.now();
  }

  async until(at: Micros): Promise<void> {
    for (let left = at - this.now(); left > 0; left = at - this.now()) {
      this.run.throwIfBroken();
      await this.run.log.next(Math.ceil(left / 1_000));
    }
  }

  async waitFor(condition: () => boolean, deadline: Micros): Promise<boolean> {
    for (;;) {
      this.run.throwIfBroken();
      if (condition()) return true;
      const left = deadline - this.now();
      if (left <= 0) return false;
      await this.run.log.next(Math.min(POLL_MS, Math.ceil(left / 1_000)));
    }
  }

  hosts(vm?: string): readonly HostView[] {
    return this.run.views.views((host) => this.alive(host), vm);
  }

  resolve(target: TargetWord, vm?: string): string {
    return resolveTarget(target, {
      topology: this.topology,
      active: this.active(vm),
      random: this.#random,
      named: (name) => this.run.child(name).name,
    });
  }

  protected active(vm?: string): string | null {
    return this.run.views.active((host) => this.alive(host), vm);
  }

  get unloggedLag(): RunEvent | null {
    return this.run.unloggedLag;
  }

  events(): readonly RunEvent[] {
    return this.run.log.events;
  }

  report(what: EventName, fields: Readonly<Record<string, unknown>>): void {
    this.run.report(what, fields);
  }

  async kill(...processes: readonly string[]): Promise<Micros> {
    const children = processes.map((name) => this.run.child(name));
    const at = this.now();
    for (const child of children) child.kill();
    const ends = await Promise.all(children.map((child) => waitForEnd(child, KILL_DEADLINE_MS)));
    const alive = children.find((_, index) => ends[index] === false);
    if (alive === undefined) return at;
    const message = `${alive.name} (${alive.pid}) still runs ${KILL_DEADLINE_MS} ms after SIGKILL`;
    throw new HarnessError("LEFTOVERS", message, {
      hint: "Look for a process in state D: its disk does not answer.",
    });
  }

  async start(name: string): Promise<Micros> {
    this.run.throwIfBroken();
    const at = this.now();
    if (!this.alive(name)) await startAgain(this.run, name);
    return at;
  }

  async pause(name: string): Promise<Micros> {
    this.run.throwIfBroken();
    this.throwIfDead(name);
    return this.run.standStill(name);
  }

  resume(name: string): Promise<void> {
    return this.run.goOn(name);
  }

  isPaused(name: string): boolean {
    const child = this.run.child(name);
    return child.exit() === null && this.run.supervisor.isPaused(child);
  }

  alive(process: string): boolean {
    return this.run.child(process).exit() === null;
  }

  async cut(links: readonly string[], kind: CutKind, direction: Direction): Promise<Micros> {
    this.run.throwIfBroken();
    return this.#links.cut(links, kind, direction);
  }

  mend(links: readonly string[]): Promise<void> {
    return this.#links.mend(links);
  }

  stopped(link: string): number {
    return this.#links.stopped(link);
  }

  async delay(links: readonly string[], by: LinkDelay, direction: Direction): Promise<Micros> {
    this.run.throwIfBroken();
    return this.#links.delay(links, by, direction);
  }

  undelay(links: readonly string[]): Promise<void> {
    return this.#links.undelay(links);
  }

  roundTrips(link: string, count: number): Promise<readonly number[]> {
    return this.#links.roundTrips(link, count);
  }

  delayed(link: string): number {
    return this.#links.delayed(link);
  }

  async startWorkload(spec: WorkloadSpec): Promise<Workload> {
    this.run.throwIfBroken();
    this.#workloads += 1;
    invariant(this.#workloads === 1, "a run has one workload: it has one history");
    const { env, runDir, clock, scenario, plan } = this.run;
    const targets = switchesOf(spec, this.topology).flatMap((site) =>
      plan.vms.map((vm) => {
        const target = plan.clients.get(`${site}/${vm}`);
        invariant(target !== undefined, "a VM has an address at every site");
        return plan.vms.length > 1 ? { site, vm, target } : { site, target };
      }),
    );
    return startWorkloadProcess({
      command: this.run.commandOf("workload"),
      env,
      spec,
      targets,
      runDir,
      clock,
      scenario,
      seed: this.run.spec.seed,
      onSpawn: (child) => this.run.adopt(child),
      onChange: () => this.run.log.wake(),
    });
  }

  async quiesce(): Promise<void> {
    const { hosts, services, switches } = this.topology;
    // Hosts first, so that their last messages reach the others.
    await this.#askAll([...hosts, ...recoveryHostsOf(this.topology)], "quiesce");
    await this.#askAll([...services, ...switches], "quiesce");
  }

  async release(): Promise<void> {
    const { hosts, services, switches } = this.topology;
    await this.#askAll([...services, ...switches], "release");
    await this.#askAll([...hosts, ...recoveryHostsOf(this.topology)], "release");
  }

  async #askAll(names: readonly string[], kind: "quiesce" | "release"): Promise<void> {
    this.run.throwIfBroken();
    // A paused process would not reply until it resumes.
    const alive = names.filter((name) => this.alive(name) && !this.isPaused(name));
    await Promise.all(alive.map((name) => this.run.ask(name, { kind }, QUIESCE_DEADLINE_MS)));
  }

  exits(): readonly ProcessExit[] {
    return this.run.exits;
  }

  teardown(): Promise<readonly string[]> {
    this.#links.close();
    return this.run.teardown();
  }

  protected throwIfDead(name: string): void {
    if (this.alive(name)) return;
    throw new HarnessError("BAD_SCENARIO", `${name} is dead`, { hint: "Start it first." });
  }
}
