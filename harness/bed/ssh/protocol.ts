/**
 * The RPC interface of an `--ssh` run. The controller is the harness on this machine, site a. It
 * calls an agent at each site, which manages that site's files, processes and connections. Calls
 * travel as JSON lines on the agent's stdin and stdout. File names have no folder: an agent uses
 * only the one that it made.
 */
import type { Endpoint } from "../../../node/ports/process-file.ts";
import type { DiskSummary } from "../../check/disk/disk-summary.ts";
import type { FromAgent } from "../compose/agent-protocol.ts";
import type { ProbeResult } from "../local/link-probe.ts";
import type { LinkControl, ProxyLink } from "../proxy/proxy-links.ts";
import type { Place } from "./sites.ts";

/**
 * Each side ends the run after this long without a byte from the other. SSH survives shorter
 * outages, and an agent has removed everything well within 15 s.
 */
export const LEASE_MS = 10_000;

/** What an agent has found at its site. */
export interface Workplace {
  /** The run's own folder. */
  readonly folder: string;
  readonly nodePath: string;
  readonly freeBytes: number;
  /** The folder is in memory, so its flushes cost nothing. */
  readonly isInMemory: boolean;
  /** The folder's file system, if its flushes may go to another machine. */
  readonly remoteFileSystem: string | undefined;
}

/** A time in which a link between two sites carried nothing. Times are on the agent's clock. */
export interface Silence {
  readonly fromUs: number;
  readonly forUs: number;
}

export interface FolderCalls {
  /** Makes the run's folder in `parent`, or for null in the home folder. */
  makeFolder(parent: string | null): Workplace;
  freeBytes(): number;
  /** @param packed gzip, then base64 */
  append(file: string, packed: string, isProgram: boolean): void;
  /** A part of a file, packed in the same way. Null at its end, or if it is missing. */
  read(file: string, offset: number): string | null;
  remove(file: string): void;
  /** Null if the file is missing. */
  summarize(file: string): Promise<DiskSummary | null>;
  /** Milliseconds of each write and fdatasync. */
  timeFlushes(): Promise<readonly number[]>;
}

export interface NetworkCalls {
  /** Opens the site's one port. @param key hexadecimal */
  listen(site: Place, port: number, key: string): Promise<void>;
  /** Connects to a peer once, and remembers its endpoint. Returns this site's address as seen there. */
  meet(peer: Place, endpoint: Endpoint): Promise<string>;
  /** Lets peers reach a listener on this site's loopback interface. */
  expose(channel: string, target: Endpoint): void;
  /** Carries each connection to `entrance`, on loopback, to what the peer has exposed. */
  forward(entrance: Endpoint, peer: Place, channel: string): Promise<void>;
  /** Round trips in milliseconds. */
  ping(peer: Place, count: number): Promise<readonly number[]>;
  /** Bytes a second that one connection carries to the peer. */
  timeBulk(peer: Place): Promise<number>;
  watch(peer: Place): Promise<void>;
  /** Ends the watch of a link, and returns its silences. */
  unwatch(peer: Place): readonly Silence[];
}

export interface ProcessCalls
  extends Omit<LinkControl, "takeLargestBurst" | "create" | "prepareCut"> {
  /** Holds the cluster number in place of an earlier one. Returns an endpoint in use, or null. */
  reserve(reservation: Endpoint, endpoints: readonly Endpoint[]): Promise<Endpoint | null>;
  /** Returns the proxy's name for records. */
  startProxy(proxy: ShippedProxy, api: Endpoint, links: readonly ProxyLink[]): Promise<string>;
  spawn(
    id: number,
    command: readonly string[],
    env: Readonly<Record<string, string>>,
  ): Promise<void>;
  kill(id: number): void;
  /** Returns once the process has stopped. */
  pause(id: number): Promise<void>;
  resume(id: number): Promise<void>;
  probe(link: Endpoint, silentAfterMs: number): Promise<ProbeResult>;
  roundTrips(link: Endpoint, count: number): Promise<readonly number[]>;
}

export interface ShippedProxy {
  readonly kind: "binary" | "embedded";
  readonly file: string;
  readonly version: string | null;
}

export interface Agent extends FolderCalls, NetworkCalls, ProcessCalls {
  /** The site's monotonic clock in microseconds. */
  clock(): number;
  /** The most memory that the agent has held. */
  peakBytes(): number;
}

export interface Controller {
  /** The agent takes calls from now on. */
  started(): void;
  /** Output, or the exit, of the process with this id. */
  report(id: number, message: FromAgent): void;
  /** The site cannot continue the run. */
  failed(why: string): void;
}

export const PROXY_LOG = "toxiproxy.log";
/** Small enough for a slow link to deliver many within the lease. */
export const FILE_PART_BYTES = 128 * 1_024;
