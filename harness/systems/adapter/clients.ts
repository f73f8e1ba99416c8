/** The clients of an adapter's system. They run in the harness process. */
import type { RealBed } from "../../bed/local/real-bed.ts";
import { RECORD_SCHEMA } from "../../record/types.ts";
import {
  type Address,
  type Clock,
  type DialOptions,
  type Endpoint,
  type SessionDriver,
  TIMEOUT_MS,
} from "../../rig/connection.ts";
import type { SiteName, Workload, WorkloadSpec } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import { DriverSession, verified } from "../../workload/clients/driver-session.ts";
import { DRIVER_PACE } from "../../workload/clients/guest-endpoint.ts";
import { realClock } from "../../workload/real-clock.ts";
import { createRecorder } from "../../workload/recorder.ts";
import { RunningLoad } from "../../workload/workload.ts";
import type { Adapter, AdapterNode, AdapterOptions, Driver, NodeClient } from "./adapter.ts";
import { RunHistory } from "./history.ts";
import { clientsAt, operationsOfAdapter } from "./members.ts";
import { adapterError } from "./nodes.ts";
import type { Roles } from "./roles.ts";
import { clientPortOf, failoverMsOfAdapter, servedByOf } from "./settings.ts";

/** Allowance for a handshake, a login and the first reply. */
const CONNECT_ROUND_TRIPS = 6;

export interface ClientsOptions {
  readonly adapter: Adapter;
  readonly options: AdapterOptions;
  readonly scenario: string;
  readonly probePeriodMs: number;
  readonly roles: Roles;
  readonly driver: () => Driver;
  readonly node: (name: string) => AdapterNode;
  readonly isCaughtUp: () => boolean;
  /** Called when clients have been served, before the first fault. */
  readonly onBaseline: () => Promise<void>;
}

/** Where the clients of one site reach a node. */
interface Route extends Address {
  readonly name: string;
}

export class AdapterClients {
  readonly clock: Clock;
  /** Null until the workload starts. */
  load: RunningLoad | null = null;
  readonly #bed: RealBed;
  readonly #options: ClientsOptions;
  readonly #isServedByAny: boolean;
  /** The sessions that follow the primary, each with its site. Null: it connects directly. */
  readonly #followers = new Map<DriverSession<Route>, SiteName | null>();
  #history: RunHistory | null = null;

  constructor(bed: RealBed, options: ClientsOptions) {
    this.#bed = bed;
    this.#options = options;
    this.#isServedByAny = servedByOf(options.adapter, options.options) === "any";
    this.clock = realClock(() => bed.now());
  }

  /** The adapter gets its own node object, which it may compare with others. */
  connect(node: AdapterNode, address = node.address): NodeClient | Promise<NodeClient> {
    const driver = this.#options.driver();
    // A released adapter's `connect` may have a second parameter of its own.
    return this.#options.adapter.clientProxies === true
      ? driver.connect(node, address)
      : driver.connect(node);
  }

  /** A connection follows the primary, unless it is a load client's and any node can serve it. */
  dial(site: SiteName, options: DialOptions = {}): DriverSession<Route> {
    const { nodes } = this.#options.adapter;
    const { client, driver = this.#systemDriver(), isReadBack = false } = options;
    const isPinned = this.#isServedByAny && client !== undefined && !isReadBack;
    // A writer and a reader for each node in turn.
    const name = isPinned ? nodes[Math.floor(client / 2) % nodes.length] : undefined;
    // The read-back measures nothing, and a distance would only slow it.
    const from = isReadBack ? null : site;
    const named = { ...driver, nodeOf: (route: Route) => route.name };
    const session = new DriverSession<Route>(named, this.#route(from, name), options);
    if (!isPinned) this.#followers.set(session, from);
    return session;
  }

  followPrimary(): void {
    for (const [session, site] of this.#followers) session.moveTo(this.#route(site));
  }

  async start(spec: WorkloadSpec): Promise<Workload> {
    const { adapter, options, scenario, probePeriodMs, isCaughtUp } = this.#options;
    const { sites = ["a"] } = spec;
    const history = new RunHistory(this.#bed);
    this.#history = history;
    history.write({ type: "header", schema: RECORD_SCHEMA, scenario, seed: spec.seed });
    const load = new RunningLoad({
      spec: { ...spec, probePeriodMs: spec.probePeriodMs ?? probePeriodMs },
      targets: sites.map((site) => ({ site: `site-${site}`, target: this.#endpoint(site) })),
      recorder: createRecorder((line) => history.write(line), this.clock.now),
      clock: this.clock,
      onError: (error) => this.#bed.breakBy(error),
      replicas: {
        lagMs: failoverMsOfAdapter(adapter, options),
        isRedundant: isCaughtUp,
        missingKeys: () => history.missingKeys(),
      },
    });
    this.load = load;
    await load.start();
    let calmAt = this.#bed.now();
    return {
      phase: async (name) => {
        if (name === "calm") calmAt = this.#bed.now();
        else if (spec.kind !== "none")
          await this.#requireBaseline(() => load.lastAckAt > calmAt, history, spec);
        await load.phase(name);
      },
      inFlightWrites: () => load.inFlightWrites(),
      finish: (deadline) => load.finish(deadline).finally(() => this.#endHistory()),
    };
  }

  close(): void {
    this.#endHistory();
    for (const session of this.#followers.keys()) session.close();
  }

  /** Without a baseline, an outage after a fault would say nothing about that fault. */
  async #requireBaseline(
    isServed: () => boolean,
    history: RunHistory,
    { timeoutMs = TIMEOUT_MS }: WorkloadSpec,
  ): Promise<void> {
    const patienceMs = this.#connectMs() + timeoutMs;
    if (await this.#bed.waitFor(isServed, this.#bed.now() + patienceMs * 1_000))
      return this.#options.onBaseline();
    const why = `no probe succeeded before the first fault: ${history.commonestErrors()}`;
    this.#bed.report("no-baseline", { why });
    const hint = "Check the adapter's write(), and the servers' logs in the run folder.";
    throw new HarnessError("WORKLOAD_FAILED", why, { hint });
  }

  #endHistory(): void {
    this.load?.close();
    this.#history?.close();
  }

  #endpoint(site: SiteName): Endpoint {
    return {
      operations: operationsOfAdapter(this.#options.adapter),
      pace: DRIVER_PACE,
      address: () => this.#route(site),
      dial: (options) => this.dial(site, options),
    };
  }

  #route(site: SiteName | null, name = this.#options.roles.primary ?? ""): Route {
    const from = site === null ? null : clientsAt(site);
    const link = this.#bed.plan.links.find((it) => it.dialler === from && it.listener === name);
    const { address } = link?.listen ?? this.#options.node(name);
    return { name, address, port: clientPortOf(this.#options.adapter) };
  }

  #connectMs(): number {
    const delays = this.#bed.plan.topology.clientLinks?.map(({ delayMs = 0 }) => delayMs) ?? [];
    return TIMEOUT_MS + CONNECT_ROUND_TRIPS * 2 * Math.max(0, ...delays);
  }

  #systemDriver(): SessionDriver<Route> {
    const { adapter, node, roles } = this.#options;
    const driver = this.#options.driver();
    // As a Sentinel client does: reads from a node that is not yet promoted would be stale.
    const ask = async (client: NodeClient): Promise<void> => {
      const role = await client.role();
      if (roles.isByVote && !this.#isServedByAny && role !== "primary")
        throw new Error(`the named primary reports the role ${role}`);
    };
    return {
      connect: async ({ name, address }) =>
        verified(this.connect(node(name), address), ask, this.#connectMs()),
      isRefusal: (error) => driver.isRefusal?.(error),
      onMisuse: (message) => this.#bed.breakBy(adapterError(adapter, message)),
    };
  }
}
