/** An adapter's system on the local bed. */

import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { invariant } from "../../../node/core/invariant.ts";
import type { Launcher, RealBed } from "../../bed/local/real-bed.ts";
import { lastLines } from "../../bed/process/child.ts";
import { pause } from "../../bed/process/deadline.ts";
import type { Micros } from "../../record/types.ts";
import type { DialOptions } from "../../rig/connection.ts";
import type { StartContext } from "../../rig/definition.ts";
import {
  type ClientAddress,
  createRig,
  type HostView,
  type Rig,
  type SystemSpec,
  type WorkloadSpec,
} from "../../rig/rig.ts";
import { resolveTarget } from "../../rig/targets.ts";
import { HarnessError } from "../../support/errors.ts";
import { discard, inTime } from "../../workload/clients/driver-session.ts";
import { forkRandom } from "../../workload/forked-random.ts";
import type { Adapter, AdapterNode, AdapterOptions, Driver, NodeClient, Role } from "./adapter.ts";
import { AdapterClients } from "./clients.ts";
import { NodeNetwork } from "./network.ts";
import { adapterError, createNodes, inFolder } from "./nodes.ts";
import { pathOf } from "./programs.ts";
import { Roles } from "./roles.ts";
import { pingLink } from "./round-trips.ts";

const READY_MS = 60_000;
/** Between two role checks of a node. Clients find a new primary up to this much later. */
const POLL_MS = 25;
/** Sampling connections delays the clients, so it repeats only during their warm-up. */
const SAMPLE_EVERY_MS = 100;
/** A primary that acknowledges no probe for this long is not serving, whatever it reports. */
const STALLED_US = 750_000;
const ROLES: readonly unknown[] = ["primary", "standby", "waiting"] satisfies Role[];

interface Settings extends Pick<StartContext, "scenario" | "env"> {
  readonly spec: SystemSpec;
  readonly adapter: Adapter;
  readonly version: string | undefined;
  readonly dataDir: string;
  readonly probePeriodMs: number;
}

export class AdapterSystem implements Launcher {
  readonly #bed: RealBed;
  readonly #settings: Settings;
  readonly #nodes: readonly AdapterNode[];
  readonly #network: NodeNetwork;
  readonly #roles = new Roles();
  readonly #users: AdapterClients;
  /** The last error of each node's role check and of each hook, for a start that times out. */
  readonly #errors = new Map<string, string>();
  #opened: Driver | null = null;
  #wasRedundant = false;
  #isEnding = false;

  constructor(bed: RealBed, settings: Settings) {
    this.#bed = bed;
    this.#settings = settings;
    this.#nodes = createNodes(bed.plan, settings.dataDir);
    this.#network = new NodeNetwork(bed, this.#nodes);
    this.#users = new AdapterClients(bed, {
      ...settings,
      driver: () => this.#driver,
      node: (name) => this.#node(name ?? this.#roles.primary ?? ""),
    });
    mkdirSync(bed.real.privateDir, { recursive: true, mode: 0o700 });
  }

  /** Call it once the bed is up, when the proxy's name is known. */
  toRig(): Rig {
    const { adapter, spec } = this.#settings;
    const { topology } = this.#bed.plan;
    const random = forkRandom(spec.seed, "targets");
    return createRig(this.#bed, {
      topology,
      serviceName: adapter.name,
      hosts: () => this.#hosts(),
      resolve: (target: string) =>
        resolveTarget(target, { topology, active: this.#active(), random }),
      node: (name: string) => this.#node(name),
      isRedundant: () => this.#isRedundant(),
      hasRepliedSince: (at: Micros) => this.#hasRepliedSince(at),
      // Nothing reads a server's files, so it need not be paused.
      quiesce: async () => this.#bed.throwIfBroken(),
      release: async () => this.#bed.throwIfBroken(),
      audit: () => this.#network.report(),
      clients: () => this.#clients(),
      clientClock: this.#users.clock,
      connect: (_site: string, options?: DialOptions) => this.#users.dial(options),
      startWorkload: (load: WorkloadSpec) => this.#users.start(load),
      roundTrips: (link: string, count: number) => this.#roundTrips(link, count),
      teardown: () => this.teardown(),
    });
  }

  async prepare(): Promise<void> {
    const { adapter } = this.#settings;
    await this.#network.listen([...adapter.ports, ...this.#clients().map(({ port }) => port)]);
    this.#opened = await adapter.open({
      options: this.#settings.spec.options as AdapterOptions,
      version: this.#settings.version,
      nodes: this.#nodes,
      node: (name) => this.#node(name),
      restart: async (name) => {
        if (this.#isEnding || !this.#isRunning(name)) return;
        await this.#bed.kill(name);
        await this.#bed.start(name);
      },
    });
  }

  /** A node counts as ready once `untilRedundant` sees its role. */
  start(name: string): Promise<void> {
    return this.#spawn(this.#node(name));
  }

  async restart(name: string): Promise<void> {
    this.#roles.take(name, null);
    await this.start(name).catch((error: unknown) => {
      throw adapterError(this.#settings.adapter, error);
    });
    this.#bed.report("started", { process: name, life: this.#bed.processes.lives(name) });
  }

  async untilRedundant(signal: AbortSignal | undefined): Promise<void> {
    const driver = this.#driver;
    for (const node of this.#nodes) void this.#watch(node);
    void this.#repeat("sampling", SAMPLE_EVERY_MS, async () => {
      if (this.#users.load?.isWarmingUp === true) await this.#network.sample();
    });
    void this.#repeat("supervise", POLL_MS, async () => driver.supervise?.());
    const setUp = (): Promise<void> => inTime(async () => driver.setUp?.());
    while (!(this.#isRedundant() && (await this.#attempt("setUp", setUp)))) {
      signal?.throwIfAborted();
      this.#throwIfStartFailed();
      await this.#bed.until(this.#bed.now() + POLL_MS * 1_000);
    }
    // Lets the role checks see what the set-up has changed.
    await pause(4 * POLL_MS);
  }

  #isRedundant(): boolean {
    const { primary } = this.#roles;
    const isReady = ({ name }: AdapterNode): boolean =>
      this.#roles.of(name) === (name === primary ? "primary" : "standby") && this.#isRunning(name);
    return primary !== null && this.#nodes.every(isReady);
  }

  #hosts(): readonly HostView[] {
    const isStalled = !this.#hasRepliedSince(this.#bed.now() - STALLED_US);
    return this.#bed.plan.topology.hosts.map((host) => {
      const alive = this.#bed.alive(host);
      const derived = alive ? this.#roles.of(host) : null;
      const runs = host === this.#roles.primary && derived === "primary";
      return { host, alive, derived, right: null, runs, suspended: runs && isStalled };
    });
  }

  #active(): string | null {
    const { primary } = this.#roles;
    return primary !== null && this.#bed.alive(primary) ? primary : null;
  }

  #hasRepliedSince(at: Micros): boolean {
    return this.#users.load === null || this.#users.load.lastAckAt > at;
  }

  #clients(): readonly ClientAddress[] {
    const { nodes, ports, clientPort: port = ports[0] ?? 0 } = this.#settings.adapter;
    return nodes.map((site) => ({ site, address: this.#node(site).address, port }));
  }

  async #roundTrips(id: string, count: number): Promise<readonly number[]> {
    const link = this.#bed.plan.links.find((it) => it.id === id);
    invariant(link !== undefined, "round trips are measured on a link of the cluster");
    const samples: number[] = [];
    while (samples.length < count) samples.push(await pingLink(link.listen));
    return samples;
  }

  async teardown(): Promise<readonly string[]> {
    if (this.#isEnding) return this.#bed.teardown();
    this.#isEnding = true;
    this.#users.close();
    this.#network.close();
    const left = await this.#bed.teardown();
    const isClosed = await this.#attempt("close", () =>
      inTime(async () => this.#opened?.close?.()),
    );
    rmSync(this.#settings.dataDir, { recursive: true, force: true, maxRetries: 3 });
    return isClosed ? left : [...left, `the adapter (${this.#errors.get("close")})`];
  }

  get #driver(): Driver {
    invariant(this.#opened !== null, "the adapter is opened before its nodes start");
    return this.#opened;
  }

  #node(name: string): AdapterNode {
    const node = this.#nodes.find((it) => it.name === name);
    if (node === undefined) throw new Error(`there is no node "${name}"`);
    return node;
  }

  #isRunning(name: string): boolean {
    return this.#bed.alive(name) && !this.#bed.isPaused(name);
  }

  #fail(message: string): void {
    this.#bed.breakBy(adapterError(this.#settings.adapter, message));
  }

  async #spawn(node: AdapterNode): Promise<void> {
    const { adapter } = this.#settings;
    await this.#bed.processes.spawn({
      name: node.name,
      command: inFolder(this.#driver.command(node), node, adapter),
      // Variables such as PGHOST or ETCD_DATA_DIR could point a node at the user's real data.
      env: { PATH: pathOf(adapter, this.#settings.env), HOME: node.dir },
      stderrFile: join(this.#bed.real.runDir, `${node.name}.stderr`),
    });
  }

  #throwIfStartFailed(): void {
    const exit = this.#bed.exits().find(({ expected }) => !expected);
    if (exit !== undefined) {
      const { name, stderrFile } = this.#bed.processes.child(exit.process);
      const how = exit.signal ?? `status ${exit.status}`;
      const message = `${name} exited with ${how} during startup: ${lastLines(stderrFile)}`;
      throw new HarnessError("PROCESS_EXITED", message, { hint: `Read ${stderrFile}.` });
    }
    if (this.#bed.now() < READY_MS * 1_000) return;
    const states = [
      ...this.#nodes.map(({ name }) => `${name} ${this.#roles.of(name) ?? "silent"}`),
      ...[...this.#errors].map(([source, error]) => `${source}: ${error}`),
    ];
    const message = `not redundant within ${READY_MS} ms: ${states.join("; ")}`;
    throw new HarnessError("PROCESS_NOT_READY", message, {
      hint: `One node must be primary and all others standby. Read their logs in ${this.#bed.real.runDir}.`,
    });
  }

  async #attempt(source: string, act: () => Promise<unknown>): Promise<boolean> {
    try {
      await act();
      this.#errors.delete(source);
      return true;
    } catch (error: unknown) {
      this.#errors.set(source, String(error));
      return false;
    }
  }

  async #repeat(source: string, everyMs: number, act: () => Promise<unknown>): Promise<void> {
    for (; !this.#isEnding; await sleep(everyMs, null, { ref: false }))
      await this.#attempt(source, act);
  }

  async #watch(node: AdapterNode): Promise<void> {
    let client: NodeClient | Promise<NodeClient> | null = null;
    const disconnect = (): void => {
      if (client !== null) discard(client);
      client = null;
    };
    const ask = async (): Promise<Role> => {
      client ??= this.#driver.connect(node);
      const role = await (await client).role();
      if (!ROLES.includes(role))
        this.#fail(`role() returned ${role}, not one of ${ROLES.join(", ")}`);
      return role;
    };
    await this.#repeat(node.name, POLL_MS, async () => {
      let role: Role | null = null;
      try {
        if (this.#bed.alive(node.name)) role = await inTime(ask);
      } finally {
        if (role === null) disconnect();
        if (!this.#isEnding) this.#takeRole(node, role);
      }
    });
    disconnect();
  }

  #takeRole(node: AdapterNode, role: Role | null): void {
    const { name } = node;
    const [before, primary] = [this.#roles.of(name), this.#roles.primary];
    this.#roles.take(name, role);
    if (role !== before && this.#bed.alive(name) && this.#bed.plan.topology.hosts.includes(name)) {
      const derived = role ?? "waiting";
      this.#bed.log.add({ at: this.#bed.now(), source: `host ${name}`, what: "state", derived });
    }
    if (this.#roles.primary !== primary) {
      this.#bed.report("promoted", { host: name });
      this.#users.followPrimary();
    }
    const isRedundant = this.#isRedundant();
    if (isRedundant !== this.#wasRedundant) this.#bed.report("redundancy", { isRedundant });
    if (isRedundant && !this.#wasRedundant)
      void this.#attempt("sampling", () => this.#network.sample());
    this.#wasRedundant = isRedundant;
  }
}
