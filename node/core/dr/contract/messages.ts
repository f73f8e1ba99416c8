/**
 * The types of disaster recovery (docs/internals/protocol/disaster-recovery.md). A primary site
 * replicates a VM's volume asynchronously over a WAN to a recovery site, and either site can be
 * promoted to run the VM. This file defines a site's durable record, the messages between the
 * sites, the requests to a site's copy of the volume, and the events that a site reports.
 */
import type { Lba, Milliseconds } from "../../units.ts";

export interface DrConfig {
  readonly site: "primary" | "recovery";
  /** Round trip between the sites. It sizes the send window and the timeouts. */
  readonly rttMs: Milliseconds;
}

/**
 * `active`: the guest runs and its writes are shipped. `released`: the guest was stopped for a
 * planned move, and its last writes are shipped. `replica`: the site receives.
 */
export type SiteRole = "active" | "released" | "replica";

/** A site's role, and the promotion that gave it that role. */
export interface Assignment {
  readonly role: SiteRole;
  /** Counts promotions. The primary site takes odd numbers, so that none is used twice. */
  readonly epoch: number;
  /** The promotion did not wait for the other site's last writes. */
  readonly isForced: boolean;
  /** The copy may hold writes that the active site lacks, and has not been saved yet. */
  readonly hasUnshipped: boolean;
}

/** Where the data of a copy came from. */
export interface Origin {
  /** The epoch that wrote it. 0: the copy is empty. */
  readonly dataEpoch: number;
  /** Identifies the VM's history. Chosen at random when it first starts on blank disks. */
  readonly lineage: string;
}

/** A site's durable state. It lives on a volume of the VM, so the pair mirrors it. */
export interface SiteRecord extends Assignment, Origin {
  /** `dataEpoch` just before this site's latest promotion. */
  readonly parentEpoch: number;
}

/** A block of the guest's volume. */
export interface Block {
  readonly lba: Lba;
  readonly data: Uint8Array;
}

export interface BlockAddress {
  readonly volume: number;
  readonly lba: Lba;
}

/** The address and checksum of each written block in one range. */
export type Sums = readonly (readonly [Lba, number])[];

/** Checksums are compared in ranges of 16 MiB, so that the guest pauses only briefly for each. */
export const RANGE_BLOCKS = 4_096;

/**
 * What follows the blocks of a frame. `more`: further frames of the batch. `partial`: the batch
 * ends, but the staged blocks are not yet a consistent state. `commit`: they are. `final`: they
 * are, and the source has stopped its guest for good.
 */
export type BatchEnd = "more" | "partial" | "commit" | "final";

export type WanMessage =
  /** `record` is null on a host that cannot act for its site, such as the standby. */
  | { readonly kind: "heartbeat"; readonly record: SiteRecord | null }
  /** From the replica. The range at block 0 opens the session. */
  | { readonly kind: "sums"; readonly epoch: number; readonly first: Lba; readonly sums: Sums }
  | { readonly kind: "blocks"; readonly blocks: readonly Block[]; readonly end: BatchEnd }
  /** The oldest unacknowledged batch is durable at the replica. */
  | { readonly kind: "ack" }
  /** These blocks are corrupt on the replica's disk. */
  | { readonly kind: "resend"; readonly lbas: readonly Lba[] }
  /** The replica asks the source to stop its guest once the copy has caught up. */
  | { readonly kind: "release" };

/** `seq` counts from 1 in each direction of a connection. */
export type WanFrame = WanMessage & { readonly seq: number };

export type WanEvent = { readonly kind: "wan"; readonly conn: number } & (
  | { readonly what: "up" | "down" }
  | { readonly what: "frame"; readonly frame: WanFrame }
);

/** A null frame closes the connection. */
export interface WanEffect {
  readonly kind: "send-wan";
  readonly conn: number;
  readonly frame: WanFrame | null;
}

/** The next blocks of a saved volume. The file exists, and is durable, after the last part. */
export interface SavedPart {
  /** Ends the file's name. */
  readonly name: string;
  readonly blocks: readonly Block[];
  readonly isFirst: boolean;
  readonly isLast: boolean;
}

/** What a host asks of the copy of the volume inside its VM (../copy.ts). */
export type CopyRequest =
  | { readonly kind: "inspect" }
  /** Starts the program of an active site. The reply comes once it serves; others overtake it. */
  | { readonly kind: "start" }
  | { readonly kind: "sums"; readonly first: Lba; readonly count: number }
  | { readonly kind: "read"; readonly lbas: readonly Lba[] }
  /** Puts each block into its journal slot. `commit` then applies the first `count` slots. */
  | {
      readonly kind: "stage";
      readonly blocks: readonly Block[];
      readonly slots: readonly number[];
      readonly commit: (Origin & { readonly count: number }) | null;
    }
  /** Empties the journal, and overwrites these corrupt blocks of its volume. */
  | { readonly kind: "discard"; readonly lbas: readonly Lba[] }
  /** `lineage` is used if the copy has none. */
  | { readonly kind: "assign"; readonly to: Assignment; readonly lineage: string };

export interface CopyReply {
  /** The number of the entry in the VM's input log that carried the request. */
  readonly entry: number;
  /** The number of the machine's last write after the request. */
  readonly lastWrite: number;
  readonly record: SiteRecord;
  /** The site is active, but its program waits for the request `start`. */
  readonly needsStart?: boolean;
  readonly sums?: Sums;
  readonly blocks?: readonly Block[];
}

/** Promotes the site that receives it. */
export type DrCommand = ({ readonly op: "dr-failover" } | { readonly op: "dr-failback" }) & {
  /** Do not wait for the other site. */
  readonly force: boolean;
  /** With `force`: accept a copy that has corrupt blocks. */
  readonly damaged?: boolean | undefined;
};

export interface LagReport {
  /** Age of the oldest write that the replica has not confirmed. */
  readonly lagMs: Milliseconds;
  /** The highest lag since the previous report. */
  readonly worstMs: Milliseconds;
  /** False until this host gets its first confirmation: older writes may be missing too. */
  readonly isKnown: boolean;
  /** The host's own clock, which relates `lagMs` to its earlier reports. */
  readonly clockMs: number;
}

export type LinkState = "disconnected" | "catching-up" | "streaming";

export type DrNote =
  | ({ readonly what: "dr-role"; readonly site: DrConfig["site"] } & Omit<SiteRecord, "lineage">)
  | ({ readonly what: "dr-lag"; readonly epoch: number; readonly link: LinkState } & LagReport)
  /** The volume was saved to a file before it is overwritten. */
  | { readonly what: "dr-saved"; readonly file: string; readonly blocks: number }
  /** A session reached its first commit. `differing` of `written` blocks had to be sent. */
  | { readonly what: "dr-synced"; readonly differing: number; readonly written: number };
