/**
 * A simulated host's machine, its instance of the VM. On a real host that is a worker thread. The
 * host passes its protocol code's requests to `perform`. The guest really executes, in this thread,
 * but each result is delivered after a random duration of virtual time. Faults call `flip`, `crash`
 * and `pause`.
 */

import { unreachable } from "../../../../node/core/invariant.ts";
import type { HostEffect } from "../../../../node/core/pair/contract/contract.ts";
import type { Machine, MachineFactory } from "../../../../node/ports/machine.ts";
import type { Draws } from "../../../bed/sim/draws.ts";
import { millis, type World } from "../../../bed/sim/world.ts";
import type { HostInput } from "./host-input.ts";

type MachineEffect = Extract<HostEffect, { readonly kind: `machine-${string}` | "guest-data" }>;
type MachineEvent = Extract<HostInput, { readonly kind: `machine-${string}` }>;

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

export class SimMachine {
  readonly #clock: World["clock"];
  readonly #options: SimMachineOptions;
  readonly #mayStall: boolean;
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
    this.#mayStall = options.stallMs > 0 && options.stalls.chance(STALLS.hosts);
  }

  perform(effect: MachineEffect): void {
    const { draws, factory, dispatch } = this.#options;
    switch (effect.kind) {
      case "guest-data":
        // A guest gets its blocks between runs, from its host.
        return;
      case "machine-stop":
        this.stop();
        return;
      case "machine-start":
        this.#replaceAfter(Math.max(drawDuration(draws, BOOT_US), millis(effect.delay)), () => {
          this.#machine = factory.start(effect.blocks);
          dispatch({ kind: "machine-ready", vmBoot: effect.vmBoot });
        });
        return;
      case "machine-restore":
        this.#replaceAfter(drawDuration(draws, RESTORE_US), () => {
          const { machine, state } = factory.restore(effect.parts);
          this.#machine = machine;
          dispatch({ kind: "machine-restored", vmBoot: effect.vmBoot, state });
        });
        return;
      case "machine-run":
      case "machine-freeze":
      case "machine-read":
        // Tasks that end at the same instant would run in random order.
        if (this.#runsAtOnce && effect.kind === "machine-run")
          this.#enqueue(Math.min(1, this.#pendingTasks), effect);
        else this.#enqueue(this.#drawStall(effect) + durationOf(effect, this.#options), effect);
        return;
      default:
        unreachable(effect);
    }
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
  pause(): void {
    if (this.#machine !== null) this.#pausedTasks ??= [];
  }

  resume(): void {
    const due = this.#pausedTasks ?? [];
    this.#pausedTasks = null;
    for (const complete of due) complete();
  }

  /** False if there is no machine. */
  isPaused(): boolean {
    return this.#pausedTasks !== null;
  }

  stop(): void {
    this.#incarnation += 1;
    this.#pausedTasks = null;
    this.#machine = null;
    this.#busyUntil = 0;
    this.#pendingTasks = 0;
  }

  /** A task is queued or running. */
  isBusy(): boolean {
    return this.#pendingTasks > 0;
  }

  /** In microseconds. It stands for a thread that the operating system does not schedule. */
  #drawStall({ kind }: MachineTask): number {
    const { stalls, stallMs } = this.#options;
    const isStalled = this.#mayStall && kind === "machine-run" && stalls.chance(STALLS.runs);
    return isStalled ? stalls.below(millis(stallMs)) : 0;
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
  #enqueue(durationUs: number, task: MachineTask): void {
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
      this.#options.dispatch(execute(task, this.#machine));
    };
    this.#clock.after(this.#busyUntil - this.#clock.now(), complete);
  }
}

type MachineTask = Extract<
  MachineEffect,
  { readonly kind: "machine-run" | "machine-freeze" | "machine-read" }
>;

function durationOf({ kind }: MachineTask, { draws, memoryPages }: SimMachineOptions): number {
  if (kind === "machine-run") return drawDuration(draws, RUN_US);
  if (kind === "machine-read") return drawDuration(draws, READ_US);
  return Math.round((drawDuration(draws, FREEZE_US) * memoryPages) / FREEZE_PAGES);
}

function execute(task: MachineTask, machine: Machine): MachineEvent {
  const { vmBoot } = task;
  switch (task.kind) {
    case "machine-run":
      return { kind: "machine-result", vmBoot, result: machine.run(task.entries) };
    case "machine-freeze":
      machine.freeze();
      return { kind: "machine-frozen", vmBoot };
    case "machine-read": {
      const bytes = machine.readFrozen();
      const isLast = bytes === null;
      return { kind: "machine-part", vmBoot, bytes: bytes ?? new Uint8Array(0), isLast };
    }
    default:
      return unreachable(task);
  }
}

const drawDuration = (draws: Draws, { min, max }: DurationRange): number => draws.between(min, max);
