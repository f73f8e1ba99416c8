/**
 * The state of a running VM: its input log, held output and client sessions. The host creates a
 * `Vm` at each boot or takeover, and input.ts, output.ts and sessions.ts change it in place.
 *
 * A session is one client connection, and its home is the network switch that accepted it. A switch
 * starts a new route, with a higher number, whenever it changes the host or its path. Rule numbers
 * refer to docs/internals/protocol.
 */
import type { Generation, SwitchId, VmBoot } from "../identity.ts";
import type {
  Entry,
  EntryPayload,
  LoggedCopy,
  MachineOutput,
  Position,
  SessionId,
} from "../machine/entry.ts";
import type { FromSwitch } from "../switch/frames.ts";
import type { SiteNumber } from "../switch/home.ts";
import type { Instant } from "../units.ts";
import { drawId, type VmHost } from "./host.ts";

export class Vm {
  readonly kind = "running";
  readonly vmBoot: VmBoot;
  /** Seeds the guest's random generator in the boot entry. */
  readonly seed: Uint8Array;
  /** Highest entry in the log. At most one batch of entries is still unexecuted. */
  last = 0;
  /** Highest entry executed. */
  exec = 0;
  /** Guest time of the last entry, in microseconds. */
  lastT = 0;
  /** When virtual time was 0, on this host's clock. */
  bootedAt: Instant;
  /** The machine is executing a batch of entries. */
  isBusy = false;
  /** As the last `MachineResult` reported it. */
  isStarting = false;
  /** As the last `MachineResult` reported it. */
  loggedCopy: LoggedCopy | undefined = undefined;
  isAnnounced = false;
  /** The host may not accept input, for example because its lease has expired. */
  isSuspended = false;
  /** When `isSuspended` last changed, or the wait for a lease restarted. */
  suspendedAt: Instant;
  /** Client frames that are not in the log yet. */
  inbox: (FromSwitch & { readonly kind: "client" })[] = [];
  /** Entries from the host itself that wait for the next batch. */
  injected: EntryPayload[] = [];
  /** Receipts that are not logged yet: how far each client has read the guest's output. */
  readonly receipts = new Map<SessionId, number>();
  /** When the oldest receipt in `receipts` arrived. */
  receiptsSince: Instant | null = null;
  /** Guest time at which the guest's timer fires, or null if none is set. */
  timerAt: number | null = null;
  /** Entries in flight or with outputs held: when they were accepted. */
  readonly acceptedAt = new Map<number, Instant>();
  /** Output that waits for a flush or for the standby, in order. */
  held: MachineOutput[] = [];
  /** Released output without a receipt. It is retransmitted on a new route. */
  readonly sent = new Map<SessionId, MachineOutput[]>();
  /** The switch that last carried each session. */
  readonly switchOf = new Map<SessionId, SwitchId>();
  /**
   * For each home switch, the route of its last `positions`. Client bytes on any other route are
   * stale (rule LAN6).
   */
  readonly routes = new Map<SiteNumber, number>();
  /**
   * How far each client's stream has arrived without a gap on the current route. A FIN after a gap
   * is dropped (rule LAN6).
   */
  readonly contiguousTo = new Map<SessionId, Position>();
  /** Acknowledged input positions, repeated if the acknowledgement was lost (rule LAN7). */
  readonly ackedInput = new Map<SessionId, Position>();
  /** Input positions that the machine has received, to drop retransmissions. */
  readonly received = new Map<SessionId, Position>();
  /** Recently ended sessions, oldest first, for which a switch may repeat a request. */
  readonly ended = new Set<SessionId>();
  /**
   * The generation in the last announcement, which tells the switches that this host runs the VM.
   * Null asks for a new announcement.
   */
  announcedGen: Generation | null = null;
  /** Replaces the host's data generation while the VM uses the peer's disk. */
  redirectGen: Generation | null = null;
  /** Increases each time the running VM moves to another host. */
  term = 1;

  /** Entries inherited at a takeover, which run before new input. */
  backlog: readonly Entry[] = [];
  /** Last entry of the former active host; 0: it was booted here. */
  inheritedTo = 0;
  /** When this host took the VM over; null if it booted here. */
  tookOverAt: Instant | null = null;
  /** The next batch reseeds the random generator. */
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

/** 32 random bytes. */
export function drawSeed(host: VmHost): Uint8Array {
  const hex = drawId(host) + drawId(host);
  return Uint8Array.from(hex.match(/../g) ?? [], (pair) => Number.parseInt(pair, 16));
}

/** Ended sessions to remember, since their last frames may have been lost. */
export const ENDED_KEPT = 1_024;
