/**
 * Tracks the primary, health and clients of a stack, the running services of a compose file.
 * start.ts makes it into a rig, the object through which faults and the scenario runner control it.
 * The bed (`ContainerBed`) owns the containers and their network.
 */

import type { ContainerBed } from "../../bed/containers/bed.ts";
import { notReady } from "../../bed/containers/engine/start-up.ts";
import { flowsBetween } from "../../bed/containers/network/flows.ts";
import { faultsOf } from "../../check/shared/events.ts";
import { networkOwner } from "../../docker/file/deployment.ts";
import {
  behindPublished,
  CLIENT_NODES,
  JOB_HINT,
  nodesNamed,
  type Stack,
  type StackNode,
} from "../../docker/file/stack.ts";
import type { Micros } from "../../record/types.ts";
import { type Address, type ReusableDeployment, TIMEOUT_MS } from "../../rig/connection.ts";
import type { Spare, StartContext } from "../../rig/definition.ts";
import {
  type ClientAddress,
  createRig,
  type HostView,
  type Rig,
  type SiteName,
  type SystemSpec,
  type Topology,
  type Workload,
  type WorkloadSpec,
} from "../../rig/rig.ts";
import { resolveTarget } from "../../rig/targets.ts";
import { ExternalClients } from "../../servers/external/clients.ts";
import { RoleWatch } from "../../servers/external/watch.ts";
import { HarnessError } from "../../support/errors.ts";
import { inTime } from "../../workload/clients/driver-session.ts";
import { forkRandom } from "../../workload/random/forked-random.ts";
import { writeOriginOf } from "../../workload/traits.ts";
import { containerFaults } from "./container-faults.ts";
import { reportFindings } from "./findings.ts";
import { FreshCopy } from "./fresh-copy.ts";
import { lateJobsAmong, possibleJobs } from "./jobs.ts";
import { StackServers } from "./servers.ts";
import { optionsOf } from "./setup/options.ts";
import {
  NO_PRIMARY,
  NO_PRIMARY_HINT,
  refuseProxyAsPrimary,
  requireNodes,
  topologyOf,
} from "./setup/topology.ts";
import { watchServices } from "./stability.ts";
import { NO_DEVICES } from "./volumes/choice.ts";
import { Volumes } from "./volumes/volumes.ts";

const TICK_MS = 50;
/** A primary that changes later than this after the start has been disturbed. */
const STEADY_US = 500_000;

/** Beds whose containers keep running between two runs. A `Spare` passes one to the next run. */
export const PARKED = new WeakMap<object, ContainerBed>();

interface StackStart {
  readonly stack: Stack;
  readonly spec: SystemSpec;
  readonly context: StartContext;
  /** Starts a second copy of the stack. */
  readonly startCopy: (context: StartContext) => Promise<Rig>;
}

export class StackSystem {
  readonly volumes: Volumes;
  readonly #context: StartContext;
  readonly #bed: ContainerBed;
  readonly #stack: Stack;
  readonly #spec: SystemSpec;
  /** Once the stack is ready, without the services that completed during the start-up. */
  #topology: Topology;
  readonly #watch: RoleWatch;
  readonly #servers: StackServers;
  readonly #clients: ExternalClients;
  readonly #copy: FreshCopy;
  /** The node that the option `primary` names, unless its role can be followed. */
  #named: string | null;
  #addresses: readonly ClientAddress[] = [];
  /** Those that were running when the load began. */
  #possibleJobs: readonly StackNode[] = [];
  #timer: NodeJS.Timeout | undefined;

  constructor(bed: ContainerBed, { stack, spec, context, startCopy }: StackStart) {
    const { containers, setup } = bed;
    const options = optionsOf(spec);
    const { primary } = options;
    this.#context = context;
    this.#bed = bed;
    this.#stack = stack;
    this.#spec = spec;
    this.#topology = setup.topology;
    this.#named = primary === undefined ? null : (requireNodes(stack, primary)[0]?.name ?? null);
    this.#watch = new RoleWatch(bed, {
      hosts: () => this.#hosts(),
      isHealthy: () =>
        containers.all.every((container) => containers.isReady(container)) && !bed.links.hasCuts,
      onMisuse: (message) => this.#servers.onMisuse(message),
    });
    const deployment: ReusableDeployment = {
      identity: bed.project,
      redact: stack.redact,
      startCopy: () => this.#copy.start(),
      slots: {
        clients: () => this.#parallelClients(),
        report: (found) => bed.report("capacity", found),
      },
    };
    this.#copy = new FreshCopy(context, startCopy);
    this.volumes = new Volumes(bed, stack, spec.seed, context);
    this.#servers = new StackServers(bed, this.#watch, { ...context, stack, spec, deployment });
    this.#clients = new ExternalClients(bed, this.#watch, this.#servers);
  }

  /** Waits for the client's ports and the roles, once the services are healthy. */
  async untilReady(deadline: Micros): Promise<void> {
    const bed = this.#bed;
    const watch = this.#watch;
    const limit = `within ${bed.setup.startMs / 1_000} s`;
    for (const { node, port } of this.#servers.targets) {
      while ((await bed.network.tryPort(CLIENT_NODES.a, node.name, port)) !== null) {
        const container = bed.containers.of(node.name);
        if (container.isFinished)
          throw await notReady(bed, container, "exited with status 0, but is in the client's URL");
        const crashed = bed.exits().find(({ expected }) => !expected)?.process;
        if (crashed !== undefined)
          throw await notReady(bed, bed.containers.of(crashed), "did not stay up");
        if (bed.now() > deadline)
          throw await notReady(bed, container, `did not listen on port ${port} ${limit}`, {
            isTimeout: true,
          });
        await bed.until(bed.now() + 1_000 * TICK_MS);
      }
    }
    this.#servers.watchKnown();
    this.#timer = setInterval(() => this.#servers.watchKnown(), TICK_MS).unref();
    await this.#untilSteady(deadline, limit);
    await this.#promoteNamed(deadline, limit);
    this.#topology = topologyOf(this.#stack, this.#spec, bed.containers.finished);
    this.#addresses = await this.#forwardPorts();
    this.#possibleJobs = possibleJobs(bed, this.#stack);
    watch.startRecording();
  }

  toRig(seed: number): Rig {
    const bed = this.#bed;
    const random = forkRandom(seed, "targets");
    return createRig(bed, {
      topology: this.#topology,
      serviceName: this.#stack.name,
      hosts: () => this.#hosts(),
      resolve: (target: string) => this.#resolve(target, random),
      ...this.#clients.rigMembers(),
      isServed: () => this.#isServed(),
      firstWarmUpMs: () => bed.firstWarmUpMs,
      readLogs: () => bed.readLogs(),
      startWorkload: this.#startLoad.bind(this),
      terminate: (...nodes: readonly string[]) => bed.terminate(...nodes),
      crash: (...nodes: readonly string[]) => bed.crash(...nodes),
      audit: async (name: string) => {
        if (name === "divergence-at-end") await this.#watchEnd();
        await reportFindings(bed, this.#stack, this.#doubts(), this.volumes.isUsed);
      },
      containers: containerFaults(bed, this.#stack, this.volumes),
      ...(this.volumes.isUsed
        ? { cutPower: (...nodes: readonly string[]) => this.volumes.cutPower(nodes) }
        : { withoutDevices: NO_DEVICES }),
      clients: () => this.#addresses,
      tunnel: (site: SiteName, to: Address) => this.#servers.tunnel(site, to),
      services: this.#servers.endpoint("a").services,
      teardown: () => this.teardown(this.#context.spare),
    });
  }

  /** @param spare gets the running containers, which are otherwise removed */
  async teardown(spare?: Spare): Promise<readonly string[]> {
    clearInterval(this.#timer);
    this.#watch.close();
    this.#clients.close();
    const bed = this.#bed;
    const left = await this.#copy.stop();
    // Later runs get ordinary volumes, which are faster.
    if (spare === undefined || this.volumes.isUsed)
      return [...left, ...(await bed.teardown()), ...(await this.volumes.close())];
    const { all, finished } = bed.containers;
    const withoutVolume = all.flatMap(({ node, hasVolume }) => (hasVolume ? [] : node.name));
    spare.parked = { finished, withoutVolume, teardown: () => bed.teardown() };
    PARKED.set(spare.parked, bed);
    await bed.park();
    return left;
  }

  /** Also records the length of the warm-up, and the traffic until the end of the baseline. */
  async #startLoad(spec: WorkloadSpec, onProgress?: (line: string) => void): Promise<Workload> {
    const bed = this.#bed;
    const startedAt = bed.now();
    const origin = writeOriginOf(spec.workload);
    const [receiver] = origin
      ? nodesNamed(this.#stack, behindPublished(this.#stack, origin).address)
      : [];
    if (receiver !== undefined) bed.report("write-receiver", { service: receiver.name });
    const load = await this.#clients.rigMembers().startWorkload(spec, onProgress);
    this.#possibleJobs = this.#possibleJobs.filter(
      ({ name }) => !bed.containers.of(name).isFinished,
    );
    const { idle, network } = bed;
    if (idle === null) return load;
    const before = await network.flows();
    const fromUs = bed.now();
    let baselineAt = fromUs;
    const phase: Workload["phase"] = async (name) => {
      if (name === "calm") await this.volumes.sync();
      await load.phase(name);
      if (name === "calm") baselineAt = bed.now();
      if (name !== "fault") return;
      bed.firstWarmUpMs ??= (baselineAt - startedAt) / 1_000;
      const loaded = flowsBetween(before, await network.flows());
      bed.report("traffic", { ...idle, fromUs, toUs: bed.now(), loaded });
    };
    return { ...load, phase };
  }

  /** Records the crash loops, and the jobs that ended under the load. */
  async #watchEnd(): Promise<void> {
    const { signal, onProgress } = this.#context;
    await watchServices(this.#bed, this.#spec, signal);
    const onWait = (line: string): void => onProgress?.(line, true);
    const services = await lateJobsAmong(this.#possibleJobs, this.#bed, this.#copy, onWait);
    if (services.length > 0) this.#bed.report("late-jobs", { services });
  }

  async #untilSteady(deadline: Micros, limit: string): Promise<void> {
    const { containers } = this.#bed;
    const hasCrashed = (): boolean => this.#bed.exits().some(({ expected }) => !expected);
    while (await this.#bed.waitFor(() => this.#watch.isRedundant() || hasCrashed(), deadline)) {
      if (hasCrashed()) break;
      const { primary } = this.#watch.roles;
      const isDisturbed = (): boolean =>
        !this.#watch.isRedundant() || this.#watch.roles.primary !== primary;
      if (!(await this.#bed.waitFor(isDisturbed, this.#bed.now() + STEADY_US))) return;
    }
    const culprit = containers.all.find((container) => !containers.isReady(container));
    const lapse = culprit?.check === null ? "did not stay up" : "did not stay healthy";
    if (culprit !== undefined) throw await notReady(this.#bed, culprit, lapse);
    const message = `the services did not settle ${limit} on one primary with ready standbys (${this.#servers.redact(this.#watch.describe())})`;
    const hint = "Check the client's URL, and the services' logs in the run folder.";
    throw new HarnessError("PROCESS_NOT_READY", message, { hint });
  }

  /**
   * Makes the node in the option `primary` the primary, if the protocol can promote one. From then
   * on, the harness follows whichever node is the primary.
   */
  async #promoteNamed(deadline: Micros, limit: string): Promise<void> {
    const { members, protocol } = this.#servers;
    const { roles } = this.#watch;
    const named = members.get(this.#named ?? "");
    if (named !== undefined && protocol?.promote !== undefined && roles.primary !== this.#named) {
      const ordered = [named, ...[...members.values()].filter((member) => member !== named)];
      const all = ordered.map(({ node }) => this.#servers.reach(null, node.name));
      // If it fails, the verdict says that the named node was not the primary.
      await inTime(async () => protocol.promote?.(await Promise.all(all)), 10_000).catch(
        () => undefined,
      );
      await this.#bed.waitFor(() => roles.primary === this.#named, this.#bed.now() + 2_000_000);
      await this.#untilSteady(Math.max(deadline, this.#bed.now() + 10_000_000), limit);
    }
    if (roles.primary === this.#named) this.#named = null;
  }

  /**
   * Forwards local ports in place of the file's published ones. Their connections count as those of
   * a client at site a.
   */
  async #forwardPorts(): Promise<readonly ClientAddress[]> {
    const stack = this.#stack;
    const topology = this.#topology;
    const { network } = this.#bed;
    const declared = stack.nodes.flatMap((node) =>
      !topology.hosts.includes(node.name) || networkOwner(stack, node).networks.length === 0
        ? []
        : node.ports.map((port) => ({ node, port })),
    );
    const all = [...this.#servers.targets, ...declared];
    const unique = new Map(all.map((target) => [`${target.node.name}:${target.port}`, target]));
    return Promise.all(
      [...unique.values()].map(async ({ node: { name }, port }) => ({
        ...(await network.forward(CLIENT_NODES.a, name, port)),
        site: name,
      })),
    );
  }

  /**
   * As many as the probe keeps waiting during an outage. None without a fault, or while a service is
   * down, which rightly costs capacity.
   */
  #parallelClients(): number {
    const periodUs = this.#clients.load?.probeStatus()?.periodUs ?? Number.POSITIVE_INFINITY;
    const applies = faultsOf(this.#bed.events()).length > 0 && this.#watch.isRedundant();
    return applies ? Math.floor((1_000 * TIMEOUT_MS) / periodUs) : 0;
  }

  #primary(): string | null {
    return this.#named ?? this.#watch.roles.primary;
  }

  #doubts(): readonly string[] {
    if (this.#named === null || !this.#servers.members.has(this.#named)) return [];
    return [`the option primary names ${this.#named}, which was not the primary at the start`];
  }

  #resolve(target: string, random: { below(limit: number): number }): string {
    const topology = this.#topology;
    const { containers } = this.#bed;
    const { hosts, sites } = topology;
    const finished = containers.finished.find((job) => target.split(/[>/]/, 2).includes(job));
    if (finished !== undefined) {
      const message = `${finished} exited with status 0 before the first fault, so no fault can hit it`;
      throw new HarnessError("BAD_SCENARIO", message, { hint: JOB_HINT });
    }
    if (hosts.includes(target)) return target;
    refuseProxyAsPrimary(this.#stack, this.#spec, [target]);
    const primary = this.#primary();
    if (primary === null && (target === "active" || target === "standby"))
      throw new HarnessError("BAD_SCENARIO", NO_PRIMARY, { hint: NO_PRIMARY_HINT });
    const { nodes, roles } = this.#watch;
    const meant = {
      standby: (node: string) =>
        node !== primary &&
        ["standby", "peer"].includes(roles.of(node) ?? "") &&
        !nodes.get(node)?.isWitness,
      "site-a": (node: string) => sites?.[node] === "a",
      "site-b": (node: string) => sites?.[node] === "b",
    }[target];
    const active = primary !== null && this.#bed.alive(primary) ? primary : null;
    if (meant === undefined) return resolveTarget(target, { topology, active, random });
    const found = hosts.find(meant);
    if (found !== undefined) return found;
    const hint = `Name a service: ${hosts.join(", ")}.`;
    throw new HarnessError("BAD_SCENARIO", `there is no "${target}" now`, { hint });
  }

  #isServed(): boolean {
    if (this.#clients.load !== null) return !this.#clients.isStalled();
    return this.#topology.hosts.some((host) => this.#bed.alive(host));
  }

  #hosts(): readonly HostView[] {
    const { containers } = this.#bed;
    const { roles } = this.#watch;
    const { members } = this.#servers;
    // A job can complete as late as the warm-up.
    const hosts = this.#topology.hosts.filter((host) => !containers.of(host).isFinished);
    return hosts.map((host) => {
      const container = containers.of(host);
      const alive = container.isRunning;
      const whenReady = container.check === null ? "running" : "healthy";
      const role = roles.of(host) ?? (members.has(host) ? "waiting" : whenReady);
      const isUnwell = container.health === "unhealthy" || container.isPaused;
      const state =
        isUnwell || (role === whenReady && !containers.isReady(container)) ? "waiting" : role;
      const runs = alive && host === this.#primary();
      const derived = alive ? state : null;
      return { host, alive, derived, right: null, runs, suspended: runs && !this.#isServed() };
    });
  }
}
