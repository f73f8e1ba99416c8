/**
 * The metadata page: everything that a host persists about a VM besides its blocks. Above all it
 * records whether this host may serve without its peer. A page is immutable. The host derives a new
 * one, commits it, and acts on it only once it is durable.
 *
 * A generation identifies a period in which the copies had one history, like a data generation UUID
 * in DRBD. Field names and string values are part of the disk format
 * (docs/internals/protocol/disk-format.md), so the comments give the usual terms.
 */
import type { Generation, HostId, RandomId, ServiceId, VmBoot, VmId } from "../identity.ts";
import type { VolumeShape } from "../machine/entry.ts";

/**
 * A host's failover right: what it may do without its peer (docs/internals/protocol/authority.md).
 *
 * - `open`: it may continue if the quorum service grants it the VM.
 * - `elected`: it may continue without asking, because its peer has agreed not to.
 * - `ceded`: it has agreed not to continue without its peer.
 * - `sole`: it is standalone, and has the only current copy.
 * - `none`: its disk is blank or quarantined.
 */
export type Right = "open" | "elected" | "ceded" | "sole" | "none";
/**
 * How a host's copy of the volumes relates to its peer's. A copy is `ahead` exactly while its host
 * is standalone, and `inconsistent` while a resync overwrites it.
 */
export type CopyState = "in-sync" | "ahead" | "behind" | "inconsistent" | "blank";
/** A VM runs without a mirror, with mirrored disks (Level 2), or also in lockstep (Level 3). */
export const UNPROTECTED = 0;
export const PROTECTIONS = [UNPROTECTED, 2, 3] as const;
export const LEVELS = [2, 3] as const;
type Protection = (typeof PROTECTIONS)[number];
/** An operator's decision that is awaited or being carried out. It survives a restart. */
export type Hold = "force" | "split-brain" | "discard" | "keep" | "mismatch" | "down";

/**
 * The quorum service that decides for a generation, and the highest value seen of its change
 * counter.
 */
export interface Arbiter {
  readonly service: ServiceId;
  readonly instance: RandomId;
  readonly counter: number;
}

/** Last known state of the peer. */
export interface PeerMemory {
  readonly gen: Generation | null;
  readonly right: Right;
  readonly copy: CopyState;
  readonly starts: number;
  readonly startId: RandomId | null;
}

/** A generation and its parent. */
export interface Lineage {
  readonly gen: Generation;
  readonly parent: Generation | null;
}

/** One host's page for one VM. */
export interface Page {
  readonly cluster: string;
  readonly vm: VmId;
  readonly volumes: readonly VolumeShape[];
  readonly gen: Generation | null;
  readonly parent: Generation | null;
  readonly right: Right;
  readonly copy: CopyState;
  /** While standalone: the last generation of both hosts, from which the dirty map counts. */
  readonly base: Lineage | null;
  /** Past generations, newest first; at most 32. */
  readonly history: readonly Generation[];
  /** Null if no quorum service is registered for this generation. */
  readonly arbiter: Arbiter | null;
  /** The boot of the VM whose writes this copy holds. */
  readonly vmBoot: VmBoot | null;
  /** How often the host process has started on this disk. 0 only if it never has. */
  readonly starts: number;
  /** Random ids of this start and the previous one, by which the peer detects a stale snapshot. */
  readonly startId: RandomId | null;
  readonly lastStartId: RandomId | null;
  readonly peer: PeerMemory | null;
  /**
   * While a resync target: the generation of the source whose dirty map lists the missing blocks.
   */
  readonly resyncFrom: Generation | null;
  /**
   * While standalone: `UNPROTECTED`, or the level of a `protect` whose copy is unfinished. It is
   * removed once the hosts are in sync.
   */
  readonly protection?: Protection;
  /** The level that a command has set, while it differs from the configured one. */
  readonly commandedLevel?: (typeof LEVELS)[number];
  readonly hold: {
    readonly kind: Hold;
    /** When the decision was made, in milliseconds since 1970. */
    readonly wallMs: number | null;
    /** For `mismatch`: the host whose copy may be corrupt. */
    readonly worn?: HostId;
  } | null;
}

/** Longest history kept; older generations are dropped. */
export const HISTORY_MAX = 32;

/** Page of a disk that holds nothing yet. */
export function blankPage(identity: {
  readonly cluster: string;
  readonly vm: VmId;
  readonly volumes: readonly VolumeShape[];
}): Page {
  return {
    cluster: identity.cluster,
    vm: identity.vm,
    volumes: identity.volumes,
    gen: null,
    parent: null,
    right: "none",
    copy: "blank",
    base: null,
    history: [],
    arbiter: null,
    vmBoot: null,
    starts: 0,
    startId: null,
    lastStartId: null,
    peer: null,
    resyncFrom: null,
    hold: null,
  };
}

/**
 * The page after moving to `gen`. The previous generation becomes the parent and the newest history
 * entry.
 */
export function withNextGeneration(page: Page, gen: Generation): Page {
  const history = page.gen === null ? page.history : [page.gen, ...page.history];
  return { ...page, gen, parent: page.gen, history: history.slice(0, HISTORY_MAX) };
}

export function withoutProtection({ protection: _protection, ...page }: Page): Page {
  return page;
}
