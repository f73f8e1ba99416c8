/** Bookkeeping for this host's copy and its writes in flight. */

import type { ReadBlock } from "../../disk/ops.ts";
import type { RandomId, VolumeId } from "../../identity.ts";
import type { GuestWrite } from "../../machine/entry.ts";
import type { Instant } from "../../units.ts";
import type { HostConfig } from "../contract/contract.ts";
import { openBook, type SumBook } from "./checksums.ts";
import type { BlockKey } from "./vm.ts";

export interface ExtentIntent {
  lastWrite: number;
  lastAt: Instant;
}

export interface WriterState {
  /** Writes given and not yet begun. */
  queue: GuestWrite[];
  round: {
    readonly phase: "intents" | "data";
    readonly token: number;
    readonly writes: readonly GuestWrite[];
  } | null;
  /**
   * Session whose peer is sending the rest of the queue's last epoch; null: it has been sent whole.
   */
  moreDueFrom: RandomId | null;
  /** When the first write of such a part came. */
  partSince: Instant;
  /** Every write up to this number of the copy's boot is durable here. */
  durable: number;
  /** Writes queued or in flight, by block: how many. */
  readonly pending: Map<BlockKey, number>;
  /** Numbers of writes not yet durable here that a resync mirrors: they need no dirty bit. */
  readonly mirrored: Set<number>;
  /** A resync target writes nothing until its copy is marked `inconsistent`. */
  isHeld: boolean;
}

export interface MirrorState {
  readonly writer: WriterState;
  /** Set bits, durable or in flight; removed when the clearing is given to the disk. */
  readonly intents: Map<VolumeId, Map<number, ExtentIntent>>;
  readonly dirty: Map<VolumeId, Set<number>>;
  /** Dirty bits to clear with the next commit. A flush of their own would delay the guest. */
  readonly clearing: Map<VolumeId, number[]>;
  /** CRC-32 of what each block of this copy holds, as given to the disk. */
  sumsHere: SumBook;
  /**
   * Extents that differ from the peer's and that no map marks; they become dirty with the next
   * `sole` page or resync.
   */
  readonly suspect: Map<VolumeId, Set<number>>;
  /** Corrupt blocks, with the checksum that they should have. */
  readonly rotten: Map<BlockKey, number>;
  /** The subset whose table entry is corrupt. Their data is right if the peer has the same. */
  readonly unproven: Map<BlockKey, ReadBlock>;
  /** Active host: writes not known durable on the peer, in order. */
  unacked: GuestWrite[];
  /** Active host: every write up to this number is durable at the peer. */
  peerDurable: number;
  /**
   * Active host: first write that the peer stored differently, or may have, and has not stored
   * again; infinite: none.
   */
  differsFrom: number;
  /** Active host: checksums of writes sent and not yet answered. */
  readonly sums: Map<number, number>;
  /** Active host: number of the last write before each flush not yet complete. */
  flushEnds: { readonly flush: number; readonly upTo: number }[];
  lastWrite: number;
  /** When the VM last wrote; 0: never. */
  wroteAt: Instant;
  flushes: number;
  completed: number;
  completedFlush: number;
  /** Standby: writes up to this number are durable on both. */
  cleanTo: number;
  cleanSent: number;
  tidyAt: Instant;
}

export function emptyMirror(config: HostConfig): MirrorState {
  return {
    writer: {
      queue: [],
      round: null,
      moreDueFrom: null,
      partSince: 0,
      durable: 0,
      pending: new Map(),
      mirrored: new Set(),
      isHeld: false,
    },
    intents: new Map(),
    dirty: new Map(),
    clearing: new Map(),
    sumsHere: openBook(config.volumes, new Map()),
    suspect: new Map(),
    rotten: new Map(),
    unproven: new Map(),
    unacked: [],
    peerDurable: 0,
    differsFrom: Number.POSITIVE_INFINITY,
    sums: new Map(),
    flushEnds: [],
    lastWrite: 0,
    wroteAt: 0,
    flushes: 0,
    completed: 0,
    completedFlush: 0,
    cleanTo: 0,
    cleanSent: 0,
    tidyAt: 0,
  };
}
