/**
 * The clients of a stack. Their code runs in the harness, and their connections start at a holder
 * on the stack's networks, so they have a site and links like any node.
 */
import type { Socket } from "node:net";
import { type HistoryLine, RECORD_SCHEMA } from "../../../record/types.ts";
import {
  type Address,
  type Clock,
  type DialOptions,
  type Endpoint,
  type Session,
  type SessionDriver,
  TIMEOUT_MS,
} from "../../../rig/connection.ts";
import type { SiteName, Workload, WorkloadSpec } from "../../../rig/rig.ts";
import { HarnessError } from "../../../support/errors.ts";
import { DriverSession, inTime, verified } from "../../../workload/clients/driver-session.ts";
import { DRIVER_PACE } from "../../../workload/clients/guest-endpoint.ts";
import { realClock } from "../../../workload/real-clock.ts";
import { createRecorder } from "../../../workload/recorder.ts";
import { RunningLoad } from "../../../workload/workload.ts";
import { RunHistory } from "../../adapter/history.ts";
import type { StackBed } from "../bed/bed.ts";
import { CLIENT_NODES, type StackNode } from "../file/stack.ts";
import { operationsOfUrl } from "../setup/client-url.ts";
import { requireNodes } from "../setup/topology.ts";
import type { Protocol } from "./protocols.ts";
import type { StackWatch } from "./watch.ts";

/** Allowance for a handshake, a login and the first reply. */
const CONNECT_ROUND_TRIPS = 8;
/** A service without a health check may accept connections before it can serve. */
const READY_MS = 30_000;

interface Target {
  readonly node: StackNode;
  readonly port: number;
}

interface Settings {
  readonly scenario: string;
  readonly protocol: Protocol | null;
  readonly watch: StackWatch;
  readonly isRedundant: () => boolean;
}

export class StackClients {
  readonly clock: Clock;
  /** What the client's URL names. */
  readonly targets: readonly Target[];
  /** Null until the workload starts. */
  load: RunningLoad | null = null;
  probePeriodMs = 0;
  readonly #bed: StackBed;
  readonly #settings: Settings;
  readonly #sessions = new Set<DriverSession<string>>();
  #history: RunHistory | null = null;
  #turn = 0;

  constructor(bed: StackBed, settings: Settings) {
    this.#bed = bed;
    this.#settings = settings;
    this.clock = realClock(() => bed.now());
    this.targets = (bed.options.client?.hosts ?? []).flatMap(({ host, port }) =>
      requireNodes(bed.stack, host).map((node) => ({ node, port })),
    );
  }

  /** Connections to a service with replicas take turns. */
  tunnel(site: SiteName, { address, port }: Address): Socket {
    const nodes = requireNodes(this.#bed.stack, address);
    const { name = "" } = nodes[this.#turn++ % nodes.length] ?? {};
    return this.#bed.network.dial(CLIENT_NODES[site], name, port);
  }

  dial(site: SiteName, options: DialOptions = {}): Session {
    const { driver: own, client = 0 } = options;
    const { protocol } = this.#settings;
    if (own === undefined && protocol === null) return this.#portProbe(site, options);
    // A writer and a reader for each node in turn. After an error, a client tries the next node.
    let turn = Math.floor(client / 2);
    const driver: SessionDriver<string> = {
      connect: async (primary) => {
        const target = this.#isFollowing()
          ? this.#settings.watch.members.get(primary)
          : this.targets[turn++ % this.targets.length];
        if (target === undefined) throw new Error("there is no primary");
        const at = await this.#bed.network.forward(
          CLIENT_NODES[site],
          target.node.name,
          target.port,
        );
        return own?.connect(at) ?? this.#connect(target, at);
      },
      isRefusal: (error) => (own ?? protocol)?.isRefusal?.(error),
      onMisuse: own?.onMisuse ?? ((message) => this.#bed.breakBy(new Error(message))),
    };
    const session = new DriverSession(driver, this.#primary(), options);
    this.#sessions.add(session);
    return session;
  }

  followPrimary(): void {
    for (const session of this.#sessions) session.moveTo(this.#primary());
  }

  async start(spec: WorkloadSpec): Promise<Workload> {
    const { scenario, isRedundant, protocol } = this.#settings;
    const { sites = ["a"], seed, probePeriodMs = 10 } = spec;
    const { redact } = this.#bed.stack;
    const history = new RunHistory(this.#bed);
    // Replies minus timeouts since the baseline began.
    let balance = 0;
    const write = (line: HistoryLine): void => {
      balance += Number(line.type === "ok") - Number(line.type === "info");
      history.write("error" in line ? { ...line, error: redact(line.error) } : line);
    };
    this.#history = history;
    this.probePeriodMs = probePeriodMs;
    write({ type: "header", schema: RECORD_SCHEMA, scenario, seed });
    const lagMs = this.#bed.options.failoverMs;
    const load = new RunningLoad({
      spec: { ...spec, probePeriodMs },
      targets: sites.map((site) => ({ site: `site-${site}`, target: this.#endpoint(site) })),
      recorder: createRecorder(write, this.clock.now),
      clock: this.clock,
      onError: (error) => this.#bed.breakBy(error),
      readyMs: Math.min(READY_MS, this.#bed.options.startMs),
      replicas: { lagMs, isRedundant, missingKeys: () => history.missingKeys() },
    });
    this.load = load;
    await load.start().catch((error: unknown) => {
      throw this.#bed.redacted(error);
    });
    let calmAt = 0;
    // An application that the load alone has saturated would seem not to recover from any fault.
    const isServed = (): boolean => load.lastAckAt > calmAt && (protocol !== null || balance > 0);
    return {
      phase: async (name) => {
        if (name === "calm") [calmAt, balance] = [this.#bed.now(), 0];
        else if (spec.kind !== "none") await this.#requireBaseline(isServed);
        await load.phase(name);
      },
      inFlightWrites: () => load.inFlightWrites(),
      finish: (deadline) => load.finish(deadline).finally(() => this.#endHistory()),
    };
  }

  close(): void {
    this.#endHistory();
    for (const session of this.#sessions) session.close();
  }

  #endHistory(): void {
    this.load?.close();
    this.#history?.close();
  }

  /** Without a baseline, an outage after a fault would say nothing about that fault. */
  async #requireBaseline(isServed: () => boolean): Promise<void> {
    const patienceUs = 1_000 * (this.#connectMs() + this.probePeriodMs + TIMEOUT_MS);
    if (await this.#bed.waitFor(isServed, this.#bed.now() + patienceUs)) return;
    const errors = this.#history?.commonestErrors() ?? "";
    // The service replied to a single request before the load began.
    const advice = errors.includes("TIMEOUT") ? ". If the load is too high, lower --rate" : "";
    const why = `too few probes succeeded before the first fault: ${errors}${advice}`;
    this.#bed.report("no-baseline", { why });
    const hint = "Lower --rate, or read the services' logs in the run folder.";
    throw new HarnessError("WORKLOAD_FAILED", why, { hint });
  }

  #endpoint(site: SiteName): Endpoint {
    if (this.#bed.topology.sites?.[CLIENT_NODES[site]] === undefined) {
      const hint = "Example: --site b=db";
      throw new HarnessError("BAD_SCENARIO", "clients at site b need a service there", { hint });
    }
    return {
      operations: operationsOfUrl(this.#bed.options.client),
      pace: DRIVER_PACE,
      dial: (options) => this.dial(site, options),
      tunnel: (to) => this.tunnel(site, to),
    };
  }

  #isFollowing(): boolean {
    return this.#settings.protocol?.isServedByAny === false;
  }

  #primary(): string {
    return this.#isFollowing() ? (this.#settings.watch.roles.primary ?? "") : "";
  }

  #connectMs(): number {
    const { linkDelayMs, quorumRtt = 0 } = this.#bed.real.geography();
    return TIMEOUT_MS + CONNECT_ROUND_TRIPS * Math.max(2 * linkDelayMs, quorumRtt);
  }

  async #connect({ node }: Target, at: Address) {
    const { protocol, watch } = this.#settings;
    // Reads from a node that is named but not yet promoted would be stale.
    if (protocol === null || (this.#isFollowing() && watch.roles.of(node.name) !== "primary"))
      throw new Error(`${node.name} is not the primary`);
    const opening = protocol.connect(node, at);
    return verified(opening, (client) => client.read("ping"), this.#connectMs());
  }

  /** Without a protocol, a `ping` only opens a connection to one of the URL's nodes. */
  #portProbe(site: SiteName, { opened, timeoutMs }: DialOptions): Session {
    const { network } = this.#bed;
    const tryPort = async ({ node, port }: Target): Promise<void> => {
      const code = await network.tryPort(CLIENT_NODES[site], node.name, port);
      if (code !== null) throw new Error(code);
    };
    const pending = new Set<Parameters<Session["invoke"]>[2]>();
    queueMicrotask(() => opened?.());
    return {
      isOpen: () => this.targets.length > 0,
      invoke: (_method, _args, done) => {
        pending.add(done);
        void inTime(() => Promise.any(this.targets.map(tryPort)), timeoutMs).then(
          () => pending.delete(done) && done({ kind: "ok", value: null }),
          () => pending.delete(done) && done({ kind: "info", error: "NO_CONNECTION" }),
        );
      },
      close() {
        for (const done of pending) done({ kind: "info", error: "CLOSED" });
        pending.clear();
      },
    };
  }
}
