import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { invariant } from "../../../node/core/invariant.ts";
import type { ControlDone, ControlEvent } from "../../../node/wire/control.ts";
import { asRunEvent } from "../../record/events.ts";
import type { EventName, Micros, RunEvent } from "../../record/types.ts";
import { type ClusterSpec, type ProcessExit, WORKLOAD_PROCESS } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import { LocalHardware } from "../../systems/pair/real/local-hardware.ts";
import { createHostViews, type HostViews } from "../../systems/vm/host-views.ts";
import type { Asked, ControlClient } from "../../systems/vm/real/control-client.ts";
import { nameOfExit } from "../../systems/vm/real/ready.ts";
import type { RunFiles } from "../../systems/vm/real/run-files.ts";
import { type Child, lastLines, waitForEnd } from "../process/child.ts";
import type { StandStill } from "../process/stand-still.ts";
import type { Supervisor } from "../process/supervisor.ts";
import type { SpawnedProxy } from "../proxy/proxy-server.ts";
import type { AddressPlan } from "./address-plan.ts";
import { createEventLog, type EventLog } from "./event-log.ts";
import { findLeftovers } from "./leftovers.ts";
import type { RunClock } from "./run-clock.ts";

const END_DEADLINE_MS = 2_000;
/** Time for the workload to close its history. */
const WORKLOAD_GRACE_MS = 500;
/** A process that is ending closes its channel first. */
const EXIT_AFTER_LOSS_MS = 1_000;
const NOTHING: ControlDone["fields"] = {};

export interface Commands {
  readonly host: readonly string[];
  readonly quorum: readonly string[];
  readonly switch: readonly string[];
  readonly workload: readonly string[];
}

export interface LocalRunOptions {
  readonly spec: ClusterSpec;
  readonly runDir: string;
  readonly scenario: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: RunClock;
  readonly plan: AddressPlan;
  readonly supervisor: Supervisor;
  readonly commandOf: (role: keyof Commands) => readonly string[];
  /** Deadline from a process's spawn to its ready line. */
  readonly readyMs: number;
  /** A live cluster has no verdict, so events that only checkers need are dropped. */
  readonly isKept: boolean;
}

/** Owns a run's processes and events, and can stop them at any stage of startup. */
export class LocalRun {
  readonly spec: ClusterSpec;
  readonly runDir: string;
  readonly scenario: string;
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly clock: RunClock;
  readonly plan: AddressPlan;
  /** Removed when the run ends, for any reason. */
  readonly privateDir: string;
  readonly commandOf: (role: keyof Commands) => readonly string[];
  readonly readyMs: number;
  readonly supervisor: Supervisor;
  readonly log: EventLog = createEventLog();
  readonly views: HostViews;
  readonly hardware = new LocalHardware();
  readonly exits: ProcessExit[] = [];
  /** The proxy's name in records; empty until it responds. */
  proxyName = "";
  /** A live cluster logs only the last of consecutive lag reports, to bound its log. */
  unloggedLag: RunEvent | null = null;
  readonly #isKept: boolean;
  /** All incarnations by name, newest last. */
  readonly #children = new Map<string, Child[]>();
  readonly #controls = new Map<Child, ControlClient>();
  readonly #standing = new Map<Child, StandStill>();
  readonly #greetings = new WeakMap<Child, Promise<void>>();
  #images = 0;
  #files: RunFiles | null = null;
  #proxy: SpawnedProxy | null = null;
  #broken: Error | null = null;
  #ending: Promise<readonly string[]> | null = null;

  constructor(options: LocalRunOptions) {
    this.spec = options.spec;
    this.runDir = options.runDir;
    this.scenario = options.scenario;
    this.env = options.env;
    this.clock = options.clock;
    this.plan = options.plan;
    this.privateDir = join(options.runDir, ".private");
    this.commandOf = options.commandOf;
    this.readyMs = options.readyMs;
    this.views = createHostViews(this.plan.topology.hosts, this.plan.vms);
    this.#isKept = options.isKept;
    this.supervisor = options.supervisor;
    process.once("exit", this.#killAll);
  }

  get proxy(): SpawnedProxy {
    invariant(this.#proxy !== null, "the proxy is started before it is used");
    return this.#proxy;
  }

  get files(): RunFiles {
    invariant(this.#files !== null, "files are written before a process reads them");
    return this.#files;
  }

  useFiles(files: RunFiles): void {
    this.#files = files;
  }

  /** Takes ownership of the proxy. If it exits before the teardown, the run is broken. */
  useProxy(proxy: SpawnedProxy): void {
    this.#proxy = proxy;
    const server = proxy.process;
    if (server === null) return;
    void server.ended.then((exit) => {
      const said = lastLines(server.stderrFile, 1);
      const message = `toxiproxy ended with ${nameOfExit(exit)}: ${said}`;
      this.#break("PROXY_FAILED", message, `Read ${server.stderrFile}.`);
    });
  }

  /** Takes ownership of a process and reports its exit. */
  adopt(child: Child): void {
    const lives = this.#children.get(child.name) ?? [];
    this.#children.set(child.name, [...lives, child]);
    if (lives.length > 0) this.views.begin(child.name);
    // The teardown has begun, so the new process must not survive.
    if (this.#ending !== null) child.kill();
    void child.ended.then((exit) => {
      this.exits.push(exit);
      this.report("exit", { ...exit });
    });
  }

  attach(child: Child, control: ControlClient): void {
    if (this.#ending === null) this.#controls.set(child, control);
    else control.close();
  }

  /** @param greeted settles when the process is ready or has exited */
  noteGreeting(child: Child, greeted: Promise<void>): void {
    this.#greetings.set(child, greeted);
  }

  /** Resolves once a restarted process accepts requests, or has ended. */
  async whenReady(name: string): Promise<void> {
    await this.#greetings.get(this.child(name));
  }

  /** Number of times that a process of this name was started. */
  lives(name: string): number {
    return this.#children.get(name)?.length ?? 0;
  }

  /**
   * Returns the newest incarnation of a process.
   * @throws HarnessError BAD_SCENARIO for an unknown name
   */
  child(name: string): Child {
    const child = this.#children.get(name)?.at(-1);
    if (child !== undefined) return child;
    const names = [...this.#children.keys()].join(", ");
    throw new HarnessError("BAD_SCENARIO", `there is no process "${name}"`, {
      hint: `Use ${names}, or a word like "active".`,
    });
  }

  report(what: EventName, fields: Readonly<Record<string, unknown>>): void {
    this.log.add(asRunEvent({ ...fields, at: this.clock.now(), source: "harness", what }));
  }

  /**
   * Events of an old incarnation may arrive after a restart. `source` is, for example, `host a`.
   */
  takeEvent(child: Child, source: string, { atUs, what, fields }: ControlEvent): void {
    if (this.#isKept && what === "outputs") return;
    if (what === "hardware") {
      this.hardware.take(child, fields);
      return;
    }
    const { startUs } = this.clock;
    const event = asRunEvent({ ...onRunClock(fields, startUs), at: atUs - startUs, source, what });
    if (child === this.child(child.name)) this.views.take(event);
    const isDeferred = this.#isKept && what === "dr-lag";
    if (!isDeferred && this.unloggedLag !== null) this.log.add(this.unloggedLag);
    this.unloggedLag = isDeferred ? event : null;
    if (!isDeferred) this.log.add(event);
  }

  /** A lost control channel breaks the run, unless its process has exited. */
  async takeLoss(child: Child, why: string): Promise<void> {
    if (await waitForEnd(child, EXIT_AFTER_LOSS_MS)) return;
    const { name } = child;
    this.#break("CONTROL_LOST", `control channel of ${name}: ${why}`, `Read ${name}.log.`);
  }

  /** Every caller gets this error from now on. */
  breakBy(error: unknown): void {
    if (this.#ending !== null) return;
    this.#broken ??= error instanceof Error ? error : new Error(String(error));
    this.log.wake();
  }

  /** @throws HarnessError the error that broke the run, on every later call */
  throwIfBroken(): void {
    if (this.#broken !== null) throw this.#broken;
  }

  /** Returns the process's reply, or no fields if it exited instead. */
  async ask(name: string, request: Asked, withinMs: number): Promise<ControlDone["fields"]> {
    const child = this.child(name);
    const asked = this.#controls.get(child)?.ask(request, withinMs) ?? NOTHING;
    try {
      return await Promise.race([asked, child.ended.then(() => NOTHING)]);
    } catch (error: unknown) {
      if (!(await waitForEnd(child, EXIT_AFTER_LOSS_MS))) throw error;
      return NOTHING;
    }
  }

  /** Pauses a process. Returns the run clock immediately before the signal. */
  async standStill(name: string): Promise<Micros> {
    const child = this.child(name);
    // A process paused during startup would miss its ready deadline.
    await this.#greetings.get(child);
    let at = this.clock.now();
    if (this.#standing.has(child)) return at;
    const onBegin = (): void => {
      at = this.clock.now();
    };
    const still = await this.supervisor.pause(child, onBegin);
    this.#standing.set(child, still);
    return at;
  }

  async goOn(name: string): Promise<void> {
    const child = this.child(name);
    await this.#standing.get(child)?.end();
    this.#standing.delete(child);
  }

  /** Path for another image of a host's disk; removed with the run. */
  newImage(host: string): string {
    this.#images += 1;
    mkdirSync(this.privateDir, { recursive: true, mode: 0o700 });
    const path = join(this.privateDir, `${host}.image-${this.#images}`);
    return path;
  }

  /** Idempotent. Runs every step, even if an earlier one found leftovers. */
  async teardown(): Promise<readonly string[]> {
    const isAgain = this.#ending !== null;
    this.#ending ??= this.#end();
    const left = await this.#ending;
    // A proxy that was still starting may have been adopted, or got its links, since the first
    // call.
    if (isAgain) await this.#proxy?.stop();
    // A process that was still starting may have been adopted and killed in the meantime.
    const late = [...this.#children.values()].flat().filter((child) => child.exit() === null);
    await Promise.all(late.map((child) => waitForEnd(child, END_DEADLINE_MS)));
    return left;
  }

  async #end(): Promise<readonly string[]> {
    await Promise.all([...this.#standing.values()].map((still) => still.end()));
    this.supervisor.detach?.();
    const workload = this.#children.get(WORKLOAD_PROCESS)?.at(-1);
    if (workload !== undefined) {
      workload.expectEnd();
      workload.stdin.end();
      await waitForEnd(workload, WORKLOAD_GRACE_MS);
    }
    const children = [...this.#children.values()].flat();
    for (const child of children) child.kill();
    await Promise.all(children.map((child) => waitForEnd(child, END_DEADLINE_MS)));
    for (const control of this.#controls.values()) control.close();
    const failures = (await this.#proxy?.stop()) ?? [];
    const inUse = await this.supervisor.release();
    this.#removePrivate();
    process.off("exit", this.#killAll);
    const left = findLeftovers({
      processes: children,
      paths: [this.privateDir],
    });
    return [...failures, ...left, ...inUse];
  }

  /** Last resort when the harness exits without a teardown. Must be synchronous. */
  readonly #killAll = (): void => {
    this.supervisor.detach?.();
    for (const child of [...this.#children.values()].flat()) child.kill();
    this.#proxy?.process?.kill();
    this.#removePrivate();
  };

  #removePrivate(): void {
    rmSync(this.privateDir, { recursive: true, force: true });
  }

  #break(code: "PROXY_FAILED" | "CONTROL_LOST", message: string, hint: string): void {
    this.breakBy(new HarnessError(code, message, { hint }));
  }
}

/** Converts the timestamps in an event's fields (names ending in `AtUs`) to the run clock. */
function onRunClock(
  fields: Readonly<Record<string, unknown>>,
  startUs: number,
): Readonly<Record<string, unknown>> {
  return Object.fromEntries(
    Object.entries(fields).map(([name, value]) =>
      name.endsWith("AtUs") && typeof value === "number" ? [name, value - startUs] : [name, value],
    ),
  );
}
