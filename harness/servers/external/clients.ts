/**
 * Runs the workload's clients against third-party servers, in the harness process. The clients
 * follow the primary that `RoleWatch` reports, and their operations go to the run's history.
 *
 * A deposed primary has been replaced but still claims the role. A peer is a node of a system
 * without a single primary.
 */

import { HISTORY_SCHEMA } from "../../record/schemas.ts";
import type { HistoryLine, Micros } from "../../record/types.ts";
import {
  type Clock,
  type DialOptions,
  type Endpoint,
  type SessionDriver,
  type SystemSession,
  TIMEOUT_MS,
} from "../../rig/connection.ts";
import type { SiteName, Workload, WorkloadSpec } from "../../rig/rig.ts";
import type { Examination } from "../../rig/system.ts";
import { DriverSession, verified } from "../../workload/clients/driver-session.ts";
import { DRIVER_PACE } from "../../workload/clients/guest-endpoint.ts";
import { createRecorder } from "../../workload/history/recorder.ts";
import { READY_MS } from "../../workload/readiness.ts";
import { realClock } from "../../workload/real-clock.ts";
import { RunningLoad } from "../../workload/workload.ts";
import { type NodeClient, PROBE_PERIOD_MS } from "../protocols/contract.ts";
import { StayingReader } from "./deposed.ts";
import { examine } from "./examine.ts";
import { type HistoryBed, RunHistory } from "./run-history.ts";
import type { Servers } from "./servers.ts";
import type { RoleWatch, WatchedBed } from "./watch.ts";

/** Allowance for a handshake, a login and the first replies. */
const CONNECT_ROUND_TRIPS = 8;
/** A system that acknowledges no probe for this long is not serving, whatever it reports. */
const STALLED_MS = 750;

export class ExternalClients {
  /** Null until the workload starts. */
  load: RunningLoad | null = null;
  /** The node of every connection that is not pinned to one. Empty if there is none. */
  entry = "";
  readonly #clock: Clock;
  readonly #bed: WatchedBed & HistoryBed;
  readonly #watch: RoleWatch;
  readonly #servers: Servers;
  readonly #sessions = new Map<DriverSession<string>, { readonly isPinned: boolean }>();
  /** The connections that still read from deposed primaries, by node and site. */
  readonly #stayed = new Map<string, Map<SiteName, SystemSession>>();
  #history: RunHistory | null = null;
  #isProbing = false;
  #movedAt = Number.NEGATIVE_INFINITY;

  constructor(bed: WatchedBed & HistoryBed, watch: RoleWatch, servers: Servers) {
    this.#bed = bed;
    this.#watch = watch;
    this.#servers = servers;
    this.#clock = realClock(() => bed.now());
    watch.onChecked = () => this.#follow();
  }

  /** The part of a `Rig`, the interface that faults and runs use, that external systems share. */
  rigMembers() {
    return {
      isRedundant: () => this.#watch.isRedundant(),
      hasRepliedSince: (at: Micros) => this.load === null || this.load.lastAckAt > at,
      // Nothing reads a server's files, so it need not be paused.
      quiesce: async () => this.#bed.throwIfBroken(),
      release: async () => this.#bed.throwIfBroken(),
      clientClock: this.#clock,
      connect: (site: SiteName, options?: DialOptions) => this.#dial(site, options),
      startWorkload: this.#start.bind(this),
      examine: (asked: Examination) => {
        const operations = async () => this.#history?.operations() ?? [];
        const cluster = { bed: this.#bed, watch: this.#watch, servers: this.#servers };
        return examine(asked, { ...cluster, operations });
      },
    };
  }

  isStalled(): boolean {
    const periodUs = this.load?.probeStatus()?.periodUs ?? 0;
    const since = this.#bed.now() - 1_000 * STALLED_MS - 2 * periodUs;
    return this.load !== null && this.load.lastAckAt <= since;
  }

  close(): void {
    this.#endHistory();
    for (const session of this.#sessions.keys()) session.close();
    this.#leaveDeposed([]);
  }

  /**
   * Moves the clients to the primary. If any node serves and they cannot use it, picks a ready one.
   */
  #follow(): void {
    const { nodes } = this.#servers;
    const { roles } = this.#watch;
    if (roles.hasPeers) this.#leaveStalledPeer();
    if (this.#stayed.size > 0) this.#leaveDeposed(this.#isProbing ? roles.deposed() : []);
    const primary = roles.primary ?? "";
    const isReady = (node: string): boolean => ["standby", "peer"].includes(roles.of(node) ?? "");
    const entry =
      !this.#isServedByAny || nodes.includes(primary)
        ? primary
        : ([this.entry, ...nodes].find(isReady) ?? this.entry);
    if (entry === this.entry) return;
    this.entry = entry;
    this.#movedAt = this.#bed.now();
    for (const [session, { isPinned }] of this.#sessions) if (!isPinned) session.moveTo(entry);
  }

  /** Leaves a stalled peer, which may keep its role. The next peer gets time for one slow write. */
  #leaveStalledPeer(): void {
    const { roles } = this.#watch;
    const { nodes } = this.#servers;
    const hasHadTime = this.#bed.now() > this.#movedAt + 1_000 * this.#connectMs();
    if (!this.#isProbing || !hasHadTime || !this.isStalled()) return;
    const next = nodes.indexOf(this.entry) + 1;
    const others = [...nodes.slice(next), ...nodes.slice(0, next)];
    roles.primary = others.find((node) => roles.of(node) === "peer") ?? roles.primary;
  }

  /** Site faults and sweeps expect the probe's node at site a. */
  #startAtFirstPeer(): void {
    const { roles } = this.#watch;
    const [first = ""] = this.#servers.nodes;
    if (roles.of(first) === "peer") roles.primary = first;
    this.#follow();
    this.#movedAt = Number.NEGATIVE_INFINITY;
  }

  get #isServedByAny(): boolean {
    return this.#servers.servedBy === "any" || this.#watch.roles.hasPeers;
  }

  /**
   * Where any node serves, a load client stays at one, so that it sees that node's stale reads.
   * Otherwise every other load client reads from a deposed primary.
   */
  #dial(site: SiteName, options: DialOptions = {}): SystemSession {
    const { nodes, options: settings } = this.#servers;
    const { client, driver, isReadBack = false, timeoutMs } = options;
    const isLoad = client !== undefined && !isReadBack;
    const isPinned = this.#isServedByAny && isLoad;
    // A writer and a reader for each node in turn.
    const node = isPinned ? (nodes[Math.floor(client / 2) % nodes.length] ?? "") : this.entry;
    const session = new DriverSession(this.#driverOf(site, options), node, options);
    this.#sessions.set(session, { isPinned });
    const stays = isLoad && !isPinned && client % 2 === 1 && driver === undefined;
    if (!stays || settings?.["deposedReads"] === "off") return session;
    return new StayingReader(session, () => this.#toDeposed(site, client, timeoutMs));
  }

  /** Undefined until the connection is open. The readers of a site share it. */
  #toDeposed(site: SiteName, client: number, timeoutMs?: number): SystemSession | undefined {
    const all = this.#isProbing ? this.#watch.roles.deposed() : [];
    const node = all[Math.floor(client / 2) % all.length];
    if (node === undefined) return undefined;
    const bySite = this.#stayed.get(node) ?? new Map<SiteName, SystemSession>();
    const session =
      bySite.get(site) ?? new DriverSession(this.#driverOf(site, {}), node, { timeoutMs });
    this.#stayed.set(node, bySite.set(site, session));
    return session.isOpen() ? session : undefined;
  }

  #leaveDeposed(except: readonly string[]): void {
    for (const [node, bySite] of this.#stayed) {
      if (except.includes(node)) continue;
      this.#stayed.delete(node);
      for (const session of bySite.values()) session.close();
    }
  }

  #driverOf(site: SiteName, options: DialOptions): SessionDriver<string> {
    const servers = this.#servers;
    const { nodes, onMisuse } = servers;
    const { driver: own, isReadBack = false } = options;
    return {
      connect: async (node) => {
        // The read-back measures nothing, and a distance would only slow it.
        const at = await servers.reach(isReadBack ? null : site, node);
        return own?.connect(at) ?? this.#verified(servers.connect(node, at, site));
      },
      isRefusal: (error) => (own ?? servers).isRefusal?.(error),
      onMisuse: own?.onMisuse ?? onMisuse,
      ...(nodes.length === 0 ? {} : { nodeOf: (node) => node }),
    };
  }

  /** Reads from a node that is not yet promoted, or no longer the primary, would be stale. */
  #verified(opening: NodeClient | Promise<NodeClient>): Promise<NodeClient> {
    const ask = async (client: NodeClient): Promise<void> => {
      const role = await client.role();
      if (!this.#isServedByAny && role !== "primary")
        throw new Error(`the named primary reports the role ${role}`);
    };
    return verified(opening, ask, this.#connectMs());
  }

  #connectMs(): number {
    return TIMEOUT_MS + CONNECT_ROUND_TRIPS * this.#servers.roundTripMs();
  }

  async #start(spec: WorkloadSpec, onProgress?: (line: string) => void): Promise<Workload> {
    const { scenario, operations, failoverMs, readyMs = READY_MS, redact = String } = this.#servers;
    const { sites = ["a"], seed } = spec;
    this.#startAtFirstPeer();
    const history = new RunHistory(this.#bed);
    const write = (line: HistoryLine): void => {
      history.write(line);
    };
    const endpointAt = (site: SiteName): Endpoint => ({
      ...this.#servers.endpoint(site),
      operations,
      pace: DRIVER_PACE,
      dial: (options) => this.#dial(site, options),
    });
    this.#history = history;
    const probePeriodMs = spec.probePeriodMs ?? this.#servers.probePeriodMs ?? PROBE_PERIOD_MS;
    write({ type: "header", schema: HISTORY_SCHEMA, scenario, seed });
    const load = new RunningLoad({
      spec: { ...spec, probePeriodMs },
      targets: sites.map((site) => ({ site: `site-${site}`, target: endpointAt(site) })),
      recorder: createRecorder(write, this.#clock.now),
      clock: this.#clock,
      onError: (error) => this.#bed.breakBy(error),
      readyMs,
      replicas: {
        lagMs: failoverMs,
        isRedundant: () => this.#watch.isCaughtUp(),
        missingKeys: () => history.missingKeys(),
      },
    });
    this.load = load;
    const start = (): Promise<void> => load.start(onProgress);
    await (this.#servers.startLoad?.(start) ?? start()).catch((error: unknown) => {
      // A mistake in the client is the cause, and the missing reply only its effect.
      this.#bed.throwIfBroken();
      if (error instanceof Error) error.message = redact(error.message);
      throw error;
    });
    return {
      phase: async (name) => {
        if (name === "fault" && spec.kind !== "none") await this.#servers.onBaseline?.();
        this.#isProbing = spec.kind !== "none";
        await load.phase(name);
      },
      inFlightWrites: () => load.inFlightWrites(),
      probeReplies: () => load.probeReplies(),
      probeStatus: () => load.probeStatus(),
      warmUpWithinMs: readyMs,
      slowDown: () => load.slowDown(),
      crowd: (isOn) => load.crowd(isOn),
      commonestErrors: () => history.commonestErrors(),
      live: {
        follow: (listener) => history.follow(listener),
        read: (reads, deadline) => load.readNow(reads, deadline),
      },
      stop: async () => {
        this.#isProbing = false;
        this.#endHistory();
      },
      finish: (...args) => {
        this.#isProbing = false;
        return load.finish(...args).finally(() => this.#endHistory());
      },
    };
  }

  #endHistory(): void {
    this.load?.close();
    this.#history?.close();
  }
}
