/**
 * Forwards clients' TCP connections from a switch straight to a native guest:
 *
 *     client ── switch ── links (`Transit`) ── host's lease (`LeaseGate`) ── guest
 *
 * The switch process passes in accepted sockets, the host that its core follows, and the hosts'
 * route leases. The forwarder reports every reply, so that checkers can tell which host served.
 *
 * The switch is the process that owns the VM's address, and its core is the state machine that
 * picks the active host. A native guest is an unmodified program. A route lease is a host's
 * time-limited permission to send clients to its guest.
 */
import type { Socket } from "node:net";
import { type HostId, sameBoot, type VmBoot } from "../core/identity.ts";
import { SESSIONS_MAX } from "../core/switch/contract.ts";
import type { RouteLease } from "../wire/route-lease.ts";
import { Connection, type Route } from "./connection.ts";
import { sharedLookup } from "./guest-lookup.ts";
import { HostPings } from "./host-pings.ts";
import { LeaseGate } from "./lease-gate.ts";
import { type Hop, Transit } from "./transit.ts";

/** The links between the switch and a host, in the order in which each direction crosses them. */
export interface LinkPath {
  readonly toGuest: readonly Hop[];
  readonly toClient: readonly Hop[];
}

/** The boot that the switch follows, and the path to its host, or null while there is none. */
export interface Destination {
  readonly host: HostId;
  readonly vmBoot: VmBoot;
  readonly path: LinkPath | null;
}

export interface ForwardedReply {
  readonly host: HostId;
  readonly lease: RouteLease;
  /** When the reply left the host. Its request was accepted no later than that. */
  readonly releasedAtUs: number;
  readonly bytes: number;
}

export interface ForwarderOptions {
  /** The clock of `RouteLease.untilUs`. */
  readonly nowUs: () => number;
  readonly onReply: (reply: ForwardedReply) => void;
  /** Calls back once the host has answered, or its lease has been revoked. */
  readonly pingHost: (host: HostId, done: () => void) => void;
}

export class Forwarder {
  readonly #onReply: ForwarderOptions["onReply"];
  readonly #pingHost: ForwarderOptions["pingHost"];
  readonly #nowUs: () => number;
  readonly #gate: LeaseGate;
  /** At the clients' end of the links. It is open for as long as the followed boot's host lives. */
  readonly #arrivals: LeaseGate;
  readonly #pings = new Map<HostId, HostPings>();
  /** The last lease of each host that lives, even if it has expired or been revoked. */
  readonly #lastLeases = new Map<HostId, RouteLease>();
  readonly #requests = new Transit();
  readonly #replies = new Transit();
  readonly #leases = new Map<HostId, RouteLease | null>();
  readonly #connections = new Set<Connection>();
  #destination: Destination | null = null;
  #lookup = sharedLookup();
  #isIntakeStopped = false;

  constructor({ nowUs, onReply, pingHost }: ForwarderOptions) {
    this.#gate = new LeaseGate(nowUs);
    this.#arrivals = new LeaseGate(nowUs);
    this.#onReply = onReply;
    this.#pingHost = pingHost;
    this.#nowUs = nowUs;
  }

  get connectionCount(): number {
    return this.#connections.size;
  }

  /**
   * Resets the client if no host serves the VM, or if the VM has too many connections. While only
   * the path is missing the client waits, as it would by repeating its SYN (rule RT5).
   *
   * @param port of the guest, in place of the one that its lease names
   */
  accept(client: Socket, port?: number): void {
    const destination = this.#destination;
    if (
      destination === null ||
      !this.#isServed(destination) ||
      this.#connections.size >= SESSIONS_MAX
    ) {
      client.resetAndDestroy();
      return;
    }
    const route = { ...this.#routeTo(destination.host), port };
    const connection: Connection = new Connection(client, route, () =>
      this.#connections.delete(connection),
    );
    this.#connections.add(connection);
    connection.setIntakeStopped(this.#isIntakeStopped);
  }

  /** Call `resetConnections` first if the boot changes. */
  follow(destination: Destination): void {
    // A container that restarts may get another address.
    if (this.#destination?.vmBoot.id !== destination.vmBoot.id) this.#lookup = sharedLookup();
    this.#destination = destination;
    this.#updateGate();
    this.#requests.setPath(destination.path?.toGuest ?? null);
    this.#replies.setPath(destination.path?.toClient ?? null);
  }

  /** @param lease null if the host has revoked its route */
  setLease(host: HostId, lease: RouteLease | null): void {
    this.#leases.set(host, lease);
    if (lease !== null) this.#lastLeases.set(host, lease);
    this.#updateGate();
  }

  /** The host has ended, so its replies that are still under way never arrive (rule RT7). */
  loseHost(host: HostId): void {
    this.#lastLeases.delete(host);
    this.setLease(host, null);
  }

  /** Resets all clients, because the boot that they talk to is gone. Returns their number. */
  resetConnections(): number {
    const count = this.#connections.size;
    for (const connection of this.#connections) connection.reset();
    this.#connections.clear();
    this.#requests.clear();
    this.#replies.clear();
    this.#gate.clear();
    this.#arrivals.clear();
    for (const pings of this.#pings.values()) pings.clear();
    return count;
  }

  /** Stops or resumes reading from clients, including those that connect meanwhile. */
  setIntakeStopped(isStopped: boolean): void {
    this.#isIntakeStopped = isStopped;
    for (const connection of this.#connections) connection.setIntakeStopped(isStopped);
  }

  #isServed({ host, vmBoot, path }: Destination): boolean {
    if (path !== null) return true;
    const lease = this.#leases.get(host) ?? null;
    return lease !== null && sameBoot(lease.vmBoot, vmBoot) && this.#nowUs() < lease.untilUs;
  }

  /** A host reuses the guest's port for every boot, so the lease of another boot opens nothing. */
  #updateGate(): void {
    if (this.#destination === null) return;
    const { host, vmBoot } = this.#destination;
    const lease = this.#leases.get(host) ?? null;
    this.#gate.setLease(lease !== null && sameBoot(lease.vmBoot, vmBoot) ? lease : null);
    const last = this.#lastLeases.get(host);
    const isAlive = last !== undefined && sameBoot(last.vmBoot, vmBoot);
    this.#arrivals.setLease(isAlive ? { ...last, untilUs: Infinity } : null);
  }

  /** The gate is at the host's end of the links, so a request that they delay is checked late. */
  #routeTo(host: HostId): Route {
    const pings = this.#pings.get(host) ?? new HostPings((done) => this.#pingHost(host, done));
    this.#pings.set(host, pings);
    return {
      lookup: this.#lookup,
      toGuest: (size, deliver) => this.#requests.send(size, () => this.#gate.admit(deliver)),
      toClient: (size, deliver) => pings.afterPing(() => this.#sendReply(host, size, deliver)),
    };
  }

  /** The host's answer to the ping has followed its earlier revocations, so the gate knows them. */
  #sendReply(host: HostId, bytes: number, deliver: () => void): void {
    this.#gate.admit((lease, releasedAtUs) => {
      const arrive = (): void => {
        deliver();
        this.#onReply({ host, lease, releasedAtUs, bytes });
      };
      this.#replies.send(bytes, () => this.#arrivals.admitReply(arrive));
    });
  }
}
