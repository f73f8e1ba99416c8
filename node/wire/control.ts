/**
 * The control channel: a WebSocket server in every Faultline process, with one JSON message per
 * text frame. The harness connects directly, so that no fault cuts off the observer. It first
 * receives the events retained since the process started, then new ones.
 */

import type { HardwareFaults } from "../core/faults/hardware.ts";
import type { FlushWatch } from "../core/machine/flush-watch.ts";
import type { OperatorCommand } from "../core/pair/contract/contract.ts";
import type { ChecksumReport } from "../core/pair/host/checksum-feed.ts";

/** Microseconds that a process at another site adds to its clock, to get the harness's. */
export const CLOCK_OFFSET_VARIABLE = "FAULTLINE_CLOCK_OFFSET_US";

/**
 * An event from a process. `atUs` is on the machine's monotonic clock (process.hrtime). `seq`
 * counts from 1.
 */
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
  /** Stops accepting work, before disks are compared. `done` follows once all is on disk. */
  | { readonly kind: "quiesce"; readonly id: number }
  /** Undoes `quiesce`. */
  | { readonly kind: "release"; readonly id: number }
  /** Hosts only: `done` confirms receipt. The outcome is reported in an `operator` event. */
  | ({ readonly kind: "operator"; readonly id: number; readonly command: OperatorCommand } & ForVm)
  /**
   * Hosts only: flips a bit in byte `at` of the machine's memory (`hasFlipped`), as faulty hardware
   * would.
   */
  | ({ readonly kind: "flip"; readonly id: number; readonly at: number } & ForVm)
  /** Hosts only: pauses the machine's thread after its current run, then replies (`isPaused`). */
  | ({ readonly kind: "pause-machine"; readonly id: number } & ForVm)
  | ({ readonly kind: "flush-guest"; readonly id: number } & ForVm)
  /** Hosts only: replaces the watch of a native guest's flushes (`isWatching`), or ends it. */
  | ({
      readonly kind: "watch-flushes";
      readonly id: number;
      readonly watch?: FlushWatch | undefined;
    } & ForVm)
  | ({ readonly kind: "power-on-guest"; readonly id: number } & ForVm)
  | ({ readonly kind: "resume-machine"; readonly id: number } & ForVm)
  /** Hosts only: the guest traps at its next input (`hasCrashed`). */
  | ({ readonly kind: "crash-machine"; readonly id: number } & ForVm)
  /** Hosts only: replaces the injected disk and clock faults. */
  | { readonly kind: "hardware"; readonly id: number; readonly faults: HardwareFaults }
  /** Hosts only: erases the disk, which fails until the host reopens it. */
  | { readonly kind: "swap-disk"; readonly id: number }
  /** Switches only: the links without delay or fault (see node/route/link-loop.ts). */
  | { readonly kind: "clear-links"; readonly id: number; readonly links: readonly string[] }
  /**
   * Replies with `fields` that describe the process: its protocol state, write positions, memory
   * use and event loop lag. `statusOf` in node/io/host/host-process.ts lists a host's.
   */
  | ({ readonly kind: "status"; readonly id: number } & ForVm)
  /** Clean shutdown: replies with `done`, then exits with status 0. */
  | { readonly kind: "stop"; readonly id: number };

export interface ControlDone {
  readonly kind: "done";
  readonly id: number;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** A host's block checksums. Unlike an event, it is neither logged nor kept for a late observer. */
export interface ControlChecksums {
  readonly kind: "checksums";
  readonly vm: string;
  readonly report: ChecksumReport;
}

export type ControlMessage = ControlChecksums | ControlEvent | ControlDone;

/**
 * Exit statuses of Faultline processes. Any other status, or a signal that the harness did not
 * send, is an unexplained exit.
 */
export const EXIT = {
  asked: 0,
  invariant: 10,
  diskFailed: 11,
  badFile: 12,
  addressTaken: 13,
  /** The process that started this one is gone: stdin closed. */
  orphaned: 14,
  uncaught: 15,
} as const;

export type ExitName = keyof typeof EXIT;
