/**
 * A host's connections: its paths to the peer, its quorum services, and the session with the peer.
 *
 * A session starts with a handshake (handshake/hello.ts), carries one ordered stream of frames, and
 * ends in session/close.ts. These classes are plain data, which those modules change directly.
 *
 * A generation is like a data generation UUID in DRBD. Without a quorum service, one host is
 * elected in advance to survive, by sending `cede` to the other. Rule numbers refer to
 * docs/internals/protocol.
 */

import type { Right } from "../../disk/page.ts";
import type { Generation, HostId, RandomId, ServiceId, VmBoot } from "../../identity.ts";
import type { QuorumRecord } from "../../quorum/messages.ts";
import type { Instant, Milliseconds } from "../../units.ts";
import type { HostConfig, PathConfig } from "../contract/contract.ts";
import type { BodyOf, Level, PathId, ReportedState } from "../contract/frames.ts";
import type { Verdict } from "../reconnect/verdict.ts";
import type { BlockKey } from "./keys.ts";
import type { ResyncSource } from "./resync-source.ts";
import type { ResyncTarget } from "./resync-target.ts";

/** One network path to the peer: a replication link or the management link. */
export class PathState {
  readonly config: PathConfig;
  /** Connection in use; null while down. */
  conn: number | null = null;
  /** Time since the last valid frame, or since the path went down. See `countSilence`. */
  silentFor = 0;
  /** The last connection has carried no frame yet. */
  isUnproven = false;
  /** This connection was timing out when the last session ended. Only the health checks read it. */
  wasSilentInSession = false;
  /** A redial failed since the path went down. */
  isRefused = false;
  /** The round trip of the last heartbeat that got a reply on this connection. */
  roundTrip: Milliseconds | null = null;

  constructor(config: PathConfig) {
    this.config = config;
  }
}

/** The connection to one quorum service, and the last record that it reported. */
export class ServiceState {
  readonly id: ServiceId;
  conn: number | null = null;
  record: QuorumRecord | null = null;
  connectedAt: Instant = 0;
  repliedAt: Instant | null = null;
  nextRequest = 1;
  heartbeatAt: Instant = 0;
  /** Its record looked stale once, which a delayed reply could explain. */
  isRecordSuspect = false;

  constructor(id: ServiceId) {
    this.id = id;
  }
}

/**
 * A change of generation that awaits the reply of the peer or of a quorum service. `pair` ends a
 * resync, `register` registers the pair with a service, and `cede` elects this host.
 */
export interface PendingTransition {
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

/** A completed handshake. `mine` is the state that this host reported, and `view` the peer's. */
export interface CompletedHandshake {
  readonly path: PathId;
  readonly conn: number;
  readonly id: RandomId;
  readonly mine: ReportedState;
  readonly view: ReportedState;
}

export type SessionState =
  | { readonly kind: "none" }
  /** This host has sent the opening hello, and awaits the reply. */
  | {
      readonly kind: "hello-sent";
      readonly path: PathId;
      readonly conn: number;
      readonly nonce: RandomId;
      readonly view: ReportedState;
      readonly since: Instant;
    }
  /**
   * This host has replied to a hello. The session opens with the peer's next frame, which proves
   * that the hello was not an old one.
   */
  | ({ readonly kind: "answered"; readonly since: Instant } & CompletedHandshake)
  | OpenSession;

export class OpenSession {
  readonly kind = "open";
  readonly id: RandomId;
  readonly path: PathId;
  readonly conn: number;
  readonly openedAt: Instant;
  /** The outcome of the handshake. It becomes `in-sync` when a resync ends. */
  verdict: Verdict;
  /** The numbers of the last frames on the ordered stream. */
  sent = 0;
  received = 0;
  peerRight: Right;
  peerGen: Generation | null;
  /** The boot that runs on the peer, or null. */
  peerBoot: VmBoot | null;
  /** Highest boot number in the peer's metadata; 0: none. */
  readonly peerBootNumber: number;
  peerIntentsEmpty: boolean;
  /** The highest sequence number of the peer's heartbeats; 0 before the first. */
  peerHeartbeatSeq = 0;
  /** The quorum services that the peer reaches. */
  peerServices: readonly ServiceId[];
  /**
   * The peer's newest heartbeat asks this host to be the elected one, because only this host
   * reaches a quorum service (rule P32).
   */
  isFavoured = false;
  /** This host has asked that of the peer in this session, and so must accept its `cede`. */
  hasFavouredPeer = false;
  /** The peer's `Lan.silentFor`, once reported. */
  peerLanSilentFor: number | null = null;
  /** The peer's `DiskHealth.flushMs`. */
  peerFlushMs: Milliseconds = 0;
  /** Why the hosts' machines are incompatible for lockstep; null if they match. */
  readonly incompatibility: string | null;
  /** The alert about that incompatibility has been raised. */
  isIncompatibilityReported = false;
  transition: PendingTransition | null = null;
  /** A `cede` request that waits for a metadata write, or for the VM to leave this host. */
  heldCede: { readonly gen: Generation; readonly from: RandomId | null } | null = null;
  /**
   * A `pair` frame that arrived before this copy was durably marked inconsistent, as no block
   * differed.
   */
  heldPair: { readonly body: BodyOf<"pair">; readonly from: RandomId | null } | null = null;
  /** The host that boots the VM: the preferred one, or the receiver of a handover. */
  bootHost: HostId;
  /** The boot that the peer handed over. Its late heartbeats are ignored. */
  endedBoot: RandomId | null = null;
  resync: Readonly<ResyncSource> | Readonly<ResyncTarget> | null = null;
  /** For each block, the `fetch` requests of a scrub or a read that have no reply yet. */
  readonly fetches = new Map<BlockKey, number>();
  /** The peer is draining, so this host gets elected and goes standalone. */
  isLeaving = false;
  isLeaveSent = false;
  /** After a split brain, this host has sent the list of blocks that it is to discard. */
  areMapsSent = false;
  /** The protection level last sent to the peer, or null. */
  levelSent: Level | null;

  constructor(
    { id, path, conn, mine, view }: CompletedHandshake,
    verdict: Verdict,
    incompatibility: string | null,
    { now, config }: { readonly now: Instant; readonly config: HostConfig },
  ) {
    this.id = id;
    this.path = path;
    this.conn = conn;
    this.openedAt = now;
    this.verdict = withUniformShape(verdict);
    this.peerRight = view.page.right;
    this.peerGen = view.page.gen;
    this.peerBoot = view.running ? view.vmBoot : null;
    this.peerBootNumber = view.page.vmBoot?.n ?? 0;
    this.peerIntentsEmpty = view.intents.length === 0;
    this.peerServices = view.seen;
    this.incompatibility = incompatibility;
    this.bootHost = config.preferred;
    this.levelSent = mine.running ? mine.level : null;
  }
}

export type OpeningSession = Extract<SessionState, { readonly kind: "hello-sent" | "answered" }>;

type FieldOf<Union> = Union extends unknown ? keyof Union : never;

/**
 * Gives every kind of verdict the same fields. Each step reads the verdict twenty times, which is
 * fast in V8 only if all kinds share one hidden class.
 */
export function withUniformShape(verdict: Verdict): Verdict {
  const blank: Record<FieldOf<Verdict>, undefined> = {
    kind: undefined,
    row: undefined,
    resyncSource: undefined,
    isRepairing: undefined,
    isRearmDue: undefined,
    unmarked: undefined,
    source: undefined,
    isFull: undefined,
    diskHost: undefined,
    activeHost: undefined,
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
