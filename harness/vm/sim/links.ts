/**
 * Creates the simulated links of a mirrored pair or a shared-storage pool, and joins hosts to the
 * switches that forward their clients. `linkMaker` gives each link its delay and a random stream of
 * its own.
 */

import type { FromSwitch, ToSwitch } from "../../../node/core/switch/frames.ts";
import type { Timing } from "../../../node/core/timing.ts";
import { encodeToSwitch, parseToSwitch } from "../../../node/wire/switch.ts";
import { type AnyLink, type LinkEnd, SimLink } from "../../bed/sim/link.ts";
import { drawsOf, millis, parcelsOf, type World } from "../../bed/sim/world.ts";
import type { ClusterSpec, LinkName, Topology } from "../../rig/rig.ts";
import { distanceOf, relayedOver } from "../../rig/sites.ts";
import type { SimSwitch } from "./sim-switch.ts";

/** The sending side of one link. */
export interface Outlet<Out> {
  send(conn: number, frame: Out): void;
  close(conn: number): void;
}

interface SwitchedHost {
  readonly name: string;
  attachSwitch(id: string, outlet: Outlet<ToSwitch>): LinkEnd<FromSwitch>;
}

export type LinkMaker = <Forward, Backward>(
  name: LinkName,
  drawnFrom?: World,
) => SimLink<Forward, Backward>;

export function linkMaker(
  world: World,
  by: {
    readonly spec: ClusterSpec;
    readonly topology: Topology;
    readonly timing: Pick<Timing, "redial">;
  },
): LinkMaker {
  const { spec, topology, timing } = by;
  let conns = 0;
  const nextConn = (): number => {
    conns += 1;
    return conns;
  };
  return ({ id, dialler, listener, ...rest }, drawnFrom = world) =>
    new SimLink({
      id,
      dialler,
      listener,
      relayed: relayedOver(rest, topology),
      clock: world.clock,
      draws: drawsOf(drawnFrom, `link ${id}`),
      delayUs: millis(distanceOf({ dialler, listener, ...rest }, topology, spec)),
      isExact: world.processingMs !== undefined,
      redialUs: millis(timing.redial),
      nextConn,
    });
}

export function joinSwitch(
  world: World,
  link: SimLink<ToSwitch, FromSwitch>,
  by: { readonly dialler: SwitchedHost; readonly lan: SimSwitch },
): AnyLink {
  const outlet: Outlet<ToSwitch> = {
    send(conn, frame) {
      for (const parcel of parcelsOf(world, frame, encodeToSwitch, parseToSwitch))
        link.sendForward(conn, parcel);
    },
    close: (conn) => link.close("dialler", conn),
  };
  const end: LinkEnd<ToSwitch> = by.lan.attach(by.dialler.name, link);
  link.attach(by.dialler.attachSwitch(by.lan.name, outlet), end);
  return link;
}
