/**
 * Builds a simulated pair: its hosts, quorum services and switches, and the links between them.
 * start-sim.ts calls `buildCluster`. A `World` holds the simulation's clock, seed and log, and a
 * `Watch` checks the invariants of one VM.
 */

import { Reservations } from "../../../../node/core/admission/reservations.ts";
import { invariant } from "../../../../node/core/invariant.ts";
import type { HostConfig, PathConfig } from "../../../../node/core/pair/contract/contract.ts";
import type { PeerFrame } from "../../../../node/core/pair/contract/frames.ts";
import type {
  QuorumAnswer,
  QuorumFrame,
  QuorumRequest,
} from "../../../../node/core/quorum/messages.ts";
import type { TrunkFrame } from "../../../../node/core/switch/frames.ts";
import type { Timing } from "../../../../node/core/timing.ts";
import { ABI_VERSION } from "../../../../node/machine/abi.ts";
import type { MachineFactory } from "../../../../node/ports/machine.ts";
import { encodePeerFrame, parsePeerFrame } from "../../../../node/wire/peer.ts";
import { encodeQuorumRequest, parseQuorumRequest } from "../../../../node/wire/quorum.ts";
import { topologyOf } from "../../../bed/local/address-plan.ts";
import type { AnyLink, SimLink } from "../../../bed/sim/link.ts";
import type { SimBed } from "../../../bed/sim/sim-bed.ts";
import { parcelOf, type SimProcess, type World } from "../../../bed/sim/world.ts";
import { isErratic, simulatedTraitsOf } from "../../../guests/guest.ts";
import { guestOf } from "../../../guests/registry.ts";
import { vmName } from "../../../record/by-vm.ts";
import type { ClusterSpec, LinkName, Topology } from "../../../rig/rig.ts";
import { timingOf } from "../../../rig/sites.ts";
import { noHost } from "../../../rig/targets.ts";
import { DivergenceMeter } from "../../../vm/divergence/meter.ts";
import { joinSwitch, type LinkMaker, linkMaker, type Outlet } from "../../../vm/sim/links.ts";
import { SimSwitch, type TrunkLink } from "../../../vm/sim/sim-switch.ts";
import { type Vm, vmNamesOf, vmsOf, volumesOf } from "../../../vm/vms.ts";
import type { SitesWatch } from "../invariants/sites.ts";
import { UNWATCHED, type Watch } from "../invariants/watch.ts";
import { drConfigOf, HOSTS, pairMembersOf, recoveryHostsOf } from "../members.ts";
import { withCopyAge } from "./copy-age.ts";
import { type MakeCore, metered } from "./core.ts";
import { joinWan } from "./host-ends.ts";
import { groupHosts, groupLinks, type HostGroup, worldOfVm } from "./host-group.ts";
import { SimHost } from "./sim-host.ts";
import { SimQuorum } from "./sim-quorum.ts";

/** One VM on both hosts. */
interface SimVm {
  readonly world: World;
  readonly watch: Watch;
  readonly hosts: ReadonlyMap<string, SimHost>;
}

export interface Cluster {
  readonly topology: Topology;
  readonly timing: Timing;
  readonly hosts: ReadonlyMap<string, HostGroup>;
  readonly vms: readonly SimVm[];
  readonly services: ReadonlyMap<string, SimQuorum>;
  /** One per site, in site order. */
  readonly switches: ReadonlyMap<string, SimSwitch>;
  /** By name, in the order hosts, services, switches. */
  readonly processes: ReadonlyMap<string, SimProcess>;
  readonly links: ReadonlyMap<string, AnyLink>;
}

export interface ClusterOptions {
  readonly spec: ClusterSpec;
  /** Null for a simulated native program. */
  readonly factory: MachineFactory | null;
  readonly makeCore: MakeCore;
  readonly watchOf: (world: World, hosts: SimVm["hosts"]) => Watch;
  readonly sites: SitesWatch;
  readonly exited: (process: string, status: number) => void;
}

export function buildCluster(bed: SimBed, options: ClusterOptions): Cluster {
  const { world } = bed;
  const { spec } = options;
  const topology = topologyOf(pairMembersOf(spec));
  const timing = timingOf(spec);
  const ready = (name: string): void => bed.ready(name);
  const vms = buildVms(world, { ...options, topology, timing, ready });
  const hosts = new Map(
    [...HOSTS, ...recoveryHostsOf(topology)].map((name) => [name, groupHosts(vmsOn(name, vms))]),
  );
  const watch = {
    recorded(service: string): void {
      for (const vm of vms) vm.watch.recorded(service);
    },
  };
  const services = new Map(
    topology.services.map((name): [string, SimQuorum] => [
      name,
      new SimQuorum(world, { name, confirmAfterRestart: spec.confirmAfterRestart, watch }),
    ]),
  );
  const switches = new Map(
    topology.switches.map((name, index): [string, SimSwitch] => {
      const own = { name, site: index + 1, vms: vmNamesOf(spec), ready: () => ready(name) };
      return [name, new SimSwitch(world, own)];
    }),
  );
  const makeLink = linkMaker(world, { spec, topology, timing });
  const links = topology.links.map((name) =>
    join(world, makeLink, { name, hosts, vms, services, switches }),
  );
  const processes = [...hosts.values(), ...services.values(), ...switches.values()];
  return {
    topology,
    timing,
    hosts,
    vms,
    services,
    switches,
    processes: new Map(processes.map((process) => [process.name, process])),
    links: new Map(links.map((link) => [link.id, link])),
  };
}

/** One VM's part of a host. @throws HarnessError BAD_SCENARIO if there is no such host */
export function hostOf({ vms, topology }: Cluster, name: string, vm: string = vmName(0)): SimHost {
  const host = vms.find(({ world }) => world.vm === vm)?.hosts.get(name);
  if (host === undefined) throw noHost(name, topology);
  return host;
}

function buildVms(
  shared: World,
  options: ClusterOptions &
    Pick<Cluster, "topology" | "timing"> & { readonly ready: (host: string) => void },
): readonly SimVm[] {
  const { spec, topology, timing, factory } = options;
  const reserved = new Map<string, Reservations>(
    HOSTS.map((name) => [name, new Reservations(spec.hardware?.[name] ?? {})]),
  );
  const vms = vmsOf(spec).map((vm): SimVm => {
    const world = topology.vms === undefined ? shared : worldOfVm(shared, vm.vm);
    const hosts = new Map<string, SimHost>();
    const pair = new Map<string, SimHost>();
    const watch = options.watchOf(world, pair);
    const names = [...HOSTS, ...recoveryHostsOf(topology)];
    const meter = new DivergenceMeter(names, (sample) =>
      world.log.report("harness", "divergence", sample),
    );
    const now = (): number => world.clock.now();
    const makeCore = metered(withCopyAge(options.makeCore, now), meter, now);
    for (const name of names) {
      const isPaired = topology.hosts.includes(name);
      const config = {
        ...configOf(world, { spec: { ...spec, ...vm }, topology, timing }, name),
        reservations: reserved.get(name),
      };
      const host = new SimHost(world, {
        config,
        factory,
        makeCore,
        watch: isPaired ? watch : UNWATCHED,
        sites: options.sites,
        isErratic: isErratic(guestOf(spec)),
        machines: spec,
        ready() {
          // A host connects once it has opened the files of all its VMs.
          if (vms.every((each) => each.hosts.get(name)?.core() !== null)) options.ready(name);
        },
        exited: (status) => options.exited(name, status),
      });
      hosts.set(name, host);
      if (isPaired) pair.set(name, host);
    }
    return { world, watch, hosts };
  });
  return vms;
}

/** What runs on a host, by VM. Empty if there is no such host. */
function vmsOn(name: string, vms: readonly SimVm[]): ReadonlyMap<string, SimHost> {
  return new Map(
    vms.flatMap(({ world, hosts }) => {
      const host = hosts.get(name);
      return host === undefined ? [] : [[world.vm, host] as const];
    }),
  );
}

/** Both hosts of a simulated pair execute the same guest in the same process. */
const MACHINE = { guest: "kv", abi: ABI_VERSION, engine: "simulated", processor: "simulated" };

function configOf(
  world: World,
  by: Pick<Cluster, "topology" | "timing"> & { readonly spec: ClusterSpec & Vm },
  name: string,
): HostConfig {
  const { spec, topology, timing } = by;
  const peer = HOSTS.find((host) => host !== name);
  invariant(peer !== undefined, "a pair has two hosts");
  const paths = topology.links
    .filter(({ dialler, listener }) =>
      [name, dialler, listener].every((end) => topology.hosts.includes(end)),
    )
    .map(
      ({ channel, dialler }): PathConfig => ({
        id: channel,
        role: channel === "mgmt" ? "mgmt" : "alink",
        dials: dialler === name,
      }),
    );
  return {
    cluster: world.cluster,
    vm: world.vm,
    host: name,
    peer,
    volumes: volumesOf(spec),
    ...drConfigOf(spec, name),
    paths,
    services: paths.length === 0 ? [] : topology.services,
    switches: topology.switches,
    preferred: spec.preferred,
    protect: spec.preferred === name,
    startsUnprotected: spec.startsUnprotected,
    peerLoss: spec.peerLoss,
    policy: spec.policy,
    release: spec.release,
    mismatch: spec.mismatch,
    level: spec.level,
    machine: {
      ...MACHINE,
      processor: spec.hardware?.[name]?.processor ?? MACHINE.processor,
      memoryPages: spec.memoryPages,
    },
    traits: simulatedTraitsOf(guestOf(spec)),
    bootDelay: spec.bootDelayMs,
    timing,
  };
}

function join(
  world: World,
  makeLink: LinkMaker,
  by: Pick<Cluster, "hosts" | "vms" | "services" | "switches"> & { readonly name: LinkName },
): AnyLink {
  const { name, hosts, services, switches } = by;
  const dialler = hosts.get(name.dialler);
  const service = services.get(name.listener);
  const listener = hosts.get(name.listener);
  const lan = switches.get(name.listener);
  if (dialler !== undefined && service !== undefined) {
    return joinService(world, makeLink(name), { dialler, service });
  }
  if (name.channel === "wan") {
    const [from, to] = [name.dialler, name.listener].map((end) => by.vms[0]?.hosts.get(end)?.wan);
    invariant(from !== undefined && to !== undefined, "the WAN joins two hosts");
    return joinWan(world, makeLink(name), { dialler: from, listener: to });
  }
  if (dialler !== undefined && listener !== undefined) {
    return groupLinks(by.vms.map((vm) => joinHosts(vm, makeLink(name, vm.world), name)));
  }
  invariant(lan !== undefined, "hosts, services and switches are all there is");
  if (dialler !== undefined) return joinSwitch(world, makeLink(name), { dialler, lan });
  const first = switches.get(name.dialler);
  invariant(first !== undefined, "hosts and switches dial");
  const trunk: TrunkLink = makeLink<TrunkFrame, TrunkFrame>(name);
  trunk.attach(first.attachTrunk("dialler", trunk), lan.attachTrunk("listener", trunk));
  return trunk;
}

function joinHosts(
  { world, hosts }: SimVm,
  link: SimLink<PeerFrame, PeerFrame>,
  by: LinkName,
): AnyLink {
  const codec = { encode: encodePeerFrame, parse: parsePeerFrame };
  const forward: Outlet<PeerFrame> = {
    send: (conn, frame) => link.sendForward(conn, parcelOf(world, frame, codec)),
    close: (conn) => link.close("dialler", conn),
  };
  const backward: Outlet<PeerFrame> = {
    send: (conn, frame) => link.sendBackward(conn, parcelOf(world, frame, codec)),
    close: (conn) => link.close("listener", conn),
  };
  const { channel } = by;
  const dialler = hosts.get(by.dialler);
  const listener = hosts.get(by.listener);
  invariant(dialler !== undefined && listener !== undefined, "a VM is on both hosts");
  link.attach(dialler.attachPath(channel, forward), listener.attachPath(channel, backward));
  return link;
}

function joinService(
  world: World,
  link: SimLink<QuorumFrame<QuorumRequest>, QuorumFrame<QuorumAnswer>>,
  by: { readonly dialler: HostGroup; readonly service: SimQuorum },
): AnyLink {
  const codec = { encode: encodeQuorumRequest, parse: parseQuorumRequest };
  const outlet: Outlet<QuorumFrame<QuorumRequest>> = {
    send: (conn, frame) => link.sendForward(conn, parcelOf(world, frame, codec)),
    close: (conn) => link.close("dialler", conn),
  };
  const end = by.service.attach(by.dialler.name, link);
  link.attach(by.dialler.attachService(by.service.name, outlet), end);
  return link;
}
