/** Runs a machine in this thread, with simulated execution times. */

import { readFileSync } from "node:fs";
import { unreachable } from "../../../../node/core/invariant.ts";
import type { HostEffect } from "../../../../node/core/pair/contract/contract.ts";
import { compileGuest } from "../../../../node/machine/abi.ts";
import { factoryOf } from "../../../../node/machine/machine.ts";
import type { Machine, MachineFactory } from "../../../../node/ports/machine.ts";
import type { Draws } from "../../../bed/sim/draws.ts";
import { millis, type World } from "../../../bed/sim/world.ts";
import type { ClusterSpec } from "../../../rig/rig.ts";
import { wasmOf } from "../guests/registry.ts";
import { volumesOf } from "../vms.ts";
import type { HostInput } from "./host-input.ts";

type MachineWish = Extract<HostEffect, { readonly kind: `machine-${string}` }>;
type MachineNews = Extract<HostInput, { readonly kind: `machine-${string}` }>;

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

export class MachineRoom {
  readonly #clock: World["clock"];
  readonly #options: MachineRoomOptions;
  readonly #isSlow: boolean;
  #machine: Machine | null = null;
  /** Incremented to cancel work in progress. */
  #turn = 0;
  #freeAt = 0;
  #waiting = 0;
  /** Work that waits for the paused machine; null if it is running. */
  #held: (() => void)[] | null = null;

  constructor({ clock }: World, options: MachineRoomOptions) {
    this.#clock = clock;
    this.#options = options;
    this.#isSlow = options.stallMs > 0 && options.stalls.chance(STALLS.hosts);
  }

  perform(wish: MachineWish): void {
    const { draws, factory, stalls, stallMs, tell } = this.#options;
    if (wish.kind === "machine-stop") {
      this.stop();
    } else if (wish.kind === "machine-start") {
      const { vmBoot, blocks, delay } = wish;
      this.#replace(Math.max(drawSpan(draws, BOOT_US), millis(delay)), () => {
        this.#machine = factory.start(blocks);
        tell({ kind: "machine-ready", vmBoot });
      });
    } else if (wish.kind === "machine-restore") {
      const { vmBoot, parts } = wish;
      this.#replace(drawSpan(draws, RESTORE_US), () => {
        const { machine, state } = factory.restore(parts);
        this.#machine = machine;
        tell({ kind: "machine-restored", vmBoot, state });
      });
    } else {
      const isStalled = this.#isSlow && wish.kind === "machine-run" && stalls.chance(STALLS.runs);
      const stallUs = isStalled ? stalls.below(millis(stallMs)) : 0;
      this.#enqueue(stallUs + spanOf(wish, this.#options), wish);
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
    if (this.#machine !== null) this.#held ??= [];
  }

  resume(): void {
    const due = this.#held ?? [];
    this.#held = null;
    for (const end of due) end();
  }

  /** False also where there is no machine. */
  isPaused(): boolean {
    return this.#held !== null;
  }

  stop(): void {
    this.#turn += 1;
    this.#held = null;
    this.#machine = null;
    this.#freeAt = 0;
    this.#waiting = 0;
  }

  /** A machine has something to do. */
  isBusy(): boolean {
    return this.#waiting > 0;
  }

  /** Stops the machine that is there, and makes another after a span in microseconds. */
  #replace(span: number, make: () => void): void {
    this.stop();
    const turn = this.#turn;
    this.#clock.after(span, () => {
      if (turn === this.#turn) make();
    });
  }

  /** Gives the machine something to do, behind what it was given before. */
  #enqueue(span: number, work: MachineWork): void {
    const turn = this.#turn;
    this.#waiting += 1;
    this.#freeAt = Math.max(this.#freeAt, this.#clock.now()) + span;
    const end = (): void => {
      if (turn !== this.#turn || this.#machine === null) return;
      if (this.#held !== null) {
        this.#held.push(end);
        return;
      }
      this.#waiting -= 1;
      this.#options.tell(carryOut(work, this.#machine));
    };
    this.#clock.after(this.#freeAt - this.#clock.now(), end);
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

/** By path. A module keeps its optimised code, so all runs of a process share it. */
const compiled = new Map<string, WebAssembly.Module>();

/** The guest of simulated hosts. */
export function builtFactory(spec: ClusterSpec): MachineFactory {
  const guest = wasmOf(spec);
  const module = compiled.get(guest) ?? compileGuest(readFileSync(guest));
  compiled.set(guest, module);
  return factoryOf(module, {
    guest,
    memoryPages: spec.memoryPages,
    volumes: volumesOf(spec),
    isEachSummed: spec.release === "compared",
  });
}
