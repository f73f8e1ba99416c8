/**
 * A host's view of its links to the network switches. The host reports connections, frames and
 * ticks, and reads `silentFor` and `hasMissedProbe` to decide whether its clients can still reach
 * it, or whether the VM should move to the peer.
 */
import type { SwitchId } from "../identity.ts";
import type { FromSwitch } from "../switch/frames.ts";
import type { Instant, Milliseconds } from "../units.ts";

/** Silence that shows a missed probe. */
const MISSED_PROBE: Milliseconds = 90;

/** Heartbeats that queue for this long show that clients are about to time out. */
const QUEUED_MAX: Milliseconds = 1_000;
/** Far above any clock's rate error. The switch detects a queue that grows more slowly. */
const RATE_SLACK = 1.5;

/** How far a switch's heartbeats have fallen behind the times at which it sent them. */
interface Backlog {
  sentAtMs: number;
  queuedFor: Milliseconds;
}

/** A path to a switch through the peer (pair/guest/bridge.ts). */
export interface Bridge {
  /** Stands in for the switch's name wherever a VM records which switch carries a session. */
  readonly id: string;
  readonly switch: SwitchId;
  /** The A-link, and its connection. */
  readonly link: string;
  readonly conn: number;
  /** The switch has confirmed it. */
  isOpen: boolean;
  silentFor: Milliseconds;
  requestedAt: Instant;
}

export function bridgeId(id: SwitchId, link: string): string {
  return `${id}/${link}`;
}

export class Lan {
  /** By `bridgeId`. Their traffic proves nothing about this host's own links. */
  readonly bridges = new Map<string, Bridge>();
  /** Counted time since the last missed probe. */
  stableFor: Milliseconds = 0;
  readonly switches = new Map<SwitchId, number>();
  /** Counted time since any switch was known to work in both directions. */
  silentFor: Milliseconds = 0;
  /** Switches that do not receive this host's replies in time. */
  readonly #unreachedSwitches = new Set<SwitchId>();
  readonly #backlogs = new Map<SwitchId, Backlog>();

  /** Clients may be unable to reach this host. */
  get hasMissedProbe(): boolean {
    return this.switches.size === 0 || this.silentFor >= MISSED_PROBE;
  }

  get isBridged(): boolean {
    return [...this.bridges.values()].some(({ isOpen }) => isOpen);
  }

  /** The names of the connected switches, and the ids of the bridges. */
  get uplinks(): readonly string[] {
    return [...this.switches.keys(), ...this.bridges.keys()];
  }

  addBridge(to: SwitchId, link: string, conn: number): void {
    const id = bridgeId(to, link);
    if (this.bridges.has(id)) return;
    const requestedAt = Number.NEGATIVE_INFINITY;
    this.bridges.set(id, { id, switch: to, link, conn, isOpen: false, silentFor: 0, requestedAt });
  }

  tick(counted: Milliseconds): void {
    this.silentFor += counted;
    this.stableFor = this.hasMissedProbe ? 0 : this.stableFor + counted;
    for (const bridge of this.bridges.values()) bridge.silentFor += counted;
    for (const backlog of this.#backlogs.values()) backlog.queuedFor += counted;
  }

  connected(id: SwitchId, conn: number): void {
    this.switches.set(id, conn);
    this.#unreachedSwitches.delete(id);
    this.#backlogs.delete(id);
    this.silentFor = 0;
  }

  disconnected(id: SwitchId): void {
    this.switches.delete(id);
    this.#backlogs.delete(id);
    this.#unreachedSwitches.delete(id);
  }

  /**
   * A heartbeat also tells whether the switch receives this host's frames. On a thin link that
   * report queues behind client traffic, so the host measures the queue too.
   */
  received(id: SwitchId, frame: FromSwitch): void {
    if (this.bridges.has(id)) return;
    if (frame.kind === "beat") {
      this.#measure(id, frame.sentAtMs);
      if (frame.isHeard) this.#unreachedSwitches.delete(id);
      else this.#unreachedSwitches.add(id);
    }
    if ((this.#backlogs.get(id)?.queuedFor ?? 0) > QUEUED_MAX) this.#unreachedSwitches.add(id);
    if (!this.#unreachedSwitches.has(id)) this.silentFor = 0;
    // The switches have already waited about this long.
    else if (this.#unreachedSwitches.size === this.switches.size) {
      this.silentFor = Math.max(this.silentFor, MISSED_PROBE);
    }
  }

  #measure(id: SwitchId, sentAtMs: number | undefined): void {
    if (sentAtMs === undefined) return;
    const last = this.#backlogs.get(id) ?? { sentAtMs, queuedFor: 0 };
    const queuedFor = Math.max(0, last.queuedFor - RATE_SLACK * (sentAtMs - last.sentAtMs));
    this.#backlogs.set(id, { sentAtMs, queuedFor });
  }
}
