import type { Generation, HostId, RandomId, ServiceId, VmBoot, VmId } from "../identity.ts";
import type { VolumeShape } from "../machine/entry.ts";

/** What a host may do without its peer; see docs/internals/protocol/authority.md. */
export type Right = "open" | "elected" | "ceded" | "sole" | "none";
/** State of a host's copy of the volumes. `ahead` goes with right `sole` and nothing else. */
export type CopyState = "in-sync" | "ahead" | "behind" | "inconsistent" | "blank";
export const UNPROTECTED = 0;
export const PROTECTIONS = [UNPROTECTED, 2, 3] as const;
export const LEVELS = [2, 3] as const;
type Protection = (typeof PROTECTIONS)[number];
export type Hold = "force" | "split-brain" | "discard" | "keep" | "mismatch" | "down";

/** The quorum service registered for a generation, and the highest counter seen from it. */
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

/** A generation and its parent: a copy's ancestry through joint writes. */
export interface Lineage {
  readonly gen: Generation;
  readonly parent: Generation | null;
}

/**
 * A host's metadata page for one VM, as stored (docs/internals/protocol/disk-format.md). Immutable:
 * each change creates a new page.
 */
export interface Page {
  readonly cluster: string;
  readonly vm: VmId;
  readonly volumes: readonly VolumeShape[];
  readonly gen: Generation | null;
  readonly parent: Generation | null;
  readonly right: Right;
  readonly copy: CopyState;
  /** While `sole`: the joint lineage that the dirty map is relative to. Otherwise null. */
  readonly base: Lineage | null;
  /** Past generations, newest first; at most 32. */
  readonly history: readonly Generation[];
  /** Null if no quorum service is registered for this generation. */
  readonly arbiter: Arbiter | null;
  /** Boot whose writes this copy holds. */
  readonly vmBoot: VmBoot | null;
  /** How often the host process has started on this disk. 0 only if it never has. */
  readonly starts: number;
  readonly startId: RandomId | null;
  readonly lastStartId: RandomId | null;
  readonly peer: PeerMemory | null;
  /**
   * While a resync target: the generation of the source whose dirty map lists the missing blocks.
   */
  readonly resyncFrom: Generation | null;
  /**
   * While `sole`: `UNPROTECTED`, or the level of a `protect` whose copy is unfinished. Pairing
   * removes it.
   */
  readonly protection?: Protection;
  /** The level that a command has set, while it differs from the configured one. */
  readonly commandedLevel?: (typeof LEVELS)[number];
  readonly hold: {
    readonly kind: Hold;
    readonly wallMs: number | null;
    /** For `mismatch`: the host whose copy may be corrupt (`Mismatch.worn`). */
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
