/** A running VM: its input log, held output and client sessions. */
import type { Generation, SwitchId, VmBoot } from "../identity.ts";
import type { Entry, EntryPayload, MachineOutput, Position, SessionId } from "../machine/entry.ts";
import type { FromSwitch } from "../switch/frames.ts";
import type { SiteNumber } from "../switch/home.ts";
import type { Instant } from "../units.ts";
import { drawId, type VmHost } from "./host.ts";

export interface Vm {
  readonly kind: "running";
  readonly vmBoot: VmBoot;
  readonly seed: Uint8Array;
  /** Highest entry in the log; at most one run of the machine is behind it. */
  last: number;
  /** Highest entry executed. */
  exec: number;
  lastT: number;
  /** When virtual time was 0, on this host's clock. */
  bootedAt: Instant;
  isBusy: boolean;
  /** As the last `MachineResult` reported it. */
  isStarting: boolean;
  isAnnounced: boolean;
  isSuspended: boolean;
  /** When `isSuspended` last changed, or the wait for a lease restarted. */
  suspendedAt: Instant;
  inbox: (FromSwitch & { readonly kind: "client" })[];
  /** Entries from the host itself that wait for the next batch. */
  injected: EntryPayload[];
  /** Receipts that are not logged yet: how far each client has read the guest's output. */
  readonly taken: Map<SessionId, number>;
  takenSince: Instant | null;
  timerAt: number | null;
  /** Entries in flight or with outputs held: when they were accepted. */
  readonly intakeAt: Map<number, Instant>;
  held: MachineOutput[];
  /** Released and not yet taken by the client: sent again when a switch connects again. */
  readonly sent: Map<SessionId, MachineOutput[]>;
  readonly switchOf: Map<SessionId, SwitchId>;
  /**
   * For each home switch, the route of its last `positions`. Client bytes on any other route are
   * stale (LAN6).
   */
  readonly routes: Map<SiteNumber, number>;
  /** How far each client's stream has arrived without a gap on the current route (LAN6). */
  readonly unbrokenTo: Map<SessionId, Position>;
  /** Acknowledged input positions, repeated if the acknowledgement was lost (LAN7). */
  readonly racked: Map<SessionId, Position>;
  /** Input positions that the machine has received, to drop retransmissions. */
  readonly received: Map<SessionId, Position>;
  /** Recently ended sessions, oldest first, for which a switch may repeat a request. */
  readonly ended: Set<SessionId>;
  announcedGen: Generation | null;
  /** Replaces the host's generation while the VM runs on another host's copy. */
  overGen: Generation | null;
  /** Increases each time the running VM moves to another host. */
  term: number;

  /** Entries inherited at a takeover, which run before new input. */
  backlog: readonly Entry[];
  /** Last entry of the former active host; 0: it was booted here. */
  inheritedTo: number;
  /** When this host took the VM over; null if it booted here. */
  tookOverAt: Instant | null;
  isSeedDue: boolean;
  /** When this host last logged its wall clock; null if it has not since it became active. */
  wallAt: Instant | null;
}

export function newVm(host: VmHost, vmBoot: VmBoot): Vm {
  return {
    kind: "running",
    vmBoot,
    seed: drawSeed(host),
    last: 0,
    exec: 0,
    lastT: 0,
    bootedAt: host.now,
    isBusy: false,
    isStarting: false,
    isAnnounced: false,
    isSuspended: false,
    suspendedAt: host.now,
    inbox: [],
    injected: [],
    taken: new Map(),
    takenSince: null,
    timerAt: null,
    intakeAt: new Map(),
    held: [],
    sent: new Map(),
    switchOf: new Map(),
    routes: new Map(),
    unbrokenTo: new Map(),
    racked: new Map(),
    received: new Map(),
    ended: new Set(),
    announcedGen: null,
    overGen: null,
    term: 1,

    backlog: [],
    inheritedTo: 0,
    tookOverAt: null,
    isSeedDue: false,
    wallAt: null,
  };
}

export function drawSeed(host: VmHost): Uint8Array {
  return seedFrom(drawId(host) + drawId(host));
}

function seedFrom(hex: string): Uint8Array {
  const seed = new Uint8Array(hex.length / 2);
  for (let at = 0; at < seed.length; at += 1)
    seed[at] = Number.parseInt(hex.slice(2 * at, 2 * at + 2), 16);
  return seed;
}

/** Ended sessions to remember, since their last frames may have been lost. */
export const ENDED_KEPT = 1_024;
