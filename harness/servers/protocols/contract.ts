/** A protocol client: how to talk to one kind of server, whoever runs that server. */
import { HarnessError } from "../../support/errors.ts";
import type { Address, Client } from "../../workload/contract.ts";

/**
 * Time between two writes of the probe. It is longer than for Faultline's own hosts, because many
 * clients need one connection for each write in flight.
 */
export const PROBE_PERIOD_MS = 10;

/**
 * The `primary` is the one node that leads, and a `standby` is ready to take over or to vote. A
 * `peer` accepts reads and writes in a system that has no primary, or several, such as Galera.
 * Clients then use every node, whatever `servedBy` says, and `active` is the probe's node. Any other
 * running node is `waiting`.
 */
export type Role = "primary" | "standby" | "peer" | "waiting";

export type ServedBy = "primary" | "any";

/** Calls overlap. None may be retried: a repeated write would corrupt the history. */
export interface NodeClient extends Client {
  /** The role that the node itself reports now. The harness polls it. */
  role(): Promise<Role>;
  /**
   * For a node that clients ask where to connect: the name of the primary, or null. Clients then
   * use the node that most of these nodes name, whatever `role` reports.
   */
  primary?(): Promise<string | null>;
  /** The strongest read, for the final read-back. Default: `read`. */
  readBack?(key: string): Promise<string | null>;
  /**
   * What `read` would return for each key, but from this node's own copy, however stale. It must
   * never ask another node. Called with up to 256 keys on every data node, after the load has
   * stopped, and again until the copies agree.
   */
  readCopy?(keys: readonly string[]): Promise<readonly (string | null)[]>;
  /** Summarises this node's own copy. Called like `readCopy`, with or without it. */
  digest?(): Promise<Digest>;
}

/** Nodes at the same position must have the same hash. A node at a lower one is behind. */
export interface Digest {
  /** How much of the replicated log the node has applied, such as a Raft index. */
  readonly position: number;
  /** Any short text that depends only on the data, such as `revision 2640, hash 9f3c`. */
  readonly hash: string;
}

/**
 * One client serves a server in a compose file, in the protected VM or behind an adapter. See
 * docs/guides/extending.md.
 */
export interface ProtocolClient {
  /** The scheme of its URLs: lower-case letters, digits and `-`. */
  readonly name: string;
  /** For a URL that gives none. */
  readonly port: number;
  /** Methods of its `NodeClient` besides `read` and `write`. Workloads may need them. */
  readonly operations?: readonly string[];
  /** `any`: every node accepts reads and writes. Default `primary`. */
  readonly servedBy?: ServedBy;
  /** Opens a connection. After an error the harness closes it and opens another. */
  connect(at: Address): NodeClient | Promise<NodeClient>;
  /** True if the error proves that a write had no effect. All other errors are indeterminate. */
  isRefusal?(error: Error): boolean;
}

/** What a built-in client can add. */
export interface Protocol extends ProtocolClient {
  /** Imports its library, so that a missing one is reported before anything starts. */
  load?(): Promise<unknown>;
  connect(at: Address, settings?: Settings): NodeClient | Promise<NodeClient>;
  /** Replaces `connect` for role checks and the comparison of copies. */
  observe?(at: Address, settings?: Settings): Promise<Observer>;
  /** Present if URLs name monitors, such as Sentinels, which know where the servers are. */
  monitor?(at: Address, settings?: Settings): Promise<Monitor>;
  /** The login for a compose service. Without it, a URL takes no user or path. */
  settingsOf?(service: Service): Settings;
  /** What is wrong with the path of a URL. */
  pathProblem?(path: string): string | undefined;
  /** Makes the first of these members the primary. */
  promote?(members: readonly Address[]): Promise<void>;
}

export type Settings = Readonly<Record<string, string | undefined>>;

export type Observer = Pick<NodeClient, "role" | "close"> & Partial<NodeClient>;

export interface Monitor extends NodeClient {
  /** The primary and then the replicas, as the monitor addresses them. Call it after `role`. */
  servers(): Promise<readonly Address[]>;
}

/** Where a client can find its login. */
export interface Service {
  readonly url: { readonly user: string | undefined; readonly path: string | undefined };
  /** The user's environment. */
  readonly env: Settings;
  readonly command: string;
  /** The first of these variables that the service sets. */
  readonly own: (...names: string[]) => string | undefined;
  /** As `own`, or else from another service. */
  readonly shared: (...names: string[]) => string | undefined;
}

/** For `import(name).catch(…)` of an optional dependency. */
export function missingLibrary(name: string): (cause: unknown) => never {
  return (cause) => {
    throw new HarnessError("SERVER_NOT_FOUND", `the client library ${name} cannot be loaded`, {
      hint: "Run npm install --include=optional.",
      cause,
    });
  };
}
