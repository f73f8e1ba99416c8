/**
 * The switch's interface. A driver passes each `SwitchEvent` to `stepSwitch` and performs the
 * `SwitchEffect`s that it returns.
 *
 * A switch stands for a site's LAN. It owns the VM's address, survives host failures, and carries
 * clients' TCP streams to the host that runs the VM. It does no fencing, so an observer sees both
 * sides of a split brain. The terms of this folder:
 *
 * - announcement: a host's message that it runs the VM. The followed host is the one whose
 *   announcement ranks highest.
 * - session: one client connection. Its home is the switch that accepted it.
 * - position: a sequence number in one direction of a session, as in TCP.
 * - trunk: the link between the switches of two sites.
 * - route: a number that grows whenever a switch changes the host or its path, so that a host can
 *   drop frames from an older one.
 *
 * Names such as SW1 and LAN3 are the rules in docs/internals/protocol/switch.md.
 */

import type { Generation, HostId, RandomId, VmBoot, VmId } from "../identity.ts";
import type { Position, SessionId } from "../machine/entry.ts";
import type { SwitchMark } from "../marks.ts";
import type { FromSwitch, ToSwitch, TrunkFrame } from "./frames.ts";
import type { SiteNumber } from "./home.ts";

/** Session limit per VM, so that all positions fit in one frame. Further clients are refused. */
export const SESSIONS_MAX = 512;
/** Client bytes retained per session before the switch stops reading from the client. */
export const CLIENT_WINDOW = 262_144;
/** Bytes of output retained per session, to compare with retransmissions. */
export const COMPARE_WINDOW = 65_536;
/** A client is reset once its socket has more than this many bytes of output pending. */
export const PENDING_OUTPUT_MAX = 67_108_864;
/** Minimum interval between periodic output reports. */
export const REPORT_EVERY_US = 20_000;
/** Maximum payload of one `client` frame. */
export const CLIENT_FRAME_BYTES = 65_536;

/** Heartbeat interval on a host's link. */
export const LAN_HEARTBEAT_US = 50_000;
export const TRUNK_HEARTBEAT_US = 100_000;
/** A path that is silent for longer than this is not used. Measured in the switch's own ticks. */
export const LAN_SILENCE_US = 350_000;
/**
 * How long a trunk that carries client data may leave heartbeats unanswered, since the replies
 * queue behind that data.
 */
export const TRUNK_BUSY_US = 3_000_000;
/** Retry interval for asking a host to retransmit the bytes missing from a gap. */
export const GAP_AGAIN_US = 1_000_000;
/** A longer gap between ticks does not count as silence, since this process itself was stalled. */
export const LATE_TICK_US = 50_000;

export interface SwitchConfig {
  /** Unique among the cluster's switches. */
  readonly site: SiteNumber;
  /** VMs that have an address here, in order. */
  readonly vms: readonly VmId[];
  /** When this process started, on the clock of `nowUs`. */
  readonly startedAtUs: number;
  /**
   * Must exceed 0 and every route that this site has issued, even before a reboot, because hosts
   * reject input under a lower route (rule LAN6). Default: `startedAtUs`.
   */
  readonly firstRoute?: number;
}

/** `nowUs`: the machine's monotonic clock (virtual in `sim`), the one of `intakeAtUs`. */
export type SwitchEvent = {
  readonly nowUs: number;
} /** A host completed its handshake, which supplies `host`. `conn` is unique per connection. */ & (
  | { readonly kind: "host-up"; readonly conn: number; readonly host: HostId }
  | { readonly kind: "host-down"; readonly conn: number }
  | { readonly kind: "host-frame"; readonly conn: number; readonly frame: ToSwitch }
  /**
   * A trunk connection completed its handshake and replaces any older one. `conn` is unique among
   * trunk connections.
   */
  | { readonly kind: "trunk-up"; readonly conn: number }
  | { readonly kind: "trunk-down"; readonly conn: number }
  | { readonly kind: "trunk-frame"; readonly conn: number; readonly frame: TrunkFrame }
  /**
   * A client connected to the VM's address. `session` belongs to this site and has never been used
   * in this cluster.
   */
  | { readonly kind: "client-accepted"; readonly vm: VmId; readonly session: SessionId }
  /** The switch takes ownership of `bytes`. */
  | { readonly kind: "client-data"; readonly session: SessionId; readonly bytes: Uint8Array }
  /** The client half-closed the connection and may still read. */
  | { readonly kind: "client-fin"; readonly session: SessionId }
  /** The client's connection ended without a FIN in both directions. */
  | { readonly kind: "client-gone"; readonly session: SessionId }
  /** The client's socket accepted the `write-client` or `end-client` with this `upTo`. */
  | { readonly kind: "client-drained"; readonly session: SessionId; readonly upTo: Position }
  /**
   * A reply of a native guest, an ordinary program such as PostgreSQL, reached a client. Its bytes
   * do not pass this core, which counts them.
   */
  | { readonly kind: "forwarded"; readonly output: HostOutput }
  /** The event loop turn that emitted `want-turn` has ended. */
  | { readonly kind: "turn" }
  /** Due at least every `REPORT_EVERY_US`. Ticks measure silence. */
  | { readonly kind: "tick" }
  /** Reports changed outputs now, without waiting for the interval. Used by quiesce and stop. */
  | { readonly kind: "report" }
);

/** Output that a host released. */
export interface HostOutput {
  readonly vm: VmId;
  readonly vmBoot: VmBoot;
  readonly gen: Generation;
  readonly host: HostId;
  /** When the host accepted the input that caused it. */
  readonly intakeAtUs: number;
  readonly bytes: number;
}

export type SwitchEffect =
  /** Best effort: dropped when that connection is gone. */
  | { readonly kind: "send-host"; readonly conn: number; readonly frame: FromSwitch }
  | { readonly kind: "send-trunk"; readonly conn: number; readonly frame: TrunkFrame }
  | {
      readonly kind: "write-client";
      readonly session: SessionId;
      readonly bytes: Uint8Array;
      readonly upTo: Position;
    }
  /** Half-closes the connection. The client may still send. */
  | { readonly kind: "end-client"; readonly session: SessionId; readonly upTo: Position }
  /** Ends the client's connection at once (RST). Its later events are ignored. */
  | { readonly kind: "reset-client"; readonly session: SessionId }
  /** The client's socket is not read until `resume-client`. */
  | { readonly kind: "pause-client"; readonly session: SessionId }
  | { readonly kind: "resume-client"; readonly session: SessionId }
  /** Asks for one `turn`, after the events of this loop turn. */
  | { readonly kind: "want-turn" }
  | { readonly kind: "note"; readonly note: SwitchNote }
  /** Counts a coverage point. */
  | { readonly kind: "mark"; readonly mark: SwitchMark };

/**
 * The path to a host: `lan` is its link to this switch, `trunk` goes through the other switch, and
 * `bridge` through its peer.
 */
export type PathKind = "lan" | "trunk" | "bridge";
/** Why the followed host was lost: it withdrew, its last path closed, or it timed out. */
export type LossReason = "withdrawn" | "closed" | "silent";

/** The events that a switch reports. */
export type SwitchNote =
  | {
      readonly what: "announce";
      readonly state: "accepted" | "ignored";
      readonly vm: VmId;
      readonly host: HostId;
      readonly boot: RandomId;
      readonly bootN: number;
      readonly gen: RandomId;
      readonly n: number;
      readonly term: number;
      readonly epoch?: number;
      readonly via: PathKind;
      readonly why: string;
    }
  /** The path to the followed host changed. */
  | { readonly what: "way"; readonly vm: VmId; readonly host: HostId; readonly via: PathKind }
  /** No host announces the VM any more. */
  | {
      readonly what: "unfollowed";
      readonly vm: VmId;
      readonly host: HostId;
      readonly boot: RandomId;
      readonly why: LossReason;
    }
  | {
      readonly what: "sessions-reset";
      readonly vm: VmId;
      readonly boot: RandomId;
      readonly count: number;
    }
  | OutputsNote
  | {
      readonly what: "byte-conflict";
      readonly vm: VmId;
      readonly boot: RandomId;
      readonly session: SessionId;
      readonly position: Position;
      readonly host: HostId;
      readonly gen: RandomId;
    };

/**
 * One host's output in one generation since the switch started. Counts everything that arrived,
 * including frames dropped as duplicates or as another boot's. Times are in microseconds.
 */
export interface OutputsNote {
  readonly what: "outputs";
  readonly vm: VmId;
  readonly boot: RandomId;
  readonly gen: RandomId;
  readonly n: number;
  readonly host: HostId;
  readonly maxIntakeAtUs: number;
  readonly firstAtUs: number;
  readonly lastAtUs: number;
  readonly bytes: number;
}
