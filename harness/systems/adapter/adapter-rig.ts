/** An adapter's system on the local bed. */
import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { invariant } from "../../../node/core/invariant.ts";
import { LocalBed } from "../../bed/local/local-bed.ts";
import type { LocalRun } from "../../bed/local/local-run.ts";
import { lastLines } from "../../bed/process/child.ts";
import { pause } from "../../bed/process/deadline.ts";
import { RUN_FILES } from "../../record/run-folder.ts";
import { type Micros, RECORD_SCHEMA } from "../../record/types.ts";
import { openHistory } from "../../record/writer.ts";
import type { ClientAddress, HostView, Workload, WorkloadSpec } from "../../rig/rig.ts";
import { HarnessError } from "../../support/errors.ts";
import type { ConnectionEvents } from "../../workload/connection.ts";
import type { Adapter, AdapterNode, AdapterOptions, Driver, NodeClient, Role } from "./adapter.ts";
import { NodeNetwork } from "./network.ts";
import { adapterError, createNodes, inFolder } from "./nodes.ts";
import { pathOf } from "./programs.ts";
import { Roles } from "./roles.ts";
import { pingLink } from "./round-trips.ts";
import { discard, inTime, Session } from "./session.ts";
import { RegisterLoad } from "./workload.ts";

/** Between two role checks of a node. Clients find a new primary up to this much later. */
const POLL_MS = 25;
/** Sampling connections delays the clients, so it repeats only during their warm-up. */
const SAMPLE_EVERY_MS = 100;
/** A primary that acknowledges no probe for this long is not serving, whatever it reports. */
const STALLED_US = 750_000;
const ROLES: readonly unknown[] = ["primary", "standby", "waiting"] satisfies Role[];

interface Settings {
  readonly adapter: Adapter;
  readonly version: string | undefined;
  readonly dataDir: string;
  readonly probePeriodMs: number;
}

export class AdapterRig extends LocalBed {
  readonly #settings: Settings;
  readonly #nodes: readonly AdapterNode[];
  readonly #network: NodeNetwork;
  readonly #roles = new Roles();
  readonly #followers: Session[] = [];
  /** The last error of each node's role check and of each hook, for a start that times out. */
  readonly #errors = new Map<string, string>();
  #opened: Driver | null = null;
  #load: RegisterLoad | null = null;
  #wasRedundant = false;
  #isEnding = false;

  constructor(run: LocalRun, settings: Settings) {
    super(run);
    this.#settings = settings;
    this.#nodes = createNodes(run.plan, settings.dataDir);
    this.#network = new NodeNetwork(run, this.#nodes);
    mkdirSync(run.privateDir, { recursive: true, mode: 0o700 });
  }

  async bringUp(signal: AbortSignal | undefined): Promise<void> {
    const { adapter } = this.#settings;
    await this.#network.listen([...adapter.ports, ...this.clients().map(({ port }) => port)]);
    const driver = await adapter.open({
      options: this.run.spec.options as AdapterOptions,
      version: this.#settings.version,
      nodes: this.#nodes,
      node: (name) => this.#node(name),
      restart: async (name) => {
        if (this.#isEnding || !this.#isRunning(name)) return;
        await this.kill(name);
        await this.start(name);
      },
    });
    this.#opened = driver;
    for (const node of this.#nodes) await this.#spawn(node);
    for (const node of this.#nodes) void this.#watch(node);
    void this.#repeat("sampling", SAMPLE_EVERY_MS, async () => {
      if (this.#load?.isWarmingUp === true) await this.#network.sample();
    });
    void this.#repeat("supervise", POLL_MS, async () => driver.supervise?.());
    const setUp = (): Promise<void> => inTime(async () => driver.setUp?.());
    while (!(this.isRedundant() && (await this.#attempt("setUp", setUp)))) {
      signal?.throwIfAborted();
      this.#throwIfStartFailed();
      await this.until(this.now() + POLL_MS * 1_000);
    }
    // Lets the role checks see what the set-up has changed.
    await pause(4 * POLL_MS);
  }

  override get vm(): string {
    return this.#settings.adapter.name;
  }

  isRedundant(): boolean {
    const { primary } = this.#roles;
    const isReady = ({ name }: AdapterNode): boolean =>
      this.#roles.of(name) === (name === primary ? "primary" : "standby") && this.#isRunning(name);
    return primary !== null && this.#nodes.every(isReady);
  }

  override hosts(): readonly HostView[] {
    const isStalled = !this.hasRepliedSince(this.now() - STALLED_US);
    return this.topology.hosts.map((host) => {
      const alive = this.alive(host);
      const derived = alive ? this.#roles.of(host) : null;
      const runs = host === this.#roles.primary && derived === "primary";
      return { host, alive, derived, right: null, runs, suspended: runs && isStalled };
    });
  }

  protected override active(): string | null {
    const { primary } = this.#roles;
    return primary !== null && this.alive(primary) ? primary : null;
  }

  override hasRepliedSince(at: Micros): boolean {
    return this.#load === null || this.#load.lastAckAt > at;
  }

  override clients(): readonly ClientAddress[] {
    const { nodes, ports, clientPort: port = ports[0] ?? 0 } = this.#settings.adapter;
    return nodes.map((site) => ({ site, address: this.#node(site).address, port }));
  }

  override async start(name: string): Promise<Micros> {
    const at = this.now();
    if (this.alive(name)) return at;
    this.#roles.take(name, null);
    await this.#spawn(this.#node(name)).catch((error: unknown) => {
      throw adapterError(this.#settings.adapter, error);
    });
    this.report("started", { process: name, life: this.run.lives(name) });
    return at;
  }

  override async roundTrips(id: string, count: number): Promise<readonly number[]> {
    const link = this.run.plan.links.find((it) => it.id === id);
    invariant(link !== undefined, "round trips are measured on a link of the cluster");
    const samples: number[] = [];
    while (samples.length < count) samples.push(await pingLink(link.listen));
    return samples;
  }

  /** Without `node`, the connection follows the primary. */
  connect(events: ConnectionEvents = {}, node?: string): Session {
    const onMisuse = (message: string): void => this.#fail(message);
    const session = new Session({ ...events, driver: this.#driver, onMisuse });
    if (node === undefined) this.#followers.push(session);
    session.moveTo(this.#node(node ?? this.#roles.primary ?? ""));
    return session;
  }

  override async startWorkload(spec: WorkloadSpec): Promise<Workload> {
    const { adapter, probePeriodMs } = this.#settings;
    const { runDir, scenario, readyMs } = this.run;
    const probe = this.connect();
    await this.waitFor(() => probe.isOpen(), this.now() + readyMs * 1_000);
    const history = openHistory(join(runDir, RUN_FILES.history));
    history.write({ type: "header", schema: RECORD_SCHEMA, scenario, seed: spec.seed });
    const length = spec.kind === "reference" ? spec.clients : 0;
    const clients = Array.from({ length }, (_, index) => {
      // A writer and a reader for each node in turn.
      const node = adapter.nodes[Math.floor(index / 2) % adapter.nodes.length];
      return this.connect({}, adapter.servedBy === "any" ? node : undefined);
    });
    this.#load = new RegisterLoad({
      ...{ spec, probePeriodMs, history, probe, clients },
      now: () => this.now(),
      onError: (error) => this.run.breakBy(error),
    });
    return this.#load;
  }

  audit(): Promise<void> {
    return this.#network.report();
  }

  override async teardown(): Promise<readonly string[]> {
    if (this.#isEnding) return super.teardown();
    this.#isEnding = true;
    this.#load?.close();
    for (const session of this.#followers) session.close();
    this.#network.close();
    const left = await super.teardown();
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
    return this.alive(name) && !this.isPaused(name);
  }

  #fail(message: string): void {
    this.run.breakBy(adapterError(this.#settings.adapter, message));
  }

  async #spawn(node: AdapterNode): Promise<void> {
    const { adapter } = this.#settings;
    const child = await this.run.supervisor.spawn({
      name: node.name,
      command: inFolder(this.#driver.command(node), node, adapter),
      // Variables such as PGHOST or ETCD_DATA_DIR could point a node at the user's real data.
      env: { PATH: pathOf(adapter, this.run.env), HOME: node.dir },
      stderrFile: join(this.run.runDir, `${node.name}.stderr`),
    });
    this.run.adopt(child);
  }

  #throwIfStartFailed(): void {
    const exit = this.exits().find(({ expected }) => !expected);
    if (exit !== undefined) {
      const { name, stderrFile } = this.run.child(exit.process);
      const how = exit.signal ?? `status ${exit.status}`;
      const message = `${name} exited with ${how} during startup: ${lastLines(stderrFile)}`;
      throw new HarnessError("PROCESS_EXITED", message, { hint: `Read ${stderrFile}.` });
    }
    if (this.now() < this.run.readyMs * 1_000) return;
    const states = [
      ...this.#nodes.map(({ name }) => `${name} ${this.#roles.of(name) ?? "silent"}`),
      ...[...this.#errors].map(([source, error]) => `${source}: ${error}`),
    ];
    const message = `not redundant within ${this.run.readyMs} ms: ${states.join("; ")}`;
    throw new HarnessError("PROCESS_NOT_READY", message, {
      hint: `One node must be primary and all others standby. Read their logs in ${this.runDir}.`,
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
        if (this.alive(node.name)) role = await inTime(ask);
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
    if (role !== before && this.alive(name) && this.topology.hosts.includes(name)) {
      const derived = role ?? "waiting";
      this.run.log.add({ at: this.now(), source: `host ${name}`, what: "state", derived });
    }
    if (this.#roles.primary !== primary) {
      this.report("promoted", { host: name });
      for (const session of this.#followers) session.moveTo(node);
    }
    const isRedundant = this.isRedundant();
    if (isRedundant !== this.#wasRedundant) this.report("redundancy", { isRedundant });
    if (isRedundant && !this.#wasRedundant)
      void this.#attempt("sampling", () => this.#network.sample());
    this.#wasRedundant = isRedundant;
  }
}
