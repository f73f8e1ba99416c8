/** The containers and networks of a stack, as a test bed. */
import { join } from "node:path";
import { invariant } from "../../../../node/core/invariant.ts";
import { createEventLog } from "../../../bed/local/event-log.ts";
import { startRunClock } from "../../../bed/local/run-clock.ts";
import { asRunEvent, type FieldsOf } from "../../../record/events.ts";
import type { EventName, Micros, RunEvent } from "../../../record/types.ts";
import type { Bed, RealFacilities } from "../../../rig/bed.ts";
import type { Address } from "../../../rig/connection.ts";
import type {
  CutKind,
  Direction,
  LinkDelay,
  ProcessExit,
  SystemSpec,
  Topology,
} from "../../../rig/rig.ts";
import { requireAlive } from "../../../rig/targets.ts";
import { HarnessError } from "../../../support/errors.ts";
import { Containers } from "../engine/containers.ts";
import type { StackProject } from "../engine/project.ts";
import type { Stack } from "../file/stack.ts";
import { StackLinks } from "../network/links.ts";
import type { StackNetwork } from "../network/network.ts";
import { optionsOf, type StackOptions } from "../setup/options.ts";
import { topologyOf } from "../setup/topology.ts";

const POLL_MS = 5;

export class StackBed implements Bed {
  /** The harness runs on this machine, not in a controller container. */
  readonly bed = "local";
  readonly project: StackProject;
  readonly stack: Stack;
  readonly options: StackOptions;
  readonly topology: Topology;
  readonly containers: Containers;
  readonly real: RealFacilities;
  readonly log = createEventLog();
  proxy = "";
  readonly #clock = startRunClock();
  readonly #spec: SystemSpec;
  #wired: { readonly network: StackNetwork; links?: StackLinks } | null = null;
  #broken: Error | null = null;
  #ending: Promise<readonly string[]> | null = null;

  constructor(project: StackProject, spec: SystemSpec, runDir: string, control: Address) {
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
    this.real = {
      runDir,
      privateDir: join(project.folder, "private"),
      number: 0,
      control,
      geography: () => this.links.geography,
      move: (to) => this.links.move(to).then(() => this.links.calibrate()),
      calibrate: () => this.links.calibrate(),
    };
  }

  get network(): StackNetwork {
    invariant(this.#wired !== null, "the holders run before the nodes");
    return this.#wired.network;
  }

  get links(): StackLinks {
    invariant(this.#wired?.links !== undefined, "the holders run before the nodes");
    return this.#wired.links;
  }

  /** Takes over the running holders, and gives the links their distances. */
  async wire(network: StackNetwork, clients: readonly string[]): Promise<void> {
    this.#wired = { network };
    if (this.#ending !== null) network.close();
    this.proxy = `toxiproxy ${await network.wire(clients, (error) => this.breakBy(error))}`;
    this.#wired.links = new StackLinks(this.topology, this.#spec, (it) => network.holderOf(it));
    await this.links.move(this.#spec);
  }

  /** An error whose text may come from a service. */
  redacted(error: unknown): unknown {
    if (error instanceof Error) error.message = this.stack.redact(error.message);
    return error;
  }

  /** Every wait and every fault throws this error from now on. */
  breakBy(error: unknown): void {
    if (this.#ending !== null) return;
    this.#broken ??= error instanceof Error ? error : new Error(String(error));
    this.log.wake();
  }

  throwIfBroken(): void {
    if (this.#broken !== null) throw this.#broken;
  }

  now(): Micros {
    return this.#clock.now();
  }

  async until(at: Micros): Promise<void> {
    await this.waitFor(() => false, at);
  }

  async waitFor(condition: () => boolean, deadline: Micros): Promise<boolean> {
    for (;;) {
      this.throwIfBroken();
      if (condition()) return true;
      const left = deadline - this.now();
      if (left <= 0) return false;
      await this.log.next(Math.min(POLL_MS, Math.ceil(left / 1_000)));
    }
  }

  events(): readonly RunEvent[] {
    return this.log.events;
  }

  report<Name extends EventName>(what: Name, fields: FieldsOf<Name>): void {
    this.log.add(asRunEvent({ ...fields, at: this.now(), source: "harness", what }));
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

  cut(links: readonly string[], kind: CutKind, direction: Direction): Promise<Micros> {
    return this.#inject(() => this.links.cut(links, kind, direction));
  }

  async mend(links: readonly string[]): Promise<void> {
    await this.links.mend(links);
    this.containers.doubt();
  }

  stopped(link: string): number {
    return this.links.stopped(link);
  }

  delay(links: readonly string[], by: LinkDelay, direction: Direction): Promise<Micros> {
    return this.#inject(() => this.links.delay(links, by, direction));
  }

  undelay(links: readonly string[]): Promise<void> {
    return this.links.undelay(links);
  }

  delayed(link: string): number {
    return this.links.delayed(link);
  }

  roundTrips(link: string, count: number): Promise<readonly number[]> {
    return this.links.roundTrips(link, count).catch((cause: unknown) => {
      const hint = "Heal the link first.";
      throw new HarnessError("PROXY_FAILED", `no reply to a ping on ${link}`, { hint, cause });
    });
  }

  teardown(): Promise<readonly string[]> {
    this.#ending ??= (async () => {
      await this.containers.close(this.real.runDir);
      this.#wired?.network.close();
      return this.project.remove();
    })();
    return this.#ending;
  }

  async #inject(act: () => Promise<void>): Promise<Micros> {
    this.throwIfBroken();
    const at = this.now();
    this.containers.hasFault = true;
    await act();
    return at;
  }
}
