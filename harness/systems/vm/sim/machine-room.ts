/** Runs a machine in this thread, with simulated execution times. */

import { unreachable } from "../../../../node/core/invariant.ts";
import type { HostEffect } from "../../../../node/core/pair/contract/contract.ts";
import type { Machine, MachineFactory } from "../../../../node/ports/machine.ts";
import type { Draws } from "../../../bed/sim/draws.ts";
import { millis, type World } from "../../../bed/sim/world.ts";
import type { HostInput } from "./host-input.ts";

type MachineWish = Extract<HostEffect, { readonly kind: `machine-${string}` }>;
type MachineNews = Extract<HostInput, { readonly kind: `machine-${string}` }>;

export interface MachineRoom {
  perform(wish: MachineWish): void;
  /** @returns false when there is no machine */
  flip(at: number): boolean;
  /** @returns false when there is no machine */
  crash(): boolean;
  /** Hangs the machine until it is resumed or replaced. */
  pause(): void;
  resume(): void;
  /** False also where there is no machine. */
  isPaused(): boolean;
  stop(): void;
  /** A machine has something to do. */
  isBusy(): boolean;
}

export interface MachineRoomOptions {
  readonly draws: Draws;
  /** A separate random stream for stalls. */
  readonly stalls: Draws;
  readonly factory: MachineFactory;
  readonly memoryPages: number;
  readonly stallMs: number;
  readonly tell: (news: MachineNews) => void;
}

/** Both bounds are possible. Unit: microseconds. */
interface Span {
  readonly min: number;
  readonly max: number;
}

const BOOT_US: Span = { min: 3_000, max: 7_000 };
const RUN_US: Span = { min: 20, max: 200 };
/** For each `FREEZE_PAGES` pages of memory. */
const FREEZE_US: Span = { min: 600, max: 1_400 };
const FREEZE_PAGES = 64;
const READ_US: Span = { min: 100, max: 300 };
const RESTORE_US: Span = { min: 2_000, max: 6_000 };
/** Per mille: the hosts whose thread stalls, and the batches that stall on those hosts. */
const STALLS = { hosts: 600, runs: 60 } as const;

export function createMachineRoom(world: World, options: MachineRoomOptions): MachineRoom {
  const { stalls, stallMs } = options;
  const thread = createThread(world, options.tell);
  const isSlow = stallMs > 0 && stalls.chance(STALLS.hosts);
  const stallOf = ({ kind }: MachineWish): number =>
    isSlow && kind === "machine-run" && stalls.chance(STALLS.runs)
      ? stalls.below(millis(stallMs))
      : 0;
  return {
    perform: (wish) => perform(wish, { thread, stallUs: stallOf(wish), options }),
    flip: (at) => thread.flip(at),
    crash: () => thread.crash(),
    pause: () => thread.pause(),
    resume: () => thread.resume(),
    isPaused: () => thread.isPaused(),
    stop: () => thread.stop(),
    isBusy: () => thread.isBusy(),
  };
}

function perform(
  wish: MachineWish,
  by: {
    readonly thread: Thread;
    readonly stallUs: number;
    readonly options: MachineRoomOptions;
  },
): void {
  const { thread, stallUs, options } = by;
  const { draws, factory } = options;
  switch (wish.kind) {
    case "machine-start": {
      const { vmBoot, blocks, delay } = wish;
      thread.make(Math.max(drawSpan(draws, BOOT_US), millis(delay)), () => ({
        machine: factory.start(blocks),
        news: { kind: "machine-ready", vmBoot },
      }));
      return;
    }
    case "machine-restore": {
      const { vmBoot, parts } = wish;
      thread.make(drawSpan(draws, RESTORE_US), () => {
        const { machine, state } = factory.restore(parts);
        return { machine, news: { kind: "machine-restored", vmBoot, state } };
      });
      return;
    }
    case "machine-run":
    case "machine-freeze":
    case "machine-read":
      thread.give(stallUs + spanOf(wish, options), (machine) => carryOut(wish, machine));
      return;
    case "machine-stop":
      thread.stop();
      return;
    default:
      unreachable(wish);
  }
}

type MachineWork = Extract<
  MachineWish,
  { readonly kind: "machine-run" | "machine-freeze" | "machine-read" }
>;

function spanOf({ kind }: MachineWork, { draws, memoryPages }: MachineRoomOptions): number {
  if (kind === "machine-run") return drawSpan(draws, RUN_US);
  if (kind === "machine-read") return drawSpan(draws, READ_US);
  return Math.round((drawSpan(draws, FREEZE_US) * memoryPages) / FREEZE_PAGES);
}

function carryOut(work: MachineWork, machine: Machine): MachineNews {
  const { vmBoot } = work;
  switch (work.kind) {
    case "machine-run":
      return { kind: "machine-result", vmBoot, result: machine.run(work.entries) };
    case "machine-freeze":
      machine.freeze();
      return { kind: "machine-frozen", vmBoot };
    case "machine-read": {
      const bytes = machine.readFrozen();
      const isLast = bytes === null;
      return { kind: "machine-part", vmBoot, bytes: bytes ?? new Uint8Array(0), isLast };
    }
    default:
      return unreachable(work);
  }
}

const drawSpan = (draws: Draws, { min, max }: Span): number => draws.between(min, max);

interface Thread {
  /** Puts a machine in place of the one that is there, after a span in microseconds. */
  make(span: number, act: () => { readonly machine: Machine; readonly news: MachineNews }): void;
  /** Gives the machine something to do, behind what it was given before. */
  give(span: number, act: (machine: Machine) => MachineNews): void;
  flip(at: number): boolean;
  crash(): boolean;
  pause(): void;
  resume(): void;
  isPaused(): boolean;
  stop(): void;
  isBusy(): boolean;
}

function createThread({ clock }: World, tell: (news: MachineNews) => void): Thread {
  let machine: Machine | null = null;
  /** Incremented to cancel work in progress. */
  let turn = 0;
  let freeAt = 0;
  let waiting = 0;
  /** Work that waits for the paused machine; null if it is running. */
  let held: (() => void)[] | null = null;

  function stop(): void {
    turn += 1;
    held = null;
    machine = null;
    freeAt = 0;
    waiting = 0;
  }

  return {
    make(span, act) {
      stop();
      const own = turn;
      clock.after(span, () => {
        if (own !== turn) return;
        const made = act();
        machine = made.machine;
        tell(made.news);
      });
    },
    give(span, act) {
      const own = turn;
      waiting += 1;
      freeAt = Math.max(freeAt, clock.now()) + span;
      const end = (): void => {
        if (own !== turn || machine === null) return;
        if (held !== null) {
          held.push(end);
          return;
        }
        waiting -= 1;
        tell(act(machine));
      };
      clock.after(freeAt - clock.now(), end);
    },
    flip(at) {
      machine?.flip(at, 0);
      return machine !== null;
    },
    crash() {
      machine?.crash();
      return machine !== null;
    },
    pause() {
      if (machine !== null) held ??= [];
    },
    resume() {
      const due = held ?? [];
      held = null;
      for (const end of due) end();
    },
    isPaused: () => held !== null,
    stop,
    isBusy: () => waiting > 0,
  };
}
