/**
 * A switch's whole state. A driver creates one `SwitchState` and passes it to `stepSwitch`, and the
 * modules of this folder change it in place. A host announces that it runs the VM, and the followed
 * host is the one that gets the clients. contract.ts defines the other terms. Rule numbers refer to
 * docs/internals/protocol.
 */
import type { HostId, VmBoot, VmId } from "../identity.ts";
import type { Position, SessionId } from "../machine/entry.ts";
import {
  type OutputsNote,
  type PathKind,
  REPORT_EVERY_US,
  type SwitchConfig,
  type SwitchEffect,
} from "./contract.ts";
import type {
  Announcement,
  BridgeSignal,
  SessionFrame,
  SessionPositions,
  SwitchFrame,
} from "./frames.ts";

/** One client connection: a byte stream in each direction, with a position for every byte. */
export class Session {
  readonly id: SessionId;
  readonly vm: VmId;
  /** Client → VM. Bytes from `max(freed, 1)` to `received`, without the fin. */
  unacked: Uint8Array[] = [];
  bufferedBytes = 0;
  /** Client → VM: the machine has acknowledged everything below. */
  freed: Position = 0;
  /** Client → VM: everything below has arrived from the client. */
  received: Position = 1;
  clientFinAt: Position | null = null;
  /** The client's socket is not read, because `unacked` is full. */
  isPaused = false;
  /** The client is gone, and the followed host has not been notified yet. */
  isClientGone = false;
  /** VM → client: everything below was given to the client's socket. */
  written: Position = 0;
  /** VM → client: the socket accepted everything below this position. */
  delivered: Position = 0;
  /** The most recent bytes written. They end at `written`, not counting the FIN. */
  recent: Uint8Array[] = [];
  /** Number of leading chunks in `recent` that have left the window. */
  recentExpired = 0;
  recentBytes = 0;
  hostFinAt: Position | null = null;
  /**
   * VM → client: the position of the last retransmission request, and the time of the tick before
   * it.
   */
  retransmitFrom: Position | null = null;
  retransmitRequestedAtUs = 0;
  /** A conflict is reported once per session. */
  hasConflict = false;

  constructor(id: SessionId, vm: VmId) {
    this.id = id;
    this.vm = vm;
  }
}

/** Time since the last proof of liveness, measured in the switch's own ticks. */
export class Silence {
  us = 0;
  /** Round trip of the last answered probe of a host. */
  roundTripMs = 0;
  /** When this switch last sent a heartbeat. */
  probedAtUs = 0;
}

/** A path to a host. */
export type HostPath = (PathBase & { readonly via: "lan" | "trunk" }) | BridgePath;

/** A path for one VM, through the host's peer and the A-link `link`. */
export interface BridgePath extends PathBase {
  readonly via: "bridge";
  readonly vm: VmId;
  readonly link: string;
}

interface PathBase {
  readonly host: HostId;
  /** The host's direct connection, the trunk's, or that of the host's peer. */
  readonly conn: number;
  /**
   * The host's current announcement over this path, by VM. It is kept even if ignored, in case the
   * followed host disappears (rule LAN3).
   */
  readonly announcements: Map<VmId, Announcement>;
  /** All paths over a trunk share the trunk's `Silence`. */
  readonly silence: Silence;
}

/** The link to the other site's switch. */
export interface Trunk {
  readonly conn: number;
  readonly silence: Silence;
  /** Time since the last heartbeat reply, regardless of other traffic. Measured in ticks. */
  unansweredUs: number;
  /** Hosts that the other switch has reported. */
  readonly paths: Map<HostId, HostPath>;
}

/** The host that gets a VM's clients, and the announcement for which it was chosen. */
export interface Followed {
  readonly announcement: Announcement;
  /** The path in use, or null if no host announces the VM. */
  path: HostPath | null;
  /** The kind of the current or last path, or null before the first. */
  via: PathKind | null;
  /** The route that the last new `positions` started. */
  route: number;
}

export class VmState {
  readonly vm: VmId;
  followed: Followed | null = null;
  readonly sessions = new Map<SessionId, Session>();
  /** Sessions whose client socket accepted bytes in this turn. */
  readonly receiptsDue = new Set<SessionId>();

  constructor(vm: VmId) {
    this.vm = vm;
  }
}

/** A running count. Reports are copies of it. */
export interface OutputCount extends OutputsNote {
  maxIntakeAtUs: number;
  lastAtUs: number;
  bytes: number;
}

interface Tally {
  readonly note: OutputCount;
  isChanged: boolean;
}

export class SwitchState {
  readonly config: SwitchConfig;
  readonly vms: ReadonlyMap<VmId, VmState>;
  /** VM of every session. */
  readonly sessions = new Map<SessionId, VmState>();
  /** Hosts' own connections, oldest first. */
  readonly lan = new Map<number, HostPath>();
  trunk: Trunk | null = null;
  bridges: BridgePath[] = [];
  nextRoute: number;
  /** By boot, generation and host. */
  readonly tallies: Tally[] = [];
  /** VMs whose followed host left a gap in this turn. */
  readonly gaps = new Set<VmId>();
  isTurnRequested = false;
  reportedAtUs = -REPORT_EVERY_US;
  tickedAtUs: number;

  constructor(config: SwitchConfig) {
    this.config = config;
    this.vms = new Map(config.vms.map((vm) => [vm, new VmState(vm)]));
    this.nextRoute = config.firstRoute ?? config.startedAtUs;
    this.tickedAtUs = config.startedAtUs;
  }
}

/** A host's `data` frame and the path that it arrived on. */
export interface Arrival {
  readonly path: HostPath;
  readonly frame: Extract<SessionFrame, { readonly kind: "data" }>;
}

/** The effects of the current step, in order. */
export type Effects = SwitchEffect[];

/** The boot that sessions belong to; null before the first announcement. */
export function bootOf({ followed }: VmState): VmBoot | null {
  return followed === null ? null : followed.announcement.vmBoot;
}

export function positionsOf(vm: VmState): readonly SessionPositions[] {
  return [...vm.sessions.values()].map(({ id, delivered, freed, received }) => ({
    session: id,
    delivered,
    freed,
    received,
  }));
}

/** Best effort, over the host's direct link or relayed by the other switch or by its peer. */
export function sendHost(path: HostPath, frame: SwitchFrame, out: Effects): void {
  const { conn, host } = path;
  if (path.via === "bridge") sendBridged(path, frame, out);
  else if (path.via === "lan") out.push({ kind: "send-host", conn, frame });
  else out.push({ kind: "send-trunk", conn, frame: { kind: "to", host, frame } });
}

export function sendBridged(
  { conn, vm, host, link }: BridgePath,
  frame: SwitchFrame | BridgeSignal,
  out: Effects,
): void {
  out.push({ kind: "send-host", conn, frame: { kind: "bridged", vm, host, link, frame } });
}

/**
 * Records that `positions` is being sent for this session, so the host will retransmit from there.
 */
export function recordRetransmitRequest({ tickedAtUs }: SwitchState, session: Session): void {
  session.retransmitFrom = session.written;
  session.retransmitRequestedAtUs = tickedAtUs;
}

export function requestTurn(state: SwitchState, out: Effects): void {
  if (state.isTurnRequested) return;
  state.isTurnRequested = true;
  out.push({ kind: "want-turn" });
}

export function forgetSession(state: SwitchState, vm: VmState, session: Session): void {
  vm.sessions.delete(session.id);
  state.sessions.delete(session.id);
}
