/**
 * The test bed `sim`: a deterministic, single-threaded simulator. It offers the same waits and
 * faults as the beds of real processes, in virtual time. A system builds its simulated nodes and
 * links on `world`, and passes them to `bringUp`.
 */

import { join } from "node:path";
import { setImmediate } from "node:timers/promises";
import { invariant } from "../../../node/core/invariant.ts";
import type { FieldsOf } from "../../record/events.ts";
import { RUN_FILES } from "../../record/run-folder.ts";
import { HISTORY_SCHEMA } from "../../record/schemas.ts";
import type { EventName, HistoryLine, Micros, RunEvent } from "../../record/types.ts";
import { openHistory } from "../../record/writer.ts";
import type { Bed, Carried, Simulator } from "../../rig/bed.ts";
import type { CutKind, Direction, LinkDelay, ProcessExit } from "../../rig/rig.ts";
import { noProcess, requireAlive } from "../../rig/targets.ts";
import { HarnessError } from "../../support/errors.ts";
import type { AnyLink } from "./link.ts";
import { createWorld, millis, type SimProcess, type World, type WorldOptions } from "./world.ts";

export interface SimBedOptions extends WorldOptions {
  readonly scenario: string;
  /** Where the teardown writes the history. Null or empty: nowhere. */
  readonly runDir: string | null;
}

const QUIESCE_MAX_US = millis(20_000);
/** After this long without work, none can still be in flight. */
const QUIET_US = millis(20);
/** The most steps in one wait. More means that actions are rescheduled at one instant forever. */
const STEPS_MAX = 200_000_000;

/** Virtual time moves only inside these calls, and nothing depends on real time. */
export class SimBed implements Bed {
  readonly bed = "sim";
  readonly proxy = "none (sim)";
  readonly world: World;
  readonly simulator: Simulator = {
    steps: () => this.#steps,
    stopWhen: (isOver) => {
      this.#isOver = isOver;
    },
    charge: (link, sender, transfer, done) => this.#link(link).charge(sender, transfer, done),
  };
  /** Set when an invariant is violated. Time stops from then on. */
  isStopped = false;
  readonly #processes = new Map<string, SimProcess>();
  readonly #links = new Map<string, AnyLink>();
  readonly #exits: ProcessExit[] = [];
  readonly #runDir: string | null;
  /** Restarts by process. */
  readonly #lives = new Map<string, number>();
  #isOver: ((next: Micros) => boolean) | null = null;
  #steps = 0;
  #arePromisesPending = false;
  #isTornDown = false;

  constructor(options: SimBedOptions) {
    const { scenario, seed } = options;
    this.#runDir = options.runDir;
    this.world = createWorld(options, (name, status) => this.endedByItself(name, status));
    this.world.log.record({ type: "header", schema: HISTORY_SCHEMA, scenario, seed });
  }

  /** Takes a system's nodes and links, and starts the nodes in their order. */
  bringUp(processes: readonly SimProcess[], links: readonly AnyLink[]): void {
    for (const link of links) this.#links.set(link.id, link);
    for (const process of processes) this.#processes.set(process.name, process);
    for (const process of processes) process.start();
  }

  /** A process has begun to accept and dial connections. */
  ready(name: string): void {
    for (const link of this.#links.values()) link.ready(name);
  }

  /** Processes that were paused read their connections again. */
  resumed(...names: readonly string[]): void {
    for (const link of this.#links.values()) for (const name of names) link.resumed(name);
  }

  get history(): readonly HistoryLine[] {
    return this.world.log.history;
  }

  get marks(): ReadonlyMap<string, number> {
    return this.world.log.marks;
  }

  now(): Micros {
    return this.world.clock.now();
  }

  async until(at: Micros): Promise<void> {
    await this.waitFor(() => false, at);
  }

  async waitFor(condition: () => boolean, deadline: Micros): Promise<boolean> {
    for (;;) {
      const isMet = this.runUntil(() => this.#arePromisesPending || condition(), deadline);
      if (!isMet || !this.#arePromisesPending) return isMet;
      this.#arePromisesPending = false;
      await setImmediate();
    }
  }

  /** Makes `waitFor` run all promise callbacks before the next step, as a workload's code needs. */
  awaitPromises(): void {
    this.#arePromisesPending = true;
  }

  events(): readonly RunEvent[] {
    return this.world.log.events;
  }

  report<Name extends EventName>(what: Name, fields: FieldsOf<Name>): void {
    this.world.log.report("harness", what, fields);
  }

  async kill(...names: readonly string[]): Promise<Micros> {
    const processes = names.map((name) => this.#process(name));
    const at = this.now();
    for (const process of processes) process.kill();
    for (const name of names)
      this.#ended(name, { status: null, signal: "SIGKILL", expected: true });
    return at;
  }

  /** Ends the run at the first violated invariant. */
  violated(name: string, detail: string, log: World["log"] = this.world.log): void {
    if (this.isStopped) return;
    log.report("invariant", "violation", { name, detail });
    this.isStopped = true;
  }

  /** A process exited on its own. */
  endedByItself(name: string, status: number): void {
    this.#process(name).kill();
    this.#ended(name, { status, signal: null, expected: false });
  }

  /** Called once per incarnation. */
  #ended(name: string, how: Omit<ProcessExit, "process">): void {
    const life = this.#lives.get(name) ?? 0;
    if (this.#exits.filter(({ process }) => process === name).length > life) return;
    const exit: ProcessExit = { process: name, ...how };
    this.#exits.push(exit);
    for (const link of this.#links.values()) link.died(name);
    this.report("exit", { ...exit });
  }

  async start(name: string): Promise<Micros> {
    const process = this.#process(name);
    const at = this.now();
    if (process.isAlive()) return at;
    this.#lives.set(name, (this.#lives.get(name) ?? 0) + 1);
    process.start();
    return at;
  }

  async pause(name: string): Promise<Micros> {
    const process = this.#process(name);
    requireAlive(this, name);
    if (process.pause === undefined) {
      const hint = "Name a running host.";
      throw new HarnessError("BAD_SCENARIO", `${name} cannot be paused`, { hint });
    }
    process.pause();
    return this.now();
  }

  async resume(name: string): Promise<void> {
    if (!this.isPaused(name)) return;
    this.#process(name).resume?.();
    this.resumed(name);
  }

  isPaused(name: string): boolean {
    return this.#processes.get(name)?.isPaused?.() ?? false;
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

  async carried(link: string): Promise<Carried> {
    return this.#link(link).carried();
  }

  async roundTrips(link: string, count: number): Promise<readonly number[]> {
    return Array.from({ length: count }, () => this.#link(link).roundTrip() / 1_000);
  }

  /** Returns once all processes have been idle for a while, and for `inFlightUs` more. */
  async quiesce(inFlightUs: Micros): Promise<void> {
    const processes = [...this.#processes.values()].filter((process) => process.isAlive());
    for (const process of processes) process.quiesce?.();
    let busyAt = this.now();
    const areQuiet = (): boolean => {
      if (!processes.every((process) => process.isQuiet?.() ?? true)) busyAt = this.now();
      return this.now() - busyAt >= QUIET_US + inFlightUs;
    };
    const isDone = this.runUntil(areQuiet, this.now() + QUIESCE_MAX_US);
    if (!isDone && !this.isStopped) this.report("not-quiet", { withinUs: QUIESCE_MAX_US });
  }

  async release(): Promise<void> {
    for (const process of this.#processes.values()) process.release?.();
  }

  exits(): readonly ProcessExit[] {
    return this.#exits;
  }

  async teardown(): Promise<readonly string[]> {
    if (this.#isTornDown) return [];
    this.#isTornDown = true;
    const runDir = this.#runDir;
    if (runDir === null || runDir === "") return [];
    const history = openHistory(join(runDir, RUN_FILES.history));
    for (const line of this.history) history.write(line);
    history.close();
    return [];
  }

  /** As `waitFor`, without yielding to the event loop. */
  runUntil(condition: () => boolean, deadline: Micros): boolean {
    const { clock } = this.world;
    const isOver = this.#isOver;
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
      this.#steps += 1;
    }
  }

  #process(name: string): SimProcess {
    const process = this.#processes.get(name);
    if (process !== undefined) return process;
    throw noProcess(name, this.#processes.keys());
  }

  #link(id: string): AnyLink {
    const link = this.#links.get(id);
    if (link !== undefined) return link;
    const names = [...this.#links.keys()].join(", ");
    throw new HarnessError("BAD_SCENARIO", `there is no link "${id}"`, { hint: `Use ${names}.` });
  }
}
