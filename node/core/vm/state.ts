/** A running VM: its input log, held output and client sessions. */
import type { Generation, SwitchId, VmBoot } from "../identity.ts";
import type { Entry, EntryPayload, MachineOutput, Position, SessionId } from "../machine/entry.ts";
import type { FromSwitch } from "../switch/frames.ts";
import type { SiteNumber } from "../switch/home.ts";
import type { Instant } from "../units.ts";
import { drawId, type VmHost } from "./host.ts";

export class Vm {
  readonly kind = "running";
  readonly vmBoot: VmBoot;
  readonly seed: Uint8Array;
  /** Highest entry in the log; at most one run of the machine is behind it. */
  last = 0;
  /** Highest entry executed. */
  exec = 0;
  lastT = 0;
  /** When virtual time was 0, on this host's clock. */
  bootedAt: Instant;
  isBusy = false;
  /** As the last `MachineResult` reported it. */
  isStarting = false;
  isAnnounced = false;
  isSuspended = false;
  /** When `isSuspended` last changed, or the wait for a lease restarted. */
  suspendedAt: Instant;
  inbox: (FromSwitch & { readonly kind: "client" })[] = [];
  /** Entries from the host itself that wait for the next batch. */
  injected: EntryPayload[] = [];
  /** Receipts that are not logged yet: how far each client has read the guest's output. */
  readonly taken = new Map<SessionId, number>();
  takenSince: Instant | null = null;
  timerAt: number | null = null;
  /** Entries in flight or with outputs held: when they were accepted. */
  readonly intakeAt = new Map<number, Instant>();
  held: MachineOutput[] = [];
  /** Released and not yet taken by the client: sent again when a switch connects again. */
  readonly sent = new Map<SessionId, MachineOutput[]>();
  readonly switchOf = new Map<SessionId, SwitchId>();
  /**
   * For each home switch, the route of its last `positions`. Client bytes on any other route are
   * stale (LAN6).
   */
  readonly routes = new Map<SiteNumber, number>();
  /** How far each client's stream has arrived without a gap on the current route (LAN6). */
  readonly unbrokenTo = new Map<SessionId, Position>();
  /** Acknowledged input positions, repeated if the acknowledgement was lost (LAN7). */
  readonly racked = new Map<SessionId, Position>();
  /** Input positions that the machine has received, to drop retransmissions. */
  readonly received = new Map<SessionId, Position>();
  /** Recently ended sessions, oldest first, for which a switch may repeat a request. */
  readonly ended = new Set<SessionId>();
  announcedGen: Generation | null = null;
  /** Replaces the host's generation while the VM runs on another host's copy. */
  overGen: Generation | null = null;
  /** Increases each time the running VM moves to another host. */
  term = 1;

  /** Entries inherited at a takeover, which run before new input. */
  backlog: readonly Entry[] = [];
  /** Last entry of the former active host; 0: it was booted here. */
  inheritedTo = 0;
  /** When this host took the VM over; null if it booted here. */
  tookOverAt: Instant | null = null;
  isSeedDue = false;
  /** When this host last logged its wall clock; null if it has not since it became active. */
  wallAt: Instant | null = null;

  constructor(host: VmHost, vmBoot: VmBoot) {
    this.vmBoot = vmBoot;
    this.seed = drawSeed(host);
    this.bootedAt = host.now;
    this.suspendedAt = host.now;
  }
}

export function drawSeed(host: VmHost): Uint8Array {
  const hex = drawId(host) + drawId(host);
  return Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

/** Ended sessions to remember, since their last frames may have been lost. */
export const ENDED_KEPT = 1_024;
