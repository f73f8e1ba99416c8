/** The public adapter API: how to run a system that is not ours. See docs/guides/adapters.md. */

import type { Extensions } from "../../rig/custom-fault.ts";
import type { Digest, NodeClient, Role, ServedBy } from "../protocols/contract.ts";

export type { Digest, NodeClient, Role, ServedBy };

export type AdapterOptions = Readonly<Record<string, string | number>>;

/** Describes a replicated server: its nodes, links and options, and how to run it. */
export interface Adapter extends Extensions {
  /** Lower-case letters, digits and `-`. */
  readonly name: string;
  /** One line for `faultline list`. */
  readonly summary?: string;
  /**
   * Nodes that hold data. The first is at site a, the second at site b, others at a third site.
   * A cluster has at most nine nodes and witnesses.
   */
  readonly nodes: readonly string[];
  /** Replaces `nodes` where an option sets the size of the cluster. */
  nodesFor?(options: AdapterOptions): readonly string[];
  /** Nodes that only vote or monitor, at the third site. `kill-quorum` hits them. */
  readonly witnesses?: readonly string[];
  /** Up to three TCP ports on which nodes talk to each other. Each link has one proxy per port. */
  readonly ports: readonly number[];
  /** Default: the first of `ports`. */
  readonly clientPort?: number;
  /** Which node connects to which. Default: every node to every other. */
  readonly links?: readonly (readonly [from: string, to: string])[];
  /**
   * Bytes that get any reply. They prove link faults and measure round trips. A port that ignores
   * them at the start is probed through a twin proxy instead. Default: an HTTP request.
   */
  readonly ping?: string | Uint8Array;
  /**
   * For a server that speaks first: the text that ends its greeting. `ping` is sent after it.
   * Default: the greeting is whatever the server sends within 100 ms.
   */
  readonly greetingEnd?: string;
  /**
   * `any`: every node accepts reads and writes, so clients use all of them. Default `primary`.
   * In a system without one primary, `role` also returns `peer`.
   */
  readonly servedBy?: ServedBy | ((options: AdapterOptions) => ServedBy);
  /** `connect` uses the address that it is given, so clients can be far away, slow or cut off. */
  readonly clientProxies?: boolean;
  /**
   * A node sees each peer's connections come from that peer's `advertised` address, as Galera
   * needs. Default: from 127.0.0.1, which servers such as Redis and PostgreSQL trust by default.
   */
  readonly peerAddresses?: boolean;
  /** How long the cluster may take to become ready. Default: 60 s, or ten times `failoverMs`. */
  readonly startMs?: number;
  /** Methods that its `NodeClient` has besides `read` and `write`. Workloads may need them. */
  readonly operations?: readonly string[];
  /**
   * A default for each `--option`. A list gives the allowed values, the default first. A name that
   * ends in `Ms` takes durations.
   */
  readonly options?: Readonly<Record<string, string | number | readonly string[]>>;
  /** Sets of options that `faultline compare` offers by name. */
  readonly variants?: Readonly<Record<string, AdapterOptions>>;
  /**
   * What random plans may do, by the name of a fault. By default they use every fault that leaves
   * stored data intact, and several at once. `overlap: true` requires recovery from those too, and
   * `overlap: false` allows one at a time. See docs/guides/finding-bugs.md.
   */
  readonly tolerates?: Readonly<Record<string, boolean>>;
  /**
   * `programs` on PATH and an `install` hint. The first is run with `--version`, unless there is a
   * `versionCommand`. That version goes into reports, and must reach `minVersion`.
   */
  readonly requires?: Requirements;
  /** Set for a server that refuses to run as root. Under root its nodes then run as `nobody`. */
  readonly unprivileged?: boolean;
  /** The timeouts that decide how long a failover takes, in milliseconds by name. */
  timeouts?(options: AdapterOptions): Readonly<Record<string, number>>;
  /**
   * The longest time from a primary's failure until another node serves. The scenarios `any/*` and
   * random plans scale with it. Default: twice the longest of `timeouts`, and at least 2,000.
   */
  failoverMs?(options: AdapterOptions): number;
  /**
   * The option, in milliseconds, that `limits --failure-timeout` sets. Default: the flag is
   * refused.
   */
  readonly timeoutOption?: string;
  /** Called once per cluster, before any node starts. */
  open(cluster: AdapterCluster): Driver | Promise<Driver>;
}

export interface Requirements {
  /** Must be on PATH. */
  readonly programs: readonly string[];
  /**
   * A program and its arguments that print the server's version. Default: the first program with
   * `--version`. Set it if that program is a runtime such as `java`, or would start the server.
   */
  readonly versionCommand?: readonly string[];
  /** The oldest version that works, such as `3.4`. */
  readonly minVersion?: string;
  /** Folders to search after PATH. */
  folders?(): readonly string[];
  /** How to get the programs. */
  readonly install: string;
}

/** The nodes and options of one cluster, as an adapter's `open` gets them. */
export interface AdapterCluster {
  /** The defaults, overridden by `--option`. */
  readonly options: AdapterOptions;
  /** The server's version, as `requires` finds it. */
  readonly version: string | undefined;
  /** The data nodes are on block devices, where a power loss drops what was not synced. */
  readonly hasDevices: boolean;
  /** Data nodes, then witnesses. */
  readonly nodes: readonly AdapterNode[];
  /** Throws for an unknown name. */
  node(name: string): AdapterNode;
  /** Kills a node and starts it again. Does nothing while a fault has it down or paused. */
  restart(name: string): Promise<void>;
}

/** One server process of a cluster, with its addresses and its folder. */
export interface AdapterNode {
  /** One of the adapter's `nodes` or `witnesses`. */
  readonly name: string;
  /** A temporary folder that survives restarts. It is the node's working directory. */
  readonly dir: string;
  /** The IP address to listen on, and for clients. Other nodes must not connect to it. */
  readonly address: string;
  /** An IP address that leads every other node here through that node's own proxy. */
  readonly advertised: string;
  /**
   * The IP address of this node's proxies to `peer`, which is the same for every port. It saves the
   * relay behind `advertised`.
   */
  linkTo(peer: string, port?: number): string;
}

/** Starts the nodes of one cluster and connects to them. An adapter's `open` returns it. */
export interface Driver {
  /**
   * The program and arguments of a node, for each start. It must stay in the foreground. It runs in
   * `node.dir` with only `PATH` and `HOME` set; start it with `env` to set more.
   */
  command(node: AdapterNode): readonly string[];
  /**
   * Opens a connection. After an error the harness closes it and opens another.
   * @param address the IP address to dial. Only with `clientProxies` can it differ from `node.address`
   */
  connect(node: AdapterNode, address?: string): NodeClient | Promise<NodeClient>;
  /** True if the error proves that a write had no effect. All other errors are indeterminate. */
  isRefusal?(error: Error): boolean;
  /** Joins the nodes into a cluster. Called once they have started, and again if it throws. */
  form?(): Promise<void>;
  /** Called once when the cluster is first redundant, and again if it throws. */
  setUp?(): Promise<void>;
  /** Called in a loop, for a system that needs an external failover manager. It may throw. */
  supervise?(): Promise<void>;
  /** Called after the nodes have stopped, before their folders are removed. */
  close?(): void | Promise<void>;
}
