/** The clients of external servers. They run in the harness process. */

import { join } from "node:path";
import { checkWrites } from "../../check/durability/read-back.ts";
import { operationsOf } from "../../check/operations.ts";
import { readHistory } from "../../record/reader.ts";
import { RUN_FILES } from "../../record/run-folder.ts";
import { type HistoryLine, type Micros, RECORD_SCHEMA } from "../../record/types.ts";
import { type LineWriter, openHistory } from "../../record/writer.ts";
import {
  type Address,
  type Clock,
  type DialOptions,
  type Endpoint,
  type SessionDriver,
  type SystemSession,
  TIMEOUT_MS,
} from "../../rig/connection.ts";
import type { SiteName, Workload, WorkloadSpec } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import { DriverSession, verified } from "../../workload/clients/driver-session.ts";
import { DRIVER_PACE } from "../../workload/clients/guest-endpoint.ts";
import { realClock } from "../../workload/real-clock.ts";
import { createRecorder } from "../../workload/recorder.ts";
import { sendsRequests } from "../../workload/registry.ts";
import { READY_MS, RunningLoad } from "../../workload/workload.ts";
import { type NodeClient, PROBE_PERIOD_MS, type ServedBy } from "./protocols/contract.ts";
import type { RoleWatch, WatchedBed } from "./watch.ts";

/** Allowance for a handshake, a login and the first replies. */
const CONNECT_ROUND_TRIPS = 8;
/** A system that acknowledges no probe for this long is not serving, whatever it reports. */
const STALLED_MS = 750;

/** What clients need to know of an adapter's cluster or a stack. */
export interface Servers {
  readonly scenario: string;
  readonly operations: readonly string[];
  readonly servedBy: ServedBy;
  /** Where any node serves: the ones to use. Without any, `reach` chooses. */
  readonly nodes: readonly string[];
  readonly failoverMs: number;
  readonly probePeriodMs?: number | undefined;
  /** How long the first reply may take. */
  readonly readyMs?: number;
  /** The longest between a client and a node. */
  roundTripMs(): number;
  /** @param from null for a connection that no distance or link fault affects */
  reach(from: SiteName | null, node: string): Address | Promise<Address>;
  connect(node: string, at: Address, from: SiteName): NodeClient | Promise<NodeClient>;
  isRefusal(error: Error): boolean | undefined;
  readonly onMisuse: (message: string) => void;
  /** How an HTTP workload reaches the servers from a site. */
  endpoint(site: SiteName): Pick<Endpoint, "address" | "tunnel">;
  /** Hides secrets in a server's error. */
  readonly redact?: (text: string) => string;
  /** Called when clients have been served, before the first fault. */
  onBaseline?(): Promise<void>;
}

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
  #history: RunHistory | null = null;
  #probePeriodMs = 0;
  #isProbing = false;
  #movedAt = Number.NEGATIVE_INFINITY;

  constructor(bed: WatchedBed & HistoryBed, watch: RoleWatch, servers: Servers) {
    this.#bed = bed;
    this.#watch = watch;
    this.#servers = servers;
    this.#clock = realClock(() => bed.now());
    watch.onChecked = () => this.#follow();
  }

  /** The members that the rigs of all external systems share. */
  rigMembers() {
    return {
      isRedundant: () => this.#watch.isRedundant(),
      hasRepliedSince: (at: Micros) => this.load === null || this.load.lastAckAt > at,
      // Nothing reads a server's files, so it need not be paused.
      quiesce: async () => this.#bed.throwIfBroken(),
      release: async () => this.#bed.throwIfBroken(),
      clientClock: this.#clock,
      connect: (site: SiteName, options?: DialOptions) => this.#dial(site, options),
      startWorkload: (spec: WorkloadSpec) => this.#start(spec),
    };
  }

  isStalled(): boolean {
    const since = this.#bed.now() - 1_000 * (STALLED_MS + 2 * this.#probePeriodMs);
    return this.load !== null && this.load.lastAckAt <= since;
  }

  close(): void {
    this.#endHistory();
    for (const session of this.#sessions.keys()) session.close();
  }

  /** Moves to the primary. If clients may not use it, any ready node of theirs will do. */
  #follow(): void {
    const { nodes } = this.#servers;
    const { roles } = this.#watch;
    if (roles.hasPeers) this.#leaveStalledPeer();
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

  /** A peer that is cut off or hangs may keep its role. The next gets time for a slow write. */
  #leaveStalledPeer(): void {
    const [{ roles }, { nodes }] = [this.#watch, this.#servers];
    const hasHadTime = this.#bed.now() > this.#movedAt + 1_000 * this.#connectMs();
    if (!this.#isProbing || !hasHadTime || !this.isStalled()) return;
    const next = nodes.indexOf(this.entry) + 1;
    const others = [...nodes.slice(next), ...nodes.slice(0, next)];
    roles.primary = others.find((node) => roles.of(node) === "peer") ?? roles.primary;
  }

  /** Site faults and sweeps expect the probe's node at site a. */
  #startAtFirstPeer(): void {
    const [{ roles }, [first = ""]] = [this.#watch, this.#servers.nodes];
    if (roles.of(first) === "peer") roles.primary = first;
    this.#follow();
    this.#movedAt = Number.NEGATIVE_INFINITY;
  }

  get #isServedByAny(): boolean {
    return this.#servers.servedBy === "any" || this.#watch.roles.hasPeers;
  }

  /** Where any node serves, a load client stays at one, so that it sees that node's stale reads. */
  #dial(site: SiteName, options: DialOptions = {}): SystemSession {
    const servers = this.#servers;
    const { nodes, onMisuse } = servers;
    const { client, driver: own, isReadBack = false } = options;
    const isPinned = this.#isServedByAny && client !== undefined && !isReadBack;
    const driver: SessionDriver<string> = {
      connect: async (node) => {
        // The read-back measures nothing, and a distance would only slow it.
        const at = await servers.reach(isReadBack ? null : site, node);
        return own?.connect(at) ?? this.#verified(servers.connect(node, at, site));
      },
      isRefusal: (error) => (own ?? servers).isRefusal?.(error),
      onMisuse: own?.onMisuse ?? onMisuse,
      ...(nodes.length === 0 ? {} : { nodeOf: (node) => node }),
    };
    // A writer and a reader for each node in turn.
    const node = isPinned ? (nodes[Math.floor(client / 2) % nodes.length] ?? "") : this.entry;
    const session = new DriverSession(driver, node, options);
    this.#sessions.set(session, { isPinned });
    return session;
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

  async #start(spec: WorkloadSpec): Promise<Workload> {
    const { scenario, operations, failoverMs, readyMs = READY_MS, redact = String } = this.#servers;
    const { sites = ["a"], seed } = spec;
    this.#startAtFirstPeer();
    const history = new RunHistory(this.#bed);
    const baseline = { at: this.#bed.now(), repliesLessTimeouts: 0 };
    const write = (line: HistoryLine): void => {
      baseline.repliesLessTimeouts += Number(line.type === "ok") - Number(line.type === "info");
      history.write("error" in line ? { ...line, error: redact(line.error) } : line);
    };
    const endpointAt = (site: SiteName): Endpoint => ({
      ...this.#servers.endpoint(site),
      operations,
      pace: DRIVER_PACE,
      dial: (options) => this.#dial(site, options),
    });
    this.#history = history;
    this.#probePeriodMs = spec.probePeriodMs ?? this.#servers.probePeriodMs ?? PROBE_PERIOD_MS;
    write({ type: "header", schema: RECORD_SCHEMA, scenario, seed });
    const load = new RunningLoad({
      spec: { ...spec, probePeriodMs: this.#probePeriodMs },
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
    await load.start().catch((error: unknown) => {
      // A mistake in the client is the cause, and the missing reply only its effect.
      this.#bed.throwIfBroken();
      if (error instanceof Error) error.message = redact(error.message);
      throw error;
    });
    // Requests go out at a fixed rate. An application that they alone saturate would seem not to
    // recover from any fault.
    const isRequests = sendsRequests(spec.workload) || !operations.includes("write");
    const isServed = (): boolean =>
      load.lastAckAt > baseline.at && (!isRequests || baseline.repliesLessTimeouts > 0);
    return {
      phase: async (name) => {
        if (name === "calm")
          Object.assign(baseline, { at: this.#bed.now(), repliesLessTimeouts: 0 });
        else if (spec.kind !== "none") await this.#requireBaseline(isServed, spec);
        this.#isProbing = spec.kind !== "none";
        await load.phase(name);
      },
      inFlightWrites: () => load.inFlightWrites(),
      finish: (deadline) => {
        this.#isProbing = false;
        return load.finish(deadline).finally(() => this.#endHistory());
      },
    };
  }

  /** Without a baseline, an outage after a fault would say nothing about that fault. */
  async #requireBaseline(isServed: () => boolean, spec: WorkloadSpec): Promise<void> {
    const patienceMs = this.#connectMs() + this.#probePeriodMs + (spec.timeoutMs ?? TIMEOUT_MS);
    if (await this.#bed.waitFor(isServed, this.#bed.now() + patienceMs * 1_000))
      return this.#servers.onBaseline?.();
    const errors = this.#history?.commonestErrors() ?? "";
    // The servers replied to a single request before the load began.
    const advice = errors.includes("TIMEOUT") ? ". If the load is too high, lower --rate" : "";
    const why = `too few probes succeeded before the first fault: ${errors}${advice}`;
    this.#bed.report("no-baseline", { why });
    const hint = "Check the client's write(), and the servers' logs in the run folder.";
    throw new HarnessError("WORKLOAD_FAILED", why, { hint });
  }

  #endHistory(): void {
    this.load?.close();
    this.#history?.close();
  }
}

const ERRORS_MAX = 3;
const ERROR_LENGTH_MAX = 160;

export interface HistoryBed {
  readonly real: { readonly runDir: string };
  breakBy(error: unknown): void;
}

/** The history file of a run on external servers, and what its clients need to know of it. */
class RunHistory {
  readonly #bed: HistoryBed;
  readonly #path: string;
  readonly #file: LineWriter<HistoryLine>;

  constructor(bed: HistoryBed) {
    this.#bed = bed;
    this.#path = join(bed.real.runDir, RUN_FILES.history);
    this.#file = openHistory(this.#path);
  }

  write(line: HistoryLine): void {
    this.#guarded(() => this.#file.write(line));
  }

  /** Idempotent. */
  close(): void {
    this.#guarded(() => this.#file.close());
  }

  /** The keys whose acknowledged writes the durability check would now call lost. */
  missingKeys(): ReadonlySet<string> {
    const writes = checkWrites(operationsOf(this.#lines()));
    return new Set(writes.flatMap((it) => (it.outcome.kind === "lost" ? it.operation.key : [])));
  }

  commonestErrors(): string {
    const counts = new Map<string, number>();
    for (const line of this.#lines()) {
      if (line.type !== "fail" && line.type !== "info") continue;
      const error = line.error.slice(0, ERROR_LENGTH_MAX);
      counts.set(error, (counts.get(error) ?? 0) + 1);
    }
    const commonest = [...counts].sort((left, right) => right[1] - left[1]).slice(0, ERRORS_MAX);
    return commonest.map(([error, count]) => `${count} × ${error}`).join("; ") || "no reply";
  }

  #lines(): readonly HistoryLine[] {
    this.#file.flush();
    return readHistory(this.#path).lines;
  }

  /** Clients write from timers, which have no caller to throw to. */
  #guarded(act: () => void): void {
    try {
      act();
    } catch (error: unknown) {
      this.#bed.breakBy(error);
    }
  }
}
