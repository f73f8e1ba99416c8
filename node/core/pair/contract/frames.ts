/**
 * Frames between the two hosts of a VM. Frames of all paths belong to one pair session; those with
 * a `number` above 0 ride on the ordered stream (one A-link), where a gap or repetition closes the
 * session.
 */

import type { Arbiter, Lineage, Page, Right } from "../../disk/page.ts";
import type {
  Generation,
  HostId,
  RandomId,
  ServiceId,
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
import type { Lba } from "../../units.ts";

/** A path between the hosts: `alink0`, `alink1` or `mgmt`. */
export type PathId = string;

export interface ExtentList {
  readonly volume: VolumeId;
  /** Ascending. */
  readonly extents: readonly number[];
}

/**
 * Blocks of one volume as runs: first block and length, in turn, ascending. Short for a map with
 * long runs.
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

/** A host's state at the handshake. It is the input of the reconnect table and soon stale. */
export interface HelloView {
  readonly host: HostId;
  /** The whole durable page. */
  readonly page: Page;
  /** A VM is in memory here, suspended or not. */
  readonly running: boolean;
  readonly suspended: boolean;
  /** Boot in memory (running) or the newest boot this copy holds. */
  readonly vmBoot: VmBoot | null;
  /**
   * Every write of `vmBoot` up to this number is durable here. Exact for a host that did not
   * restart since; after a restart the number recorded by the last commit but one.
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
  /** Extents with a corrupt block that a torn write cannot explain. */
  readonly rotten: readonly ExtentList[];
  /** The number of blocks that fail their checksum and may be torn writes. */
  readonly torn: number;
  /** The peer has not yet been asked for those blocks. */
  readonly mustFetch: boolean;
  /** The number of blocks that hold anything but zeros. */
  readonly filled: number;
  /** `protect` was asked for on this host. */
  readonly protect: boolean;
  /** Services this host is connected to and whose record it has. */
  readonly seen: readonly ServiceId[];
  /** The quorum service may hold a grant that no host is using. */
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
/** Most blocks of one `copied`, which acknowledges every `copy` of a flush. */
export const COPIED_MAX = 1_024;

/** A block of which `copied` speaks. */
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
      readonly view: HelloView;
    }
  /**
   * The opener's first frame of the session: it holds the answer. The answering side acts on the
   * verdict only after a frame like this.
   */
  | { readonly kind: "opened" }
  /**
   * Asks for a lease: from the active host, or from the preferred host while none runs. `vmBoot`
   * null: nothing runs.
   */
  | {
      readonly kind: "beat";
      readonly seq: number;
      readonly vmBoot: VmBoot | null;
      readonly seen: readonly ServiceId[];
      /** The sender wants the receiver to be the elected host (P32). */
      readonly favoursPeer: boolean;
      /** How long the sender's flushes take. Absent unless its disk is slow or stalled (P35). */
      readonly flushMs?: number | undefined;
    }
  /** With `promised` false, the frame proves only liveness and grants no lease. */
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
  /**
   * `isMoreDue`: the next frame of the stream is another write of the same epoch, sent in the same
   * turn.
   */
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
  | { readonly kind: "clean-to"; readonly number: number }
  | { readonly kind: "cede"; readonly gen: Generation }
  | { readonly kind: "ceded"; readonly gen: Generation }
  /**
   * `parent`: the standalone generation that the pairing ends; `history` begins with it. `vmBoot`:
   * the boot whose writes both copies hold then.
   */
  | {
      readonly kind: "pair";
      readonly gen: Generation;
      readonly parent: Generation;
      readonly history: readonly Generation[];
      readonly vmBoot: VmBoot | null;
    }
  | { readonly kind: "paired"; readonly gen: Generation }
  | { readonly kind: "armed"; readonly gen: Generation; readonly arbiter: Arbiter | null }
  /**
   * The target stepped down, and its disk is idle. `intents`: extents in which it may hold what the
   * source never saw.
   */
  | { readonly kind: "ready"; readonly intents: readonly ExtentList[] }
  /** These extents hold a dirty block; from here the source mirrors its writes to clean blocks. */
  | { readonly kind: "merged"; readonly extents: readonly ExtentList[] }
  /** Checksums of the target's blocks, from block `first` on. */
  | {
      readonly kind: "sums";
      readonly volume: VolumeId;
      readonly first: Lba;
      readonly sums: readonly number[];
    }
  /** At most 16 blocks. */
  | { readonly kind: "copy"; readonly volume: VolumeId; readonly blocks: readonly CopiedBlock[] }
  /** Durable at the target. At most 1,024 blocks, of any number of `copy`s. */
  | {
      readonly kind: "copied";
      readonly volume: VolumeId;
      readonly blocks: readonly CopiedBlockSum[];
    }
  /** The operator chose the sender's copy: the receiver is to discard its own. */
  | { readonly kind: "discard" }
  | {
      readonly kind: "maps";
      readonly base: Lineage | null;
      readonly dirty: readonly BlockRuns[];
      readonly intents: readonly ExtentList[];
    }
  /** The blocks that the receiver must save before it discards its copy. */
  | { readonly kind: "mapped"; readonly blocks: readonly BlockRuns[] }
  /** Asks for a block that is bad at the sender. */
  | { readonly kind: "fetch"; readonly volume: VolumeId; readonly lba: Lba }
  /** Null: it is bad here too. */
  | {
      readonly kind: "fetched";
      readonly volume: VolumeId;
      readonly lba: Lba;
      readonly block: CopiedBlock | null;
    }
  /** The sender's VM is stopped and the receiver may boot. `vmBoot`: the boot that ended. */
  | { readonly kind: "handover"; readonly vmBoot: VmBoot }
  /** The sender's machine, as it stands after entry `last`, comes in parts; entries follow it. */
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
  /** At most 256 KiB. */
  | { readonly kind: "machine-part"; readonly bytes: Uint8Array; readonly isLast: boolean }
  /** The receiver of parts has room for one more. */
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
  /**
   * Every write so far is durable on both; from the next entry on each host writes its own copy.
   */
  | { readonly kind: "lockstep" }
  /** The receiver is to drop its machine. */
  | { readonly kind: "leave-lockstep"; readonly level: Level; readonly why: string }
  /** The sender has no machine of this boot, and nothing of one in flight. */
  | { readonly kind: "left-lockstep"; readonly why: string }
  /** The log ends here: the receiver runs the VM from the next entry on. */
  | { readonly kind: "pass"; readonly term: number; readonly level: Level }
  | { readonly kind: "took"; readonly term: number }
  /** The sender's disk fails: the receiver is to go standalone. */
  | { readonly kind: "disk-dead" }
  /** The sender leaves for good: the receiver, elected, is to go standalone. */
  | { readonly kind: "leave" }
  /** Asks the receiver to set aside memory and disk space for an unprotected VM. */
  | { readonly kind: "reserve" }
  /** `shortage` is null if it did. */
  | { readonly kind: "reserved"; readonly shortage: string | null }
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
