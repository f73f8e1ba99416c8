/**
 * Starts a pool (Level 1) in the simulator: its hosts, shared storage, switches and links.
 * `startSimPool` returns a rig, the object through which faults and the scenario runner control it.
 */

import { invariant } from "../../../node/core/invariant.ts";
import type { PoolMessage } from "../../../node/core/pool/messages.ts";
import { poolTiming } from "../../../node/core/pool/timing.ts";
import { encodePoolMessage, parsePoolMessage } from "../../../node/wire/pool.ts";
import { topologyOf } from "../../bed/local/address-plan.ts";
import type { AnyLink, SimLink } from "../../bed/sim/link.ts";
import { SimBed } from "../../bed/sim/sim-bed.ts";
import { parcelOf, type World } from "../../bed/sim/world.ts";
import type { StartContext } from "../../rig/definition.ts";
import { type ClusterSpec, createRig, type Rig } from "../../rig/rig.ts";
import { joinSwitch, linkMaker } from "../../vm/sim/links.ts";
import { watchReads } from "../../vm/sim/program/guest-reads.ts";
import { VolumeHistory } from "../../vm/sim/program/volume-history.ts";
import type { ProgramWatch } from "../../vm/sim/program/watched-device.ts";
import { SimSwitch } from "../../vm/sim/sim-switch.ts";
import { simSystemOf } from "../../vm/sim/sim-system.ts";
import { poolConfigOf, poolMembersOf } from "./options.ts";
import { PoolView } from "./pool-view.ts";
import { SimPoolProcess } from "./sim-process.ts";

const CODEC = { encode: encodePoolMessage, parse: parsePoolMessage };

export function startSimPool(spec: ClusterSpec, context: StartContext): Rig {
  const config = poolConfigOf(spec);
  const members = poolMembersOf(spec);
  const { vms } = members;
  const topology = topologyOf(members);
  const bed = new SimBed({ ...context, seed: spec.seed });
  const { world } = bed;
  const links: AnyLink[] = [];
  const ready = (name: string) => (): void => bed.ready(name);
  const watchProgram = programWatcher(bed);
  const nodes = new Map(
    [...topology.hosts, ...topology.services].map((name) => {
      const source = `${topology.roles?.[name] ?? "host"} ${name}`;
      return [
        name,
        new SimPoolProcess(world, {
          name,
          source,
          spec,
          config,
          watchProgram: () => watchProgram(name),
          ready: ready(name),
        }),
      ];
    }),
  );
  const switches = new Map(
    topology.switches.map((name, index) => [
      name,
      new SimSwitch(world, { name, site: index + 1, vms, ready: ready(name) }),
    ]),
  );
  const timing = { redial: poolTiming(config.timeout).heartbeat };
  const makeLink = linkMaker(world, { spec, topology, timing });
  for (const name of topology.links) {
    const dialler = nodes.get(name.dialler);
    const peer = nodes.get(name.listener);
    const lan = switches.get(name.listener);
    invariant(dialler !== undefined, "only hosts dial");
    if (lan !== undefined) links.push(joinSwitch(world, makeLink(name), { dialler, lan }));
    if (peer !== undefined) links.push(joinPeers(world, makeLink(name), dialler, peer));
  }
  const system = simSystemOf(bed, {
    spec,
    topology,
    switches,
    probePeriodMs: context.probePeriodMs,
  });
  const view = new PoolView(bed, system);
  bed.bringUp([...nodes.values(), ...switches.values()], links);
  return createRig(bed, { ...system, isRedundant: () => view.isWhole() });
}

/** Checks what each boot of a native guest reads, against what it and earlier boots wrote. */
function programWatcher(bed: SimBed): (host: string) => ProgramWatch {
  const history = new VolumeHistory();
  return (host) =>
    history.follow(
      watchReads(host, (detail) => bed.violated("last-write-read", detail)),
      (_image, loss) => {
        if (loss !== null) bed.violated("no-lost-ack", loss);
      },
    );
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
