/**
 * The messages between the two hosts of a VM. node/wire encodes them, and host/incoming.ts
 * dispatches them.
 *
 * A session starts with an exchange of `hello` frames. Its ordered stream then uses one replication
 * link, where a gap or a repeated frame closes the session. Heartbeats travel outside the stream,
 * on every path. Field names are part of the wire format.
 *
 * - A generation identifies a data state, like a data generation UUID in DRBD.
 * - A boot is one lifetime of the VM's memory, and a machine is one host's instance of the VM.
 * - A host's failover right says what it may do without its peer (`Right` in disk/page.ts).
 *
 * Rule numbers refer to docs/internals/protocol.
 */

import type { Arbiter, Lineage, Page, Right } from "../../disk/page.ts";
import type {
  Generation,
  HostId,
  RandomId,
  ServiceId,
  SwitchId,
  VmBoot,
  VmId,
  VolumeId,
} from "../../identity.ts";
import type {
  ChainSum,
  Entry,
  GuestWrite,
  MachineBuild,
  PageSum,
  Position,
  SessionId,
} from "../../machine/entry.ts";
import type { BridgeSignal, HostFrame, SwitchFrame } from "../../switch/frames.ts";
import type { Lba } from "../../units.ts";

/** A path between the hosts: the replication links `alink0` and `alink1`, or `mgmt`. */
export type PathId = string;

export interface ExtentList {
  readonly volume: VolumeId;
  /** Ascending. */
  readonly extents: readonly number[];
}

/**
 * Blocks of one volume, run-length encoded as first block, length, first block, length and so on.
 */
export interface BlockRuns {
  readonly volume: VolumeId;
  readonly runs: readonly number[];
}

/** A client session that has ended in the machine but may still be open at its switch. */
export interface EndedSession {
  readonly session: SessionId;
  /** The machine had received the client's bytes below this position. */
  readonly received: Position;
  /** The machine reset it, and the client may not know yet. */
  readonly isReset: boolean;
}

/** Protection level: 2 is a mirrored disk, 3 adds lockstep. */
export type Level = 2 | 3;

/** The state that a host reports in a handshake. It is the input of reconnect/reconnect.ts. */
export interface ReportedState {
  readonly host: HostId;
  /** The host's durable metadata page. */
  readonly page: Page;
  /** A VM is in memory here, suspended or not. */
  readonly running: boolean;
  readonly suspended: boolean;
  /** Boot in memory (running) or the newest boot this copy holds. */
  readonly vmBoot: VmBoot | null;
  /**
   * Every write of `vmBoot` up to this number is durable here. After a restart it may be one commit
   * too low.
   */
  readonly applied: number;
  /** Number of the last write of the VM in memory; 0: none runs here, or it has written nothing. */
  readonly lastWrite: number;
  /**
   * The standby's machine diverged, so any difference between the copies is the standby's fault.
   */
  readonly doubts: boolean;
  /** Extents whose intent bit is set. */
  readonly intents: readonly ExtentList[];
  /**
   * Digest of each extent's checksums, in the order of the volumes and their extents
   * (docs/internals/protocol/wire.md).
   */
  readonly digests: readonly number[];
  readonly diskGood: boolean;
  /** The peer's standalone generation whose disk the VM uses, if its machine reads the disk. */
  readonly redirectGen?: Generation | undefined;
  /** Extents with a corrupt block (bit rot) that a torn write cannot explain. */
  readonly rotten: readonly ExtentList[];
  /** The number of blocks that fail their checksum and may be torn writes. */
  readonly torn: number;
  /** Those blocks have not yet been requested from the peer. */
  readonly mustFetch: boolean;
  /** The number of blocks that hold anything but zeros. */
  readonly filled: number;
  /** `protect` was asked for on this host. */
  readonly protect: boolean;
  /** The quorum services that this host reaches. */
  readonly seen: readonly ServiceId[];
  /** The quorum service may hold a grant that no host is using, so the pair must register again. */
  readonly mustRearm: boolean;
  /** Settings that should be the same on both hosts. */
  readonly settings?: readonly (readonly [name: string, value: string])[] | undefined;
  /** Lockstep needs identical builds. */
  readonly machine: MachineBuild;
  /** The requested level. The active host's value wins. */
  readonly level: Level;
  /** Lockstep state kept from the last session. */
  readonly lockstep: LockstepView | null;
}

export interface LockstepView {
  readonly role: "runner" | "standby";
  /** The boot in memory. */
  readonly boot: RandomId;
  /** Highest entry in this host's log. */
  readonly last: number;
  /** This standby passed the VM on and has no confirmation. */
  readonly isAwaitingTakeover: boolean;
}

export interface CopiedBlock {
  readonly lba: Lba;
  /** CRC-32 of `data`. */
  readonly sum: number;
  /** 4096 bytes. */
  readonly data: Uint8Array;
}

/** Most blocks of one `copy`: 64 KiB. */
export const COPY_MAX = 16;

/** Most blocks of one `fetch`. */
export const FETCH_MAX = 64;
/** Most blocks of one `copied`, which acknowledges every `copy` of a flush. */
export const COPIED_MAX = 1_024;

/** One block in a `copied` acknowledgement. */
export type CopiedBlockSum = readonly [lba: Lba, sum: number];

export type PeerBody =
  /**
   * First frame of a session attempt; `answers` is the other side's nonce, null in the opening
   * hello.
   */
  | {
      readonly kind: "hello";
      readonly nonce: RandomId;
      readonly answers: RandomId | null;
      readonly view: ReportedState;
    }
  /** Confirms that the reply to a `hello` has arrived. Only then does the replying host act. */
  | { readonly kind: "opened" }
  /**
   * A heartbeat, which asks for a lease. It comes from the active host, or from the host that is to
   * boot the VM. `vmBoot` is null while no VM runs.
   */
  | {
      readonly kind: "beat";
      readonly seq: number;
      readonly vmBoot: VmBoot | null;
      readonly seen: readonly ServiceId[];
      /**
       * The sender wants the receiver to be the host that may continue without a quorum service,
       * because only the receiver reaches one (rule P32).
       */
      readonly favoursPeer: boolean;
      /**
       * How long the sender's flushes take. Absent below half of `slowDiskMs`. The hosts compare
       * their disks before giving one up (rule P35).
       */
      readonly flushMs?: number | undefined;
    }
  /** Acknowledges a heartbeat. It grants a lease only if `promised` is true. */
  | {
      readonly kind: "beat-ok";
      readonly seq: number;
      readonly promised: boolean;
      readonly gen: Generation | null;
      readonly right: Right;
      readonly vmBoot: VmBoot | null;
      readonly intentsEmpty: boolean;
      /** Milliseconds since the sender received a frame from a switch. */
      readonly lanSilentFor: number;
      /** As in `beat`. */
      readonly flushMs?: number | undefined;
      readonly seen: readonly ServiceId[];
    }
  /** A mirrored write. With `isMoreDue`, another write of the same flush follows at once. */
  | { readonly kind: "write"; readonly write: GuestWrite; readonly isMoreDue: boolean }
  /**
   * Every write up to `upTo` is durable at the sender. `sums` has the checksum of what it stored
   * for each write of this round.
   */
  | {
      readonly kind: "wrote";
      readonly upTo: number;
      readonly sums: readonly (readonly [number: number, sum: number])[];
    }
  /** Writes up to `number` are durable on both hosts, so their intent bits may be cleared. */
  | { readonly kind: "clean-to"; readonly number: number }
  /**
   * Asks the receiver to agree not to continue alone. The sender is then `elected`: it may continue
   * without a quorum service (rule T6).
   */
  | { readonly kind: "cede"; readonly gen: Generation }
  | { readonly kind: "ceded"; readonly gen: Generation }
  /**
   * Ends a resync with the shared generation `gen` (rule T4). `parent` is the standalone generation
   * that ends, and the first in `history`. Both copies hold the writes of `vmBoot`.
   */
  | {
      readonly kind: "pair";
      readonly gen: Generation;
      readonly parent: Generation;
      readonly history: readonly Generation[];
      readonly vmBoot: VmBoot | null;
    }
  | { readonly kind: "paired"; readonly gen: Generation }
  /**
   * The pair is registered with the quorum service `arbiter`, so either host may ask it for
   * permission to continue standalone (rule T5).
   */
  | { readonly kind: "armed"; readonly gen: Generation; readonly arbiter: Arbiter | null }
  /**
   * The resync target has stepped down, and its disk is idle. `intents` lists the extents in which
   * it may hold writes that the source never saw.
   */
  | { readonly kind: "ready"; readonly intents: readonly ExtentList[] }
  /**
   * Asks the target for the checksums of these extents. Writes to clean blocks are now mirrored.
   */
  | { readonly kind: "merged"; readonly extents: readonly ExtentList[] }
  /** Checksums of the target's blocks, from block `first` on. */
  | {
      readonly kind: "sums";
      readonly volume: VolumeId;
      readonly first: Lba;
      readonly sums: readonly number[];
    }
  /** Blocks of a resync, at most `COPY_MAX`. */
  | { readonly kind: "copy"; readonly volume: VolumeId; readonly blocks: readonly CopiedBlock[] }
  /** These copied blocks are durable at the target. At most `COPIED_MAX`. */
  | {
      readonly kind: "copied";
      readonly volume: VolumeId;
      readonly blocks: readonly CopiedBlockSum[];
    }
  /** The resync's target runs the VM, and is to take no more writes from it. */
  | { readonly kind: "pause-writes" }
  /** Confirms that: every write of the VM is durable at the source. */
  | { readonly kind: "writes-paused" }
  | { readonly kind: "resume-writes" }
  /** The operator chose the sender's copy: the receiver is to discard its own. */
  | { readonly kind: "discard" }
  /** After a split brain: the blocks that the discarding host changed on its own. */
  | {
      readonly kind: "maps";
      readonly base: Lineage | null;
      readonly dirty: readonly BlockRuns[];
      readonly intents: readonly ExtentList[];
    }
  /** The blocks that the receiver must save before it discards its copy. */
  | { readonly kind: "mapped"; readonly blocks: readonly BlockRuns[] }
  /** Asks for `count` blocks from `lba` on (default: one). Each gets its own `fetched`. */
  | {
      readonly kind: "fetch";
      readonly volume: VolumeId;
      readonly lba: Lba;
      readonly count?: number | undefined;
    }
  /** The reply to `fetch`. `block` is null if it is corrupt here too. */
  | {
      readonly kind: "fetched";
      readonly volume: VolumeId;
      readonly lba: Lba;
      readonly block: CopiedBlock | null;
    }
  /** The sender's VM is stopped and the receiver may boot. `vmBoot`: the boot that ended. */
  | { readonly kind: "handover"; readonly vmBoot: VmBoot }
  /** Starts a lockstep join. A snapshot of the machine after entry `last` follows, then the log. */
  | {
      readonly kind: "join";
      readonly vmBoot: VmBoot;
      readonly last: number;
      /** Guest time in microseconds. An idle VM's last entry can be much older. */
      readonly time: number;
      readonly term: number;
      readonly level: Level;
      readonly ended: readonly EndedSession[];
    }
  /** A part of that snapshot, at most 256 KiB. */
  | { readonly kind: "machine-part"; readonly bytes: Uint8Array; readonly isLast: boolean }
  /** Acknowledges one `machine-part`. */
  | { readonly kind: "machine-next" }
  /** Acknowledges one `sums` frame. */
  | { readonly kind: "sums-next" }
  /** The active host's log, without gaps. */
  | { readonly kind: "log"; readonly entries: readonly Entry[] }
  /** The sender holds every entry up to `received` and has executed those up to `exec`. */
  | {
      readonly kind: "logged";
      readonly received: number;
      readonly exec: number;
      readonly chains: readonly ChainSum[];
      readonly pages: readonly PageSum[];
    }
  /** The sender's guest trapped in this entry: its machine executes nothing more. */
  | { readonly kind: "trapped"; readonly at: number }
  /**
   * The active host found that the machines differ. `isStop`: both hosts halt until an operator
   * chooses.
   */
  | { readonly kind: "mismatch"; readonly where: string; readonly isStop: boolean }
  /** An operator chose the receiver's machine: it is to go standalone. */
  | { readonly kind: "keep" }
  /** Lockstep begins. All earlier writes are durable on both hosts, and each now makes its own. */
  | { readonly kind: "lockstep" }
  /** The receiver is to drop its machine. */
  | { readonly kind: "leave-lockstep"; readonly level: Level; readonly why: string }
  /** The standby has dropped its machine, and none of its writes is in flight. */
  | { readonly kind: "left-lockstep"; readonly why: string }
  /** Live migration: the log ends here, and the receiver runs the VM from the next entry on. */
  | { readonly kind: "pass"; readonly term: number; readonly level: Level }
  /** Confirms a `pass`. */
  | { readonly kind: "took"; readonly term: number }
  /** The sender's disk fails: the receiver is to go standalone. */
  | { readonly kind: "disk-dead" }
  /** The sender leaves for good: the receiver is to go standalone. */
  | { readonly kind: "leave" }
  /** Asks the receiver to set aside memory and disk space for an unprotected VM. */
  | { readonly kind: "reserve" }
  /** `shortage` is null if it did. */
  | { readonly kind: "reserved"; readonly shortage: string | null }
  /** Outside any session: the receiver passes `frame` to that switch (guest/bridge.ts). */
  | {
      readonly kind: "to-switch";
      readonly switch: SwitchId;
      readonly frame: HostFrame | BridgeSignal;
    }
  /** Outside any session: a frame of that switch, which the sender passes on. */
  | {
      readonly kind: "from-switch";
      readonly switch: SwitchId;
      readonly frame: SwitchFrame | BridgeSignal;
    }
  /** Closes the session. */
  | { readonly kind: "bye"; readonly reason: string };

export type BodyOf<Kind extends PeerBody["kind"]> = Extract<PeerBody, { readonly kind: Kind }>;

export interface PeerFrame {
  readonly vm: VmId;
  /** Null in a hello; else the session that the frame belongs to. */
  readonly session: RandomId | null;
  /**
   * Its sequence number in the ordered stream, from 1. Frames outside the stream (`hello`, `beat`,
   * `beat-ok`) have 0.
   */
  readonly number: number;
  /** The sender's generation when it sent. */
  readonly from: RandomId | null;
  readonly body: PeerBody;
}
