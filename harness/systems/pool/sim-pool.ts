/** A pool in the simulator. */
import { invariant } from "../../../node/core/invariant.ts";
import type { PoolMessage } from "../../../node/core/pool/messages.ts";
import { poolTiming } from "../../../node/core/pool/timing.ts";
import { encodePoolMessage, parsePoolMessage } from "../../../node/wire/pool.ts";
import { planAddresses } from "../../bed/local/address-plan.ts";
import type { AnyLink, SimLink } from "../../bed/sim/link.ts";
import { SimBed, type SimBedOptions } from "../../bed/sim/sim-bed.ts";
import { parcelOf, type SimProcess, type World } from "../../bed/sim/world.ts";
import type { ClusterSpec } from "../../rig/rig.ts";
import { joinSwitch, linkMaker } from "../pair/sim/cluster.ts";
import { createWorld } from "../pair/sim/start-sim.ts";
import { createSimSwitch } from "../vm/sim/sim-switch.ts";
import { poolConfigOf, poolMembersOf } from "./options.ts";
import { PoolView } from "./pool-view.ts";
import { SimPoolProcess } from "./sim-process.ts";

const CODEC = { encode: encodePoolMessage, parse: parsePoolMessage };

class SimPool extends SimBed {
  readonly #view = new PoolView(this);

  isRedundant(): boolean {
    return this.#view.isWhole();
  }
}

export function startSimPool(spec: ClusterSpec, options: SimBedOptions): SimBed {
  const config = poolConfigOf(spec);
  const { topology, vms } = planAddresses(1, poolMembersOf(spec));
  const world = createWorld(spec, { hosts: topology.hosts, vms, bed: () => bed });
  const links = new Map<string, AnyLink>();
  const ready = (name: string) => (): void => {
    for (const link of links.values()) link.ready(name);
  };
  const nodes = new Map(
    [...topology.hosts, ...topology.services].map((name) => {
      const source = `${topology.roles?.[name] ?? "host"} ${name}`;
      return [name, new SimPoolProcess(world, { name, source, spec, config, ready: ready(name) })];
    }),
  );
  const switches = new Map(
    topology.switches.map((name, index) => [
      name,
      createSimSwitch(world, { name, site: index + 1, vms, ready: ready(name) }),
    ]),
  );
  const timing = { redial: poolTiming(config.timeout).heartbeat };
  const makeLink = linkMaker(world, { spec, topology, timing });
  for (const name of topology.links) {
    const [dialler, peer] = [nodes.get(name.dialler), nodes.get(name.listener)];
    const lan = switches.get(name.listener);
    invariant(dialler !== undefined, "only hosts dial");
    if (lan !== undefined) links.set(name.id, joinSwitch(world, makeLink(name), { dialler, lan }));
    if (peer !== undefined) links.set(name.id, joinPeers(world, makeLink(name), dialler, peer));
  }
  const processes = new Map<string, SimProcess>([...nodes, ...switches]);
  const bed: SimBed = new SimPool(world, { topology, processes, links, switches }, options);
  for (const process of processes.values()) process.start();
  return bed;
}

function joinPeers(
  world: World,
  link: SimLink<PoolMessage, PoolMessage>,
  dialler: SimPoolProcess,
  listener: SimPoolProcess,
): AnyLink {
  link.attach(
    dialler.attachPeer(listener.name, (conn, message) =>
      link.sendForward(conn, parcelOf(world, message, CODEC)),
    ),
    listener.attachPeer(dialler.name, (conn, message) =>
      link.sendBackward(conn, parcelOf(world, message, CODEC)),
    ),
  );
  return link;
}
