/**
 * Runs an adapter's servers as local processes. An adapter is a module that starts and queries a
 * third-party system, such as etcd. The bed supplies the clock, processes and proxied links.
 * start.ts brings the nodes up, and `toRig` returns the object that faults and clients use, the
 * rig.
 */

import { mkdirSync, rmSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { invariant } from "../../../node/core/invariant.ts";
import { topologyOf } from "../../bed/local/address-plan.ts";
import { onlyGreets } from "../../bed/local/link-probe.ts";
import type { Launcher, RealBed } from "../../bed/local/real-bed.ts";
import { pause } from "../../bed/process/deadline.ts";
import type { Address } from "../../rig/connection.ts";
import type { StartContext } from "../../rig/definition.ts";
import {
  type ClientAddress,
  createRig,
  type Geography,
  type HostView,
  type Rig,
  type SiteName,
  type SystemSpec,
  type Topology,
} from "../../rig/rig.ts";
import { resolveTarget } from "../../rig/targets.ts";
import { HarnessError } from "../../support/errors.ts";
import { inTime } from "../../workload/clients/driver-session.ts";
import { forkRandom } from "../../workload/random/forked-random.ts";
import { ExternalClients } from "../external/clients.ts";
import type { Servers } from "../external/servers.ts";
import { isServing, POLL_MS, RoleWatch } from "../external/watch.ts";
import type { Adapter, AdapterNode, AdapterOptions, Driver, NodeClient } from "./adapter.ts";
import type { Clocks } from "./clocks.ts";
import { dataFilesOf } from "./damage.ts";
import type { Devices } from "./devices/devices.ts";
import { causeIn, LogTail } from "./logs.ts";
import { clientsAt, membersOfAdapter, operationsOfAdapter } from "./members.ts";
import { NodeNetwork } from "./network.ts";
import { adapterError, createNodes, inFolder } from "./nodes.ts";
import { terminate } from "./process-tree.ts";
import { pathOf } from "./programs.ts";
import { roundTripsOf } from "./round-trips.ts";
import { clientPortOf, failoverMsOfAdapter, servedByOf, startMsOf } from "./settings.ts";

/** Sampling connections delays the clients, so it repeats only during their warm-up. */
const SAMPLE_EVERY_MS = 100;

/** For a start that times out, by whether the nodes were seen to connect to each other. */
const START_ADVICE = {
  apart:
    "No node was seen to connect to another. Each must be given its peers' `linkTo` or `advertised` addresses, and `ports` must list every port between nodes.",
  roles:
    "The nodes connect to each other, but one must be primary and all others standby, or each a peer. Nodes that must know who connects need `peerAddresses`.",
} as const;

interface Settings extends Pick<StartContext, "scenario" | "env" | "isKept" | "probePeriodMs"> {
  readonly spec: SystemSpec;
  readonly adapter: Adapter;
  readonly version: string | undefined;
  readonly dataDir: string;
  readonly devices: Devices;
  readonly clocks: Clocks;
}

export class AdapterSystem implements Launcher {
  readonly #bed: RealBed;
  readonly #settings: Settings;
  readonly #nodes: readonly AdapterNode[];
  readonly #network: NodeNetwork;
  readonly #watch: RoleWatch;
  readonly #users: ExternalClients;
  /** The last error of each hook, for a start that times out. */
  readonly #errors = new Map<string, string>();
  #opened: Driver | null = null;
  /** The node at site a, if that is not the first. */
  #firstLeader: string | undefined;
  #isEnding = false;
  #openedAt = 0;

  constructor(bed: RealBed, settings: Settings) {
    this.#bed = bed;
    this.#settings = settings;
    this.#nodes = createNodes(bed.plan, settings.dataDir);
    this.#network = new NodeNetwork(bed, this.#nodes);
    bed.links.linksAt = (geography) => {
      const { links, clientLinks = [] } = this.#topologyAt(geography);
      return [...links, ...clientLinks];
    };
    const onMisuse = (message: string): void =>
      bed.breakBy(adapterError(settings.adapter, message));
    this.#watch = new RoleWatch(bed, {
      hosts: () => this.#hosts(),
      onRedundant: () => void this.#attempt("sampling", () => this.#network.sample()),
      onMisuse,
    });
    this.#users = new ExternalClients(bed, this.#watch, { ...this.#servers(), onMisuse });
    mkdirSync(bed.real.privateDir, { recursive: true, mode: 0o700 });
  }

  /** Call it once the bed is up, when the proxy's name is known. */
  toRig(): Rig {
    const { adapter, spec } = this.#settings;
    const topology = this.#topologyAt(spec);
    const random = forkRandom(spec.seed, "targets");
    return createRig(this.#bed, {
      topology,
      serviceName: adapter.name,
      hosts: () => this.#hosts(),
      resolve: (target: string) =>
        resolveTarget(target, { topology, active: this.#active(), random }),
      node: (name: string) => this.#node(name),
      ...this.#users.rigMembers(),
      audit: () => this.#network.report(),
      clients: () => this.#clients(),
      roundTrips: (link: string, count: number) => this.#roundTrips(link, count),
      teardown: () => this.teardown(),
      terminate: (...names: readonly string[]) => terminate(names, this.#bed),
      clocks: this.#settings.clocks.of(this.#bed),
      dataFiles: dataFilesOf((name) => this.#node(name), this.#settings.devices, this.#openedAt),
      ...this.#settings.devices.membersOf(this.#bed),
    });
  }

  async prepare(): Promise<void> {
    const { adapter } = this.#settings;
    await this.#network.listen([...adapter.ports, ...this.#clients().map(({ port }) => port)]);
    this.#opened = await adapter.open({
      options: this.#settings.spec.options as AdapterOptions,
      version: this.#settings.version,
      hasDevices: this.#settings.devices.isUsed,
      nodes: this.#nodes,
      node: (name) => this.#node(name),
      restart: async (name) => {
        if (this.#isEnding || !this.#isRunning(name)) return;
        await this.#bed.kill(name);
        await this.#bed.start(name);
      },
    });
    this.#openedAt = Date.now();
  }

  /** A node counts as ready once `untilRedundant` sees its role. */
  start(name: string): Promise<void> {
    return this.#spawn(this.#node(name));
  }

  async restart(name: string): Promise<void> {
    this.#watch.roles.take(name, null);
    await this.start(name).catch((error: unknown) => {
      throw adapterError(this.#settings.adapter, error);
    });
    this.#bed.report("started", { process: name, life: this.#bed.processes.lives(name) });
  }

  async untilRedundant(signal: AbortSignal | undefined): Promise<void> {
    const driver = this.#driver;
    for (const node of this.#nodes) {
      const isWitness = !this.#settings.adapter.nodes.includes(node.name);
      this.#watch.add(node.name, { isWitness, open: () => this.#connect(node) });
      // A cluster that stays up writes no report, and its events would grow without limit.
      if (this.#settings.isKept !== true) this.#followLog(node);
    }
    this.#watch.startRecording();
    void this.#repeat("sampling", SAMPLE_EVERY_MS, async () => {
      if (this.#users.load?.isWarmingUp === true) await this.#network.sample();
    });
    void this.#repeat("supervise", POLL_MS, async () => driver.supervise?.());
    const until = async (isDone: () => boolean | Promise<boolean>): Promise<void> => {
      while (!(await isDone())) {
        signal?.throwIfAborted();
        await this.#throwIfStartFailed();
        await this.#bed.until(this.#bed.now() + POLL_MS * 1_000);
      }
    };
    await until(this.#untilSuccess("form", async () => driver.form?.()));
    const setUp = (): Promise<void> => inTime(async () => driver.setUp?.());
    await until(() => this.#watch.isRedundant() && this.#attempt("setUp", setUp));
    // The set-up may have changed the roles.
    const setUpAt = this.#bed.now() + 3 * POLL_MS * 1_000;
    await until(() => this.#watch.isCurrent(setUpAt) && this.#watch.isRedundant());
  }

  /** Site faults and sweeps expect the primary at site a, whichever node won the first election. */
  async placeLeader(): Promise<void> {
    const { adapter, spec } = this.#settings;
    const leader = this.#watch.roles.primary;
    const first = adapter.nodes[0] ?? "";
    if (this.#watch.roles.hasPeers) return;
    if (leader === null || leader === first || !adapter.nodes.includes(leader)) return;
    this.#firstLeader = leader;
    await this.#bed.links.move(spec);
    this.#bed.report("placed", { leader, first });
  }

  #followLog({ name }: AdapterNode): void {
    const tail = new LogTail(join(this.#bed.real.runDir, `${name}.stderr`));
    void this.#repeat(`log of ${name}`, POLL_MS, async () => {
      const at = this.#bed.now();
      for (const line of tail.take(at))
        this.#bed.log.add({ at, source: `server ${name}`, what: "log", process: name, line });
    });
  }

  /** Repeats `act` in the background, so that a start can fail while it hangs. */
  #untilSuccess(source: string, act: () => Promise<unknown>): () => boolean {
    let isDone = false;
    this.#errors.set(source, "has not returned");
    void (async () => {
      while (!this.#isEnding && !(await this.#attempt(source, act))) await pause(4 * POLL_MS);
      isDone = true;
    })();
    return () => isDone;
  }

  #hosts(): readonly HostView[] {
    const isStalled = this.#users.isStalled();
    return this.#bed.plan.topology.hosts.map((host) => {
      const alive = this.#bed.alive(host);
      const derived = alive ? this.#watch.roles.of(host) : null;
      const runs = host === this.#watch.roles.primary && isServing(derived);
      return { host, alive, derived, right: null, runs, suspended: runs && isStalled };
    });
  }

  #active(): string | null {
    const { primary } = this.#watch.roles;
    return primary !== null && this.#bed.alive(primary) ? primary : null;
  }

  #servers(): Omit<Servers, "onMisuse"> {
    const { adapter, scenario, probePeriodMs } = this.#settings;
    const { links, topology } = this.#bed.plan;
    const reach = (site: SiteName | null, name: string): Address => {
      const from = site === null ? null : clientsAt(site);
      const link = links.find((link) => link.dialler === from && link.listener === name);
      return { address: (link?.listen ?? this.#node(name)).address, port: clientPortOf(adapter) };
    };
    const delays = topology.clientLinks?.map(({ delayMs = 0 }) => delayMs) ?? [];
    return {
      scenario,
      probePeriodMs,
      options: this.#options,
      operations: operationsOfAdapter(adapter),
      servedBy: servedByOf(adapter, this.#options),
      nodes: adapter.nodes,
      failoverMs: failoverMsOfAdapter(adapter, this.#options),
      roundTripMs: () => 2 * Math.max(0, ...delays),
      reach,
      connect: (name, { address }) => this.#connect(this.#node(name), address),
      isRefusal: (error) => this.#driver.isRefusal?.(error),
      endpoint: (site) => ({ address: () => reach(site, this.#users.entry) }),
      onBaseline: () => this.#network.checkClients(),
    };
  }

  #connect(node: AdapterNode, address = node.address): NodeClient | Promise<NodeClient> {
    return this.#driver.connect(node, address);
  }

  #clients(): readonly ClientAddress[] {
    const { adapter } = this.#settings;
    const port = clientPortOf(adapter);
    return adapter.nodes.map((site) => ({ site, address: this.#node(site).address, port }));
  }

  #topologyAt(geography: Geography): Topology {
    return topologyOf(membersOfAdapter(this.#settings.adapter, geography, this.#firstLeader));
  }

  async #roundTrips(id: string, count: number): Promise<readonly number[]> {
    const link = this.#bed.plan.links.find((link) => link.id === id);
    invariant(link !== undefined, "round trips are measured on a link of the cluster");
    const { linksAt, geography } = this.#bed.links;
    const { delayMs = 0 } = linksAt(geography).find((link) => link.id === id) ?? link;
    // A greeting crosses the link only once, so another port of the same two nodes stands in.
    const targets = [link, ...this.#bed.plan.links]
      .filter(({ dialler, listener }) => dialler === link.dialler && listener === link.listener)
      .map((own) => this.#bed.links.probeTargetOf(own.id));
    return roundTripsOf(
      targets.find((target) => !onlyGreets(target)) ?? this.#bed.links.probeTargetOf(id),
      count,
      2 * delayMs,
    );
  }

  async teardown(): Promise<readonly string[]> {
    if (this.#isEnding) return this.#bed.teardown();
    this.#isEnding = true;
    this.#users.close();
    this.#watch.close();
    this.#network.close();
    const left = [...(await this.#bed.teardown())];
    left.push(...(await this.#settings.devices.close()));
    rmSync(this.#settings.dataDir, { recursive: true, force: true, maxRetries: 3 });
    const error = this.#errors.get("close");
    return error === undefined ? left : [...left, `the adapter (${error})`];
  }

  /** The bed's teardown calls it once the nodes have stopped, and before it looks for leftovers. */
  async closeDriver(): Promise<void> {
    await this.#attempt("close", () => inTime(async () => this.#opened?.close?.()));
  }

  get #options(): AdapterOptions {
    return this.#settings.spec.options as AdapterOptions;
  }

  get #driver(): Driver {
    invariant(this.#opened !== null, "the adapter is opened before its nodes start");
    return this.#opened;
  }

  #node(name: string): AdapterNode {
    const node = this.#nodes.find((node) => node.name === name);
    if (node === undefined) throw new Error(`there is no node "${name}"`);
    return node;
  }

  #isRunning(name: string): boolean {
    return this.#bed.alive(name) && !this.#bed.isPaused(name);
  }

  async #spawn(node: AdapterNode): Promise<void> {
    const { adapter, devices, clocks, env } = this.#settings;
    const how = { env, prefix: clocks.prefixOf(node.name) };
    const build = (): readonly string[] => inFolder(this.#driver.command(node), node, adapter, how);
    await this.#bed.processes.spawn({
      name: node.name,
      command: await devices.commandOf(node, this.#bed, build),
      // Variables such as PGHOST or ETCD_DATA_DIR could point a node at the user's real data.
      env: { PATH: pathOf(adapter, this.#settings.env), HOME: node.dir },
      stderrFile: join(this.#bed.real.runDir, `${node.name}.stderr`),
    });
  }

  async #throwIfStartFailed(): Promise<void> {
    const exit = this.#bed.exits().find(({ expected }) => !expected);
    if (exit !== undefined) {
      const { name, stderrFile } = this.#bed.processes.child(exit.process);
      const how = exit.signal ?? `status ${exit.status}`;
      const message = `${name} exited with ${how} during startup: ${causeIn(stderrFile)}`;
      throw new HarnessError("PROCESS_EXITED", message, { hint: `Read ${stderrFile}.` });
    }
    const startMs = startMsOf(this.#settings.adapter, this.#options);
    if (this.#bed.now() < startMs * 1_000) return;
    const states = [
      this.#watch.describe(),
      ...[...this.#errors].map(([source, error]) => `${source}: ${error}`),
    ];
    const message = `not redundant within ${startMs} ms: ${states.join("; ")}`;
    const isApart = this.#nodes.length > 1 && !(await this.#network.hasPeerTraffic());
    const advice = isApart ? START_ADVICE.apart : START_ADVICE.roles;
    throw new HarnessError("PROCESS_NOT_READY", message, {
      hint: `${advice} The adapter's \`startMs\` sets the limit. Read the nodes' logs in ${this.#bed.real.runDir}.`,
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
}
