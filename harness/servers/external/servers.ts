/**
 * The interface between `ExternalClients` and third-party servers: how to reach and connect to a
 * node. Adapters and compose files each implement it.
 */

import type { Address, Endpoint } from "../../rig/connection.ts";
import type { SiteName } from "../../rig/rig.ts";
import type { NodeClient, ServedBy } from "../protocols/contract.ts";

/** What clients need to know of an adapter's cluster or a stack. */
export interface Servers {
  readonly scenario: string;
  readonly operations: readonly string[];
  readonly servedBy: ServedBy;
  /** The nodes that clients use if any node can serve. If it is empty, `reach` chooses. */
  readonly nodes: readonly string[];
  readonly failoverMs: number;
  /** The system's options, which include `CLIENT_OPTIONS`. */
  readonly options?: Readonly<Record<string, unknown>> | undefined;
  readonly probePeriodMs?: number | undefined;
  /** How long the servers may take to reply, and to serve steadily. */
  readonly readyMs?: number;
  /** The longest round trip between a client and a node. */
  roundTripMs(): number;
  /** @param from null for a connection that no distance or link fault affects */
  reach(from: SiteName | null, node: string): Address | Promise<Address>;
  connect(node: string, at: Address, from: SiteName): NodeClient | Promise<NodeClient>;
  isRefusal(error: Error): boolean | undefined;
  readonly onMisuse: (message: string) => void;
  /** How an HTTP workload reaches the servers from a site. */
  endpoint(site: SiteName): Pick<Endpoint, "address" | "tunnel" | "deployment" | "services">;
  /** Hides secrets in a server's error. */
  readonly redact?: (text: string) => string;
  /** Calls `start`, and again if it failed only because the servers were still being set up. */
  startLoad?(start: () => Promise<void>): Promise<void>;
  /** Called when clients have been served, before the first fault. */
  onBaseline?(): Promise<void>;
}
