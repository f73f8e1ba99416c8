/**
 * The inputs and outputs of a machine: one host's instance of a VM, which executes the guest. A
 * host appends each input to a log as an `Entry`, gives batches of entries to `Machine.run`, and
 * gets a `MachineResult` for each. Both are plain data, so a machine is driven the same way in a
 * worker thread, inline in the simulator, or on both hosts in lockstep (Level 3). Equal entries
 * give equal results.
 */

import type { CopyReply, CopyRequest } from "../dr/contract/messages.ts";
import type { VmBoot, VolumeId } from "../identity.ts";
import type { Lba } from "../units.ts";

/**
 * A client session's number, assigned by the switch that accepted it. Never reused in a cluster.
 */
export type SessionId = number;

/**
 * An offset in one direction of a session's stream. The open (or accept) is at 0, and each byte and
 * the FIN take one position. The first byte is therefore at 1.
 */
export type Position = number;

/**
 * The position of a reset for a session that the machine no longer has, as after a restore. The
 * switch accepts it despite a gap, since the earlier output is not retransmitted.
 */
export const LAST_POSITION: Position = Number.MAX_SAFE_INTEGER - 1;

export interface Segment {
  readonly session: SessionId;
  /**
   * Position of the first byte. Bytes already received are trimmed, and bytes after a gap are
   * ignored.
   */
  readonly position: Position;
  readonly bytes: Uint8Array;
}

export type EntryPayload =
  /** First entry of a boot. `seed` is 32 bytes. */
  | { readonly kind: "boot"; readonly vmBoot: VmBoot; readonly seed: Uint8Array }
  /**
   * The input of one host event loop turn, in order. The guest's `settled` export runs once, after
   * the last segment.
   */
  | { readonly kind: "input"; readonly segments: readonly Segment[] }
  | {
      readonly kind: "session";
      readonly session: SessionId;
      readonly what: "open" | "fin" | "reset";
    }
  /** The client side accepted everything below `position`, so the machine may free those bytes. */
  | { readonly kind: "sent-through"; readonly session: SessionId; readonly position: Position }
  | { readonly kind: "tick" }
  /** One piece of a checkpoint (node/checkpoint/pieces.ts). Only a checkpointed machine gets it. */
  | { readonly kind: "checkpoint"; readonly bytes: Uint8Array }
  /** Reads or changes the volumes for disaster recovery. The guest does not see it. */
  | { readonly kind: "dr"; readonly request: CopyRequest }
  /**
   * Reseeds the random generator with 32 bytes, so that neither a snapshot nor a departed host can
   * predict its output.
   */
  | { readonly kind: "seed"; readonly seed: Uint8Array }
  /**
   * Wall time at virtual time 0 by the host's clock, in microseconds since 1970 (0 or more). A
   * boot's first offset applies at once. The machine slews towards later ones, so its wall time
   * never steps back.
   */
  | { readonly kind: "wall"; readonly offset: number }
  /**
   * Checksums `count` memory pages (64 KiB each) from page `first`, right after this entry. Stops
   * at the last page.
   */
  | { readonly kind: "digest"; readonly first: number; readonly count: number };

export type Entry = EntryPayload & {
  /** Number in the log of this boot; 1 is the first, no gaps. */
  readonly i: number;
  /** Virtual time in microseconds. Never less than the previous entry's. */
  readonly t: number;
};

/**
 * A block that the guest wrote. Writes are numbered in order from 1 per boot, across all volumes.
 */
export interface GuestWrite {
  readonly number: number;
  /** Flushes the guest had issued before this write, + 1. */
  readonly epoch: number;
  /** The entry that caused the write. */
  readonly cause: number;
  readonly volume: VolumeId;
  readonly lba: Lba;
  /** 4096 bytes, owned by the receiver. */
  readonly data: Uint8Array;
  /** CRC-32 of `data`. */
  readonly sum: number;
}

export interface MachineOutput {
  readonly session: SessionId;
  readonly position: Position;
  readonly what: "accept" | "data" | "fin" | "reset";
  /** Empty unless `what` is `data`. */
  readonly bytes: Uint8Array;
  /** Entry that produced it. */
  readonly cause: number;
  /** Number of the last flush the guest had issued when it produced this output; 0 if none. */
  readonly barrier: number;
}

/** The machine has received all client bytes below `position`, so the switch may free them. */
export interface ReceiveMark {
  readonly session: SessionId;
  readonly position: Position;
}

export interface MachineResult {
  /** Highest entry executed. */
  readonly exec: number;
  readonly writes: readonly GuestWrite[];
  /** Number of flushes the guest has issued since its boot. */
  readonly flushes: number;
  /** In order; one session's outputs have rising positions. */
  readonly outputs: readonly MachineOutput[];
  /** One per session that received bytes, open or fin in this run. */
  readonly receives: readonly ReceiveMark[];
  /** Sessions that ended in this run for any reason and were removed from the machine. */
  readonly ended: readonly SessionId[];
  /** Virtual time in microseconds at which the guest's timer fires, or null if none is set. */
  readonly timerAt: number | null;
  /** Set when the guest trapped: the machine is dead from the entry after `exec` on. */
  readonly trap: { readonly at: number; readonly why: string } | null;
  /** Checksums after every 64th entry and after the run's last entry, ascending. */
  readonly chains: readonly ChainSum[];
  /** The results of the run's `digest` entries. */
  readonly pages: readonly PageSum[];
  /** The last console line of a boot in this run, if it printed any. */
  readonly bootLine?: string;
  /** One for each `dr` entry of the run. */
  readonly replies?: readonly CopyReply[];
  /**
   * The guest is an ordinary program that is still starting, so the host does not yet ask the
   * switches for the VM's clients.
   */
  readonly isStarting?: boolean;
  /** Present if the machine's snapshots leave out its memory, which then follows in the log. */
  readonly loggedCopy?: LoggedCopy;
}

/** The progress of the memory copy that belongs to the snapshot taken after entry `after`. */
export interface LoggedCopy {
  readonly after: number;
  readonly pagesLeft: number;
}

/**
 * A running checksum, below 2^53, of all outputs, writes and device state from the boot through
 * entry `i`. Equal entries give equal checksums, however they were batched into runs.
 */
export interface ChainSum {
  readonly i: number;
  readonly sum: number;
}

/** CRC-32 of one page of memory, right after entry `i`. */
export interface PageSum {
  readonly i: number;
  readonly page: number;
  readonly sum: number;
}

/** The state of a machine restored from a snapshot that was taken after entry `exec`. */
export interface RestoredMachine {
  readonly exec: number;
  /** Virtual time of that entry, in microseconds. */
  readonly time: number;
  /** Number of the last block write; 0: none. */
  readonly lastWrite: number;
  readonly flushes: number;
  readonly timerAt: number | null;
  /**
   * Unacknowledged output, by session in position order. `cause` is `exec`, and `barrier` is
   * `flushes`.
   */
  readonly outputs: readonly MachineOutput[];
  /** One per session. */
  readonly receives: readonly ReceiveMark[];
}

/** A block given to a machine at its boot; blocks that were never written read as zeros. */
export interface BootBlock {
  readonly volume: VolumeId;
  readonly lba: Lba;
  readonly data: Uint8Array;
}

export interface VolumeShape {
  readonly id: VolumeId;
  readonly blocks: number;
}

/** What two hosts' machines must share to compute the same results from the same entries. */
export interface MachineBuild {
  /** SHA-256 of the guest's `.wasm`, hexadecimal. */
  readonly guest: string;
  /** Builds of one name can read each other's volumes. Absent: the key-value guest. */
  readonly guestName?: string | undefined;
  /** Version of the guest ABI. */
  readonly abi: number;
  /** Pages of 64 KiB. */
  readonly memoryPages: number;
  /** The WebAssembly engine and its version. */
  readonly engine: string;
  /** Family of processors, as Node names it: `x64`, `arm64`, … */
  readonly processor: string;
}

export interface MachineSpec {
  /** Path or name of the guest's `.wasm`, for the driver that loads it. */
  readonly guest: string;
  /** Pages of 64 KiB; maximum = initial. */
  readonly memoryPages: number;
  readonly volumes: readonly VolumeShape[];
  /**
   * Reports a chain checksum after every entry, instead of as `MachineResult.chains` describes.
   * Default: false.
   */
  readonly isEachSummed?: boolean;
}
