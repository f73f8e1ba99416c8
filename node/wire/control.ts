/**
 * The control channel: a WebSocket server in every process of ours, text frames of JSON, one message each. The harness attaches to it
 * directly, so that no fault cuts the observer off. On attaching it receives every event since the process's start, then new ones.
 */

import type { HardwareFaults } from "../core/faults/hardware.ts";
import type { OperatorCommand } from "../core/pair/contract/contract.ts";

/** A process's report. `atUs`: the machine's monotonic clock (process.hrtime), microseconds; `seq` counts from 1. */
export interface ControlEvent {
  readonly kind: "event";
  readonly seq: number;
  readonly atUs: number;
  readonly what: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

interface ForVm {
  /** Default: the first VM of the host. */
  readonly vm?: string | undefined;
}

export type ControlRequest =
  /** Answered by `done` after everything of this process in flight is on its disk and no new work is taken in: for the audit. */
  | { readonly kind: "quiesce"; readonly id: number }
  /** The way back: new work is taken in again. */
  | { readonly kind: "release"; readonly id: number }
  /** Hosts alone: answered by `done` when the host has it; what comes of it is an event `operator`. */
  | ({ readonly kind: "operator"; readonly id: number; readonly command: OperatorCommand } & ForVm)
  /** Hosts alone: a bit of this byte of its machine's memory is flipped (`hasFlipped`), as broken hardware would. */
  | ({ readonly kind: "flip"; readonly id: number; readonly at: number } & ForVm)
  /** Hosts alone: the thread of its machine stands still behind the run under way; answered (`isPaused`) when it does. */
  | ({ readonly kind: "pause-machine"; readonly id: number } & ForVm)
  | ({ readonly kind: "resume-machine"; readonly id: number } & ForVm)
  /** Hosts only: the guest traps at its next input (`hasCrashed`). */
  | ({ readonly kind: "crash-machine"; readonly id: number } & ForVm)
  /** Hosts only: replaces the injected disk and clock faults. */
  | { readonly kind: "hardware"; readonly id: number; readonly faults: HardwareFaults }
  /** Hosts only: erases the disk, which fails until the host reopens it. */
  | { readonly kind: "swap-disk"; readonly id: number }
  /** Ask for a `done` with `fields` describing the process (right, copy, gen, derived state, positions, memory use, event-loop lag). */
  | ({ readonly kind: "status"; readonly id: number } & ForVm)
  /** End in good order: answered by `done`, then exit status 0. */
  | { readonly kind: "stop"; readonly id: number };

export interface ControlDone {
  readonly kind: "done";
  readonly id: number;
  readonly fields: Readonly<Record<string, unknown>>;
}

export type ControlMessage = ControlEvent | ControlDone;

/** Exit statuses of our processes. Any other status, or a signal nobody sent, is unexplained. */
export const EXIT = {
  asked: 0,
  invariant: 10,
  diskFailed: 11,
  badFile: 12,
  addressTaken: 13,
  /** The process that started this one is gone (the guard pipe closed). */
  orphaned: 14,
  uncaught: 15,
} as const;

export type ExitName = keyof typeof EXIT;
