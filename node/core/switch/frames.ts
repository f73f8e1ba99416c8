/**
 * Frames between a host and a site's network switch: announcements, and a small reliable protocol
 * that carries clients' TCP streams. The trunk, the link between two sites' switches, relays the
 * same frames for hosts that only the other switch can reach.
 *
 * A session is one client connection, and its home is the switch that accepted it. A position is a
 * sequence number in it, as in TCP. contract.ts defines the other terms. Rule numbers refer to
 * docs/internals/protocol.
 */
import type { Generation, HostId, RandomId, VmBoot, VmId } from "../identity.ts";
import type { Position, SessionId } from "../machine/entry.ts";
import type { SiteNumber } from "./home.ts";

/**
 * The hosts' gratuitous ARP: where the VM is now. `term` rises each time the running VM moves to
 * another host.
 */
export interface Announcement {
  readonly vm: VmId;
  readonly vmBoot: VmBoot;
  readonly gen: Generation;
  readonly term: number;
  readonly host: HostId;
  /** With disaster recovery: the promotion that made the sender's site active. It ranks first. */
  readonly epoch?: number;
  /**
   * The standalone generations among the sender's ancestors. Its machine does not know what clients
   * were sent in any other standalone generation.
   */
  readonly past: readonly RandomId[];
  /**
   * The highest route that this host knows for each home switch. A switch whose clock was set back
   * continues above it.
   */
  readonly routes: readonly { readonly home: SiteNumber; readonly route: number }[];
}

/** A position in one session of a boot. */
export interface StreamPlace {
  readonly vm: VmId;
  readonly vmBoot: VmBoot;
  readonly session: SessionId;
  readonly position: Position;
}

/** One session as the switch sees it. */
export interface SessionPositions {
  readonly session: SessionId;
  /** VM → client: the client's socket accepted everything below this position. */
  readonly delivered: Position;
  /** Client → VM: everything below was freed by the machine's receive acknowledgement. */
  readonly freed: Position;
  /** Client → VM: everything below arrived from the client. */
  readonly received: Position;
}

/**
 * A frame for one session. It is routed to the session's home switch, whichever one receives it.
 */
export type SessionFrame =
  | (StreamPlace & {
      readonly kind: "data";
      readonly gen: Generation;
      readonly what: "accept" | "data" | "fin" | "reset";
      readonly bytes: Uint8Array;
      /**
       * When the sending host accepted the input that caused this output, on that machine's
       * monotonic clock (virtual in `sim`).
       */
      readonly intakeAtUs: number;
    })
  /** Receive acknowledgement: the machine has the client's bytes below `position`. */
  | ({ readonly kind: "rack" } & StreamPlace);

export type ToSwitch = HostFrame | Bridged<HostFrame>;
export type FromSwitch = SwitchFrame | Bridged<SwitchFrame>;

/** A frame that a host passes between a switch and its peer, which has lost its client network. */
export interface Bridged<Frame> {
  readonly kind: "bridged";
  readonly vm: VmId;
  /** The peer. */
  readonly host: HostId;
  /** The A-link between the two hosts. */
  readonly link: string;
  readonly frame: Frame | BridgeSignal;
}

/** A host asks for a bridge with `open`, and the switch confirms with `open`. Either may `close`. */
export type BridgeSignal = { readonly kind: "open" } | { readonly kind: "close" };

/** What a host sends on its own behalf. */
export type HostFrame =
  | { readonly kind: "announce"; readonly announcement: Announcement }
  /**
   * The VM stopped on this host. Ignored unless the host announced this boot. `isLost`: no host
   * continues from the state that its clients saw.
   */
  | {
      readonly kind: "withdraw";
      readonly vm: VmId;
      readonly vmBoot: VmBoot;
      readonly isLost: boolean;
    }
  /** Answer to `beat`. */
  | { readonly kind: "beat-ok"; readonly vm: VmId; readonly sentAtMs?: number | undefined }
  | SessionFrame;

/** What a switch sends to the host that it is meant for. */
export type SwitchFrame =
  /** Answer to an accepted announcement: the sessions of that boot, all of one home. */
  | {
      readonly kind: "positions";
      readonly vm: VmId;
      readonly vmBoot: VmBoot;
      /** The term of the announcement being answered. */
      readonly term: number;
      readonly home: SiteNumber;
      /**
       * Increases with every `positions` that starts a new route, even across restarts of the home
       * switch, so that a host can drop frames of an older path (rule LAN6).
       */
      readonly route: number;
      readonly sessions: readonly SessionPositions[];
    }
  /** An announcement that lost against the followed one. */
  | {
      readonly kind: "ignored";
      readonly vm: VmId;
      readonly vmBoot: VmBoot;
      /** The generation in the ignored announcement. */
      readonly gen: Generation;
      readonly term: number;
    }
  /**
   * Heartbeat. Every host replies at once, whether or not it runs the VM. `isHeard`: the switch has
   * been receiving timely replies from this host.
   */
  | {
      readonly kind: "beat";
      readonly vm: VmId;
      readonly isHeard: boolean;
      /** On the switch's clock. The reply echoes it. */
      readonly sentAtMs?: number | undefined;
      /** The DR epoch of the followed announcement. A site with a lower one has been replaced. */
      readonly epoch?: number;
    }
  | (StreamPlace & {
      readonly kind: "client";
      /** The route of the preceding `positions`. A frame with any other route is stale. */
      readonly route: number;
      readonly what: "open" | "data" | "fin" | "reset";
      readonly bytes: Uint8Array;
    })
  /** A delivery receipt: the client's socket accepted everything below `position`. */
  | ({ readonly kind: "taken" } & StreamPlace);

/** Sent in both directions over the trunk. */
export type TrunkFrame =
  /**
   * An announcement that the sender received on a direct link; no other is relayed (rule LAN1).
   * Replaces the previous one for that host and VM.
   */
  | { readonly kind: "heard"; readonly announcement: Announcement }
  /** The sender no longer receives that announcement. */
  | { readonly kind: "unheard"; readonly vm: VmId; readonly host: HostId }
  /** Relayed from a host. The receiver is the session's home. */
  | { readonly kind: "from"; readonly host: HostId; readonly frame: SessionFrame }
  /** For a host on the receiver's lan link. */
  | { readonly kind: "to"; readonly host: HostId; readonly frame: FromSwitch }
  | { readonly kind: "beat" }
  /** Answer to `beat`. */
  | { readonly kind: "beat-ok" };
