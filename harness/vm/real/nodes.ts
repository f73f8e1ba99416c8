/**
 * Launches Faultline's own hosts, quorum services and switches as real processes. The test bed,
 * which provides their environment and network, calls `start` and `restart`. `Nodes` then attaches
 * to the process's control channel, copies its events into the run's log, and sends it the
 * harness's requests with `ask`.
 *
 * A switch forwards clients to the active host. If the VM runs a native guest, an ordinary program
 * such as PostgreSQL, the switch forwards straight to that program and bypasses the links' proxies.
 * So that link faults still apply, a link then has loops: extra proxies with the same faults. A
 * loop's owner is the switch that sends the traffic through it and back to itself.
 */

import { join } from "node:path";
import { invariant } from "../../../node/core/invariant.ts";
import type { ControlDone, ControlEvent } from "../../../node/wire/control.ts";
import type { Launcher, RealBed } from "../../bed/local/real-bed.ts";
import { type Child, waitForEnd } from "../../bed/process/child.ts";
import { untilReady } from "../../bed/process/ready.ts";
import { asRunEvent } from "../../record/events.ts";
import type { EventName, RunEvent } from "../../record/types.ts";
import type { Unreachable } from "../../rig/system.ts";
import { HarnessError } from "../../support/errors.ts";
import { createHostViews, type HostViews } from "../host-views.ts";
import {
  type Asked,
  attachControl,
  type ControlClient,
  type ControlOptions,
} from "./control-client.ts";
import { LiveControl } from "./live-control.ts";
import { LocalHardware } from "./local-hardware.ts";
import { RealDivergence } from "./real-divergence.ts";
import type { RunFiles } from "./run-files.ts";

/**
 * How long to wait for an exit after a lost control channel. An exiting process closes it first.
 */
const EXIT_AFTER_LOSS_MS = 1_000;
/** A running switch replies within milliseconds, and a link fault must not wait for a frozen one. */
const CLEAR_LINKS_WITHIN_MS = 200;
const NOTHING: ControlDone["fields"] = {};

/**
 * The kernel closes a killed process's sockets after freeing its memory, which is much faster with
 * huge pages. Only glibc's first arena gets them, so all threads share it. Large temporary
 * allocations are returned at once. Needs glibc 2.35; others ignore it.
 */
const ALLOCATOR = {
  GLIBC_TUNABLES: [
    "glibc.malloc.hugetlb=1",
    "glibc.malloc.arena_max=1",
    "glibc.malloc.mmap_threshold=131072",
    "glibc.malloc.trim_threshold=4194304",
  ].join(":"),
};

type Role = "host" | "quorum" | "switch";
/** The program of each role. It is started with `--file <path>` appended. */
export type Commands = Readonly<Record<Role | "workload", readonly string[]>>;

export interface NodesOptions {
  readonly commands: Commands;
  readonly writeFiles: () => RunFiles;
  /** Deadline from a process's spawn to its ready line. */
  readonly readyMs: number;
  /**
   * True for a live cluster (`faultline up`). It may run for days and has no verdict, so it logs
   * fewer events.
   */
  readonly isKept: boolean;
  /** A periodic event. A live cluster logs only the last of consecutive ones. */
  readonly periodic: EventName | undefined;
}

export class Nodes implements Launcher {
  /** When a switch last passed on a reply of a guest, as far as it has reported. */
  lastReplyAt = 0;
  readonly bed: RealBed;
  readonly options: NodesOptions;
  readonly views: HostViews;
  readonly divergence: RealDivergence;
  readonly hardware = new LocalHardware();
  /** The last periodic event, while it is not in the log. */
  unlogged: RunEvent | null = null;
  readonly #controls = new Map<Child, ControlClient | LiveControl>();
  readonly #restarts = new Map<string, Promise<void>>();
  #files: RunFiles | null = null;

  constructor(bed: RealBed, options: NodesOptions) {
    this.bed = bed;
    this.options = options;
    this.views = createHostViews(bed.plan.topology.hosts, bed.plan.vms);
    this.divergence = new RealDivergence(bed);
    if (!options.isKept)
      this.divergence.follow((vm, sample) => bed.report("divergence", { vm, ...sample }));
    bed.closeAtEnd(() => {
      for (const control of this.#controls.values()) control.close();
    });
    bed.links.tellLoopOwners = async () => {
      await Promise.all(bed.plan.topology.switches.map((name) => this.#sendClearLinks(name)));
    };
  }

  get files(): RunFiles {
    invariant(this.#files !== null, "files are written before a process reads them");
    return this.#files;
  }

  async prepare(): Promise<void> {
    this.#files = this.options.writeFiles();
  }

  /** @throws HarnessError PROCESS_NOT_READY, PROCESS_EXITED, CONTROL_LOST */
  async start(name: string): Promise<void> {
    await this.#attach(await this.#spawn(name));
  }

  /** The run is broken if the process neither becomes ready nor exits. */
  async restart(name: string): Promise<void> {
    const { bed } = this;
    const child = await this.#spawn(name);
    this.views.begin(name);
    const startup = this.#attach(child).then(
      () => bed.report("started", { process: name, life: bed.processes.lives(name) }),
      (error: unknown) => {
        if (child.exit() === null) bed.breakBy(error);
      },
    );
    this.#restarts.set(name, startup);
    bed.processes.noteStartup(child, startup);
  }

  /** Resolves once a restarted process takes requests, or has exited. */
  async untilAttached(name: string): Promise<void> {
    await this.#restarts.get(name);
  }

  /** Returns the process's reply, or no fields if it exited instead. */
  async ask(name: string, request: Asked, withinMs: number): Promise<ControlDone["fields"]> {
    const child = this.bed.processes.child(name);
    const asked = this.#controls.get(child)?.ask(request, withinMs) ?? NOTHING;
    try {
      // A race stays in memory until the process ends. A live channel closes at the exit anyway.
      if (this.options.isKept) return await asked;
      return await Promise.race([asked, child.ended.then(() => NOTHING)]);
    } catch (error: unknown) {
      if (!(await waitForEnd(child, EXIT_AFTER_LOSS_MS))) throw error;
      return NOTHING;
    }
  }

  /** Always empty outside a live cluster. */
  unreachable(): readonly Unreachable[] {
    return [...this.#controls].flatMap(([{ name }, control]) =>
      control instanceof LiveControl &&
      control.isUnreachable() &&
      this.bed.alive(name) &&
      !this.bed.isPaused(name)
        ? { name, silentMs: control.silentMs() }
        : [],
    );
  }

  async #openControl(child: Child, options: Omit<ControlOptions, "onLost">): Promise<void> {
    if (!this.options.isKept) {
      const onLost = (why: string): void => void this.#takeLoss(child, why);
      this.#controls.set(child, await attachControl({ ...options, onLost }));
      return;
    }
    const control = new LiveControl(options, () => this.bed.isPaused(child.name));
    this.#controls.set(child, control);
    void child.ended.then(() => {
      this.#controls.delete(child);
      control.close();
    });
    await control.attach();
  }

  async #spawn(name: string): Promise<Child> {
    const { processes, plan, real } = this.bed;
    const file = this.files.processFiles.get(name);
    if (file === undefined) {
      throw new HarnessError("BAD_SCENARIO", `${name} is no process of the system`, {
        hint: `Use ${[...this.files.processFiles.keys()].join(", ")}.`,
      });
    }
    return processes.spawn({
      name,
      command: [...this.options.commands[this.#roleOf(name)], "--file", file],
      // Each added VM gets a thread beyond the default four, so that no flush waits for another's.
      env: {
        ...ALLOCATOR,
        UV_THREADPOOL_SIZE: String(3 + plan.vms.length),
        ...this.hardware.envOf(name),
      },
      stderrFile: join(real.runDir, `${name}.stderr`),
    });
  }

  /** Waits until the process is ready, and opens its control channel. */
  async #attach(child: Child): Promise<void> {
    const { name } = child;
    const { bed } = this;
    const { readyMs } = this.options;
    await untilReady(child, readyMs, (text) => bed.report("stray-output", { process: name, text }));
    const endpoint = bed.plan.control.get(name);
    invariant(endpoint !== undefined, "every process has a control address");
    const { cluster, secret } = this.files;
    const source = `${bed.plan.topology.roles?.[name] ?? this.#roleOf(name)} ${name}`;
    await this.#openControl(child, {
      process: name,
      endpoint,
      cluster,
      secret,
      onEvent: (event) => this.#takeEvent(child, source, event),
      onChecksums: (message) => {
        if (child === bed.processes.child(name)) this.divergence.take(name, message);
      },
    });
    const faults = this.hardware.afterRestart(name);
    if (faults !== null) await this.ask(name, { kind: "hardware", faults }, readyMs);
    const ownsLoops = bed.plan.links.some(({ loops }) =>
      loops?.some(({ owner }) => owner === name),
    );
    if (ownsLoops) await this.#sendClearLinks(name);
  }

  /**
   * Tells a switch which links have neither delay nor fault, so that a native guest's traffic can
   * skip their loops (see guest-route.ts). A frozen switch reads the request when it resumes. One
   * that is down gets it after its restart.
   */
  async #sendClearLinks(name: string): Promise<void> {
    const request = { kind: "clear-links", links: this.bed.links.clearLinks() } as const;
    const control = this.#controls.get(this.bed.processes.child(name));
    await control?.ask(request, CLEAR_LINKS_WITHIN_MS).catch(() => undefined);
  }

  #roleOf(name: string): Role {
    const { services, switches } = this.bed.plan.topology;
    if (services.includes(name)) return "quorum";
    return switches.includes(name) ? "switch" : "host";
  }

  /** Events of an old incarnation may arrive after a restart. */
  #takeEvent(child: Child, source: string, { atUs, what, fields }: ControlEvent): void {
    const { isKept, periodic } = this.options;
    const { clock, log, processes } = this.bed;
    // `outputs` is a switch's running count of the replies from a host, which the checkers read.
    if (what === "outputs")
      this.lastReplyAt = Math.max(this.lastReplyAt, Number(fields["lastAtUs"]) - clock.startUs);
    if (isKept && what === "outputs") return;
    if (what === "hardware") {
      this.hardware.take(child, fields);
      return;
    }
    const { startUs } = clock;
    const event = asRunEvent({ ...onRunClock(fields, startUs), at: atUs - startUs, source, what });
    if (child === processes.child(child.name)) this.views.take(event);
    const isDeferred = isKept && what === periodic;
    if (!isDeferred && this.unlogged !== null) log.add(this.unlogged);
    this.unlogged = isDeferred ? event : null;
    if (!isDeferred) log.add(event);
  }

  /** A lost control channel breaks the run, unless its process has exited. */
  async #takeLoss(child: Child, why: string): Promise<void> {
    if (await waitForEnd(child, EXIT_AFTER_LOSS_MS)) return;
    const message = `control channel of ${child.name}: ${why}`;
    this.bed.breakBy(
      new HarnessError("CONTROL_LOST", message, { hint: `Read ${child.name}.log.` }),
    );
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
