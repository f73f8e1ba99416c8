/**
 * The RPC interface between the harness and the holders. A holder is a sidecar container that owns
 * one node's network namespace and injects network faults. One holder, the gateway, publishes a
 * port through which the harness reaches all of them.
 */
import type { Address } from "../../../rig/connection.ts";

/** The first line of a connection, as JSON. All later bytes belong to the target. */
export interface Preamble {
  readonly token: string;
  readonly holder: string;
  /** An address to connect to from that holder. If absent, the connection carries RPC. */
  readonly to?: Address | undefined;
}

export interface HolderCalls {
  /** Its addresses with their prefix lengths, without loopback. */
  addresses(): readonly string[];
  /** Starts the proxy and the `listening` reports. Returns the proxy's version once it is up. */
  watch(isEmbedded: boolean): Promise<string>;
  /** Adds rules in the format of `iptables-restore`. A chain that they declare is replaced. */
  restore(rules: string): Promise<void>;
  /** The filter rules with their counters. */
  save(): Promise<string>;
  /** Counts attempts to send to an address without a route. They reach no firewall rule. */
  unrouted(): number;
  /** Blocks IPv6 except on loopback. Rejects only if that fails and the holder has an address. */
  blockIPv6(): Promise<void>;
  /** Replaces the host names that its DNS filter denies. */
  hideNames(names: readonly string[]): void;
  /** Tests a cut: sends datagrams to another holder, at these addresses and its link-local ones. */
  knock(holder: string, addresses: readonly string[]): Promise<void>;
  /** The holders whose datagrams have arrived since the last call. */
  takeKnocks(): readonly string[];
  /** Round trips to another holder through its proxy, in milliseconds. */
  ping(address: string, count: number): Promise<readonly number[]>;
  /** Whether that holder's proxy accepts a connection and then holds a ping back for this long. */
  isHeld(address: string, ms: number): Promise<boolean>;
  /** Counts the TCP connections with these IPv4 addresses that the peer still regards as open. */
  connectionsTo(addresses: readonly string[]): number;
  /** Null if the port accepts a connection, and otherwise the error's code. */
  tryPort(to: Address): Promise<string | null>;
}

export interface HarnessCalls {
  /** The node now listens on these TCP ports. */
  listening(ports: readonly number[]): Promise<void>;
}

/** A holder shares its ports with the service. These lie above Linux's ephemeral range. */
export const PORTS = {
  firstProxy: 62_000,
  echo: 65_471,
  api: 65_472,
  gateway: 65_473,
  names: 65_474,
} as const;
/** The addresses of Docker's resolver in every container, and of the filter in names.ts. */
export const DNS = { docker: "127.0.0.11", filter: "127.78.0.1" } as const;
/** A volume of all holders, with one Unix socket for each. */
export const SOCKETS = "/faultline";
