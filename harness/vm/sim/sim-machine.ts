/**
 * A simulated host's machine for a WebAssembly guest. On a real host that is a worker thread. The
 * guest really executes, in this thread, but each result is delivered after a random duration of
 * virtual time.
 */

import type { VmBoot } from "../../../node/core/identity.ts";
import type { BootBlock, Entry } from "../../../node/core/machine/entry.ts";
import { MODULE_TRAITS } from "../../../node/core/machine/traits.ts";
import type { Milliseconds } from "../../../node/core/units.ts";
import type { MachineEvent } from "../../../node/machine/effects.ts";
import type { Machine, MachineFactory } from "../../../node/ports/machine.ts";
import type { MachineClient, Snapshots } from "../../../node/ports/machine-client.ts";
import type { Draws } from "../../bed/sim/draws.ts";
import { millis, type World } from "../../bed/sim/world.ts";

export interface SimMachineOptions {
  readonly draws: Draws;
  /** A separate random stream for stalls. */
  readonly stalls: Draws;
  readonly factory: MachineFactory;
  readonly memoryPages: number;
  /** The longest stall of a run; 0 for none. */
  readonly stallMs: number;
  /** Delivers the machine's events to its host's core. */
  readonly dispatch: (event: MachineEvent) => void;
}

/** A duration is drawn uniformly from this range, bounds included. In microseconds. */
interface DurationRange {
  readonly min: number;
  readonly max: number;
}

const BOOT_US: DurationRange = { min: 3_000, max: 7_000 };
const RUN_US: DurationRange = { min: 20, max: 200 };
/** For each `FREEZE_PAGES` pages of memory. */
const FREEZE_US: DurationRange = { min: 600, max: 1_400 };
const FREEZE_PAGES = 64;
const READ_US: DurationRange = { min: 100, max: 300 };
const RESTORE_US: DurationRange = { min: 2_000, max: 6_000 };
/** Per mille: the hosts whose thread stalls, and the batches that stall on those hosts. */
const STALLS = { hosts: 600, runs: 60 } as const;

/** Returns a function that draws by how many microseconds a run's result is late. */
export function createStalls({
  stalls,
  stallMs,
}: Pick<SimMachineOptions, "stalls" | "stallMs">): () => number {
  const mayStall = stallMs > 0 && stalls.chance(STALLS.hosts);
  return () => (mayStall && stalls.chance(STALLS.runs) ? stalls.below(millis(stallMs)) : 0);
}

export class SimMachine implements MachineClient {
  readonly traits = MODULE_TRAITS;
  readonly loaded = Promise.resolve();
  readonly snapshots: Snapshots = this;
  readonly #clock: World["clock"];
  readonly #options: SimMachineOptions;
  /** A stall stands for a thread that the operating system does not schedule. */
  readonly #drawStall: () => number;
  /** The time of the guest is part of `World.processingMs`. */
  readonly #runsAtOnce: boolean;
  #machine: Machine | null = null;
  /** Counts the stops. A timer of an earlier incarnation does nothing. */
  #incarnation = 0;
  /** When the last queued task completes. */
  #busyUntil = 0;
  #pendingTasks = 0;
  /** Tasks that complete when the machine resumes; null unless it is paused. */
  #pausedTasks: (() => void)[] | null = null;

  constructor({ clock, processingMs }: World, options: SimMachineOptions) {
    this.#clock = clock;
    this.#options = options;
    this.#runsAtOnce = processingMs !== undefined;
    this.#drawStall = createStalls(options);
  }

  start(vmBoot: VmBoot, blocks: readonly BootBlock[], delay: Milliseconds): void {
    const { draws, factory, dispatch } = this.#options;
    this.#replaceAfter(Math.max(drawDuration(draws, BOOT_US), millis(delay)), () => {
      this.#machine = factory.start(blocks);
      dispatch({ kind: "machine-ready", vmBoot });
    });
  }

  restore(vmBoot: VmBoot, parts: readonly Uint8Array[]): void {
    const { draws, factory, dispatch } = this.#options;
    this.#replaceAfter(drawDuration(draws, RESTORE_US), () => {
      const { machine, state } = factory.restore(parts);
      this.#machine = machine;
      dispatch({ kind: "machine-restored", vmBoot, state });
    });
  }

  run(vmBoot: VmBoot, entries: readonly Entry[]): void {
    // Tasks that end at the same instant would run in random order.
    const durationUs = this.#runsAtOnce
      ? Math.min(1, this.#pendingTasks)
      : this.#drawStall() + drawDuration(this.#options.draws, RUN_US);
    this.#enqueue(durationUs, (machine) => ({
      kind: "machine-result",
      vmBoot,
      result: machine.run(entries),
    }));
  }

  freeze(vmBoot: VmBoot): void {
    const { draws, memoryPages } = this.#options;
    const durationUs = Math.round((drawDuration(draws, FREEZE_US) * memoryPages) / FREEZE_PAGES);
    this.#enqueue(durationUs, (machine) => {
      machine.freeze();
      return { kind: "machine-frozen", vmBoot };
    });
  }

  read(vmBoot: VmBoot): void {
    this.#enqueue(drawDuration(this.#options.draws, READ_US), (machine) => {
      const bytes = machine.readFrozen();
      const isLast = bytes === null;
      return { kind: "machine-part", vmBoot, bytes: bytes ?? new Uint8Array(0), isLast };
    });
  }

  /** @returns false when there is no machine */
  flip(at: number): boolean {
    this.#machine?.flip(at, 0);
    return this.#machine !== null;
  }

  /** @returns false when there is no machine */
  crash(): boolean {
    this.#machine?.crash();
    return this.#machine !== null;
  }

  /** Hangs the machine until it is resumed or replaced. */
  pause(done: (isPaused: boolean) => void): void {
    if (this.#machine !== null) this.#pausedTasks ??= [];
    done(this.isPaused);
  }

  resume(): void {
    const due = this.#pausedTasks ?? [];
    this.#pausedTasks = null;
    for (const complete of due) complete();
  }

  /** False if there is no machine. */
  get isPaused(): boolean {
    return this.#pausedTasks !== null;
  }

  stop(): void {
    this.#incarnation += 1;
    this.#pausedTasks = null;
    this.#machine = null;
    this.#busyUntil = 0;
    this.#pendingTasks = 0;
  }

  close(): void {
    this.stop();
  }

  get isIdle(): boolean {
    return this.#pendingTasks === 0;
  }

  /** Stops the current machine, and creates the next after a delay. */
  #replaceAfter(durationUs: number, create: () => void): void {
    this.stop();
    const incarnation = this.#incarnation;
    this.#clock.after(durationUs, () => {
      if (incarnation === this.#incarnation) create();
    });
  }

  /** Queues a task. Tasks run one at a time, in order. */
  #enqueue(durationUs: number, task: (machine: Machine) => MachineEvent): void {
    const incarnation = this.#incarnation;
    this.#pendingTasks += 1;
    this.#busyUntil = Math.max(this.#busyUntil, this.#clock.now()) + durationUs;
    const complete = (): void => {
      if (incarnation !== this.#incarnation || this.#machine === null) return;
      if (this.#pausedTasks !== null) {
        this.#pausedTasks.push(complete);
        return;
      }
      this.#pendingTasks -= 1;
      this.#options.dispatch(task(this.#machine));
    };
    this.#clock.after(this.#busyUntil - this.#clock.now(), complete);
  }
}

const drawDuration = (draws: Draws, { min, max }: DurationRange): number => draws.between(min, max);
