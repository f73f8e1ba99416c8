/** Connections to the peer and the quorum services, and the session between the hosts. */

import type { Right } from "../../disk/page.ts";
import type { Generation, HostId, RandomId, ServiceId, VmBoot } from "../../identity.ts";
import type { QuorumRecord } from "../../quorum/messages.ts";
import type { Instant, Milliseconds } from "../../units.ts";
import type { HostConfig, PathConfig } from "../contract/contract.ts";
import type { BodyOf, HelloView, Level, PathId } from "../contract/frames.ts";
import type { Verdict } from "../reconnect/verdict.ts";
import type { ResyncSource } from "./resync-source.ts";
import type { ResyncTarget } from "./resync-target.ts";

export class PathState {
  readonly config: PathConfig;
  /** Connection in use; null while down. */
  conn: number | null = null;
  /** Accumulated by the watcher's ticks since the last valid frame, or since the path went down. */
  silentFor = 0;
  /** The last connection has carried no frame yet. */
  isUnproven = false;
  /** A redial failed since the path went down. */
  isRefused = false;
  /** The round trip of the last heartbeat that got a reply on this connection. */
  roundTrip: Milliseconds | null = null;

  constructor(config: PathConfig) {
    this.config = config;
  }
}

export class ServiceState {
  readonly id: ServiceId;
  conn: number | null = null;
  record: QuorumRecord | null = null;
  connectedAt: Instant = 0;
  heardAt: Instant | null = null;
  nextRequest = 1;
  heartbeatAt: Instant = 0;
  /** Its record looked stale once, which a delayed reply could explain. */
  isDoubted = false;

  constructor(id: ServiceId) {
    this.id = id;
  }
}

/** A transition that waits for the peer or the service. */
export interface PendingStep {
  readonly kind: "pair" | "register" | "cede";
  readonly gen: Generation;
  readonly deadline: Instant;
  /** `register`: the request, by its number on its connection. */
  readonly asked: ServiceRequestRef | null;
}

export interface ServiceRequestRef {
  readonly service: ServiceId;
  readonly conn: number;
  readonly request: number;
}

/** A completed exchange of hellos. `view` is the peer's. */
export interface Hellos {
  readonly path: PathId;
  readonly conn: number;
  readonly id: RandomId;
  readonly mine: HelloView;
  readonly view: HelloView;
}

export type SessionState =
  | { readonly kind: "none" }
  /** The opening hello is out. */
  | {
      readonly kind: "hello-sent";
      readonly path: PathId;
      readonly conn: number;
      readonly nonce: RandomId;
      readonly view: HelloView;
      readonly since: Instant;
    }
  /**
   * The hello is answered; the session opens at the opener's first frame, which proves that its
   * hello was not a late one.
   */
  | ({ readonly kind: "answered"; readonly since: Instant } & Hellos)
  | OpenSession;

export class OpenSession {
  readonly kind = "open";
  readonly id: RandomId;
  readonly path: PathId;
  readonly conn: number;
  readonly openedAt: Instant;
  /** Becomes `par` when a pairing ends. */
  verdict: Verdict;
  sent = 0;
  received = 0;
  peerRight: Right;
  peerGenNow: Generation | null;
  /** The boot that runs on the peer, or null. */
  peerBoot: VmBoot | null;
  /** Highest boot number in the peer's page; 0: none. */
  readonly peerBootN: number;
  peerIntentsEmpty: boolean;
  /** Highest number of a heartbeat of the peer; 0: none was received. */
  peerBeat = 0;
  peerSeen: readonly ServiceId[];
  /** The peer's newest heartbeat asks this host to be the elected one (P32). */
  isFavoured = false;
  /** This host has asked that of the peer in this session, and so must accept its `cede`. */
  hasFavouredPeer = false;
  /** The peer's `Lan.silentFor`, once reported. */
  peerLanSilentFor: number | null = null;
  /** The peer's `DiskHealth.flushMs`. */
  peerFlushMs: Milliseconds = 0;
  /** Why the hosts' machines are incompatible for lockstep; null if they match. */
  readonly unlike: string | null;
  /** The alert has been raised. */
  isIncompatibilityReported = false;
  step: PendingStep | null = null;
  /**
   * A `cede` that came while a page was in flight, or that was refused for the VM that ran here.
   */
  heldCede: { readonly gen: Generation; readonly from: RandomId | null } | null = null;
  /** A `pair` that arrived before the page `inconsistent` was durable, as no block differed. */
  heldPair: { readonly body: BodyOf<"pair">; readonly from: RandomId | null } | null = null;
  /** The host that boots the VM: the preferred one, or the receiver of a handover. */
  turn: HostId;
  /** The boot that the peer handed over. Its late heartbeats are ignored. */
  endedBoot: RandomId | null = null;
  resync: Readonly<ResyncSource> | Readonly<ResyncTarget> | null = null;
  /** The peer is draining, so this host gets elected and goes standalone. */
  isLeaving = false;
  isLeaveSent = false;
  /** The discarding host has sent its maps. */
  areMapsSent = false;
  /** The protection level last sent to the peer, or null. */
  levelSent: Level | null;

  constructor(
    { id, path, conn, mine, view }: Hellos,
    verdict: Verdict,
    unlike: string | null,
    { now, config }: { readonly now: Instant; readonly config: HostConfig },
  ) {
    this.id = id;
    this.path = path;
    this.conn = conn;
    this.openedAt = now;
    this.verdict = keptVerdict(verdict);
    this.peerRight = view.page.right;
    this.peerGenNow = view.page.gen;
    this.peerBoot = view.running ? view.vmBoot : null;
    this.peerBootN = view.page.vmBoot?.n ?? 0;
    this.peerIntentsEmpty = view.intents.length === 0;
    this.peerSeen = view.seen;
    this.unlike = unlike;
    this.turn = config.preferred;
    this.levelSent = mine.running ? mine.level : null;
  }
}

export type OpeningSession = Extract<SessionState, { readonly kind: "hello-sent" | "answered" }>;

type FieldOf<Union> = Union extends unknown ? keyof Union : never;

/**
 * A verdict as a session keeps it. Every step reads it twenty times, which is fast only if all
 * kinds share one hidden class.
 */
export function keptVerdict(verdict: Verdict): Verdict {
  const blank: Record<FieldOf<Verdict>, undefined> = {
    kind: undefined,
    row: undefined,
    equalise: undefined,
    isRepairing: undefined,
    isRearmDue: undefined,
    silent: undefined,
    source: undefined,
    isFull: undefined,
    disk: undefined,
    runner: undefined,
    keeper: undefined,
    loser: undefined,
    code: undefined,
    why: undefined,
    quarantine: undefined,
    keep: undefined,
    survivor: undefined,
  };
  return Object.assign(blank as object, verdict);
}
