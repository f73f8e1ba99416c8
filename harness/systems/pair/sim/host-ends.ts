/**
 * A simulated host's ends of its links: to its peer (a path), a quorum service, a switch and the
 * disaster-recovery WAN. Each end turns connects, disconnects and frames into events for the host's
 * protocol code. sim-host.ts creates them.
 */

import type { WanEffect, WanFrame } from "../../../../node/core/dr/contract/messages.ts";
import type { PeerFrame } from "../../../../node/core/pair/contract/frames.ts";
import type { QuorumAnswer, QuorumFrame } from "../../../../node/core/quorum/messages.ts";
import type { FromSwitch } from "../../../../node/core/switch/frames.ts";
import { encodeDr, parseWanFrame } from "../../../../node/wire/dr.ts";
import type { AnyLink, LinkEnd, SimLink } from "../../../bed/sim/link.ts";
import { parcelOf, type World } from "../../../bed/sim/world.ts";
import type { HostInput } from "./core.ts";

/** The process at this end. */
export interface LinkOwner {
  readonly state: Pick<LinkEnd<unknown>, "isAlive" | "isPaused">;
  deliver(event: HostInput): void;
}

export function pathEnd(owner: LinkOwner, path: string): LinkEnd<PeerFrame> {
  return {
    ...owner.state,
    up: (conn) => owner.deliver({ kind: "path-up", path, conn }),
    down: (conn) => owner.deliver({ kind: "path-down", path, conn }),
    refused: () => owner.deliver({ kind: "path-refused", path }),
    frame: (conn, frame) => owner.deliver({ kind: "peer-frame", path, conn, frame }),
  };
}

export function serviceEnd(owner: LinkOwner, service: string): LinkEnd<QuorumFrame<QuorumAnswer>> {
  return {
    ...owner.state,
    up: (conn) => owner.deliver({ kind: "service-up", service, conn }),
    down: (conn) => owner.deliver({ kind: "service-down", service, conn }),
    frame: (conn, frame) => owner.deliver({ kind: "service-frame", service, conn, frame }),
  };
}

export function switchEnd(owner: LinkOwner, name: string): LinkEnd<FromSwitch> {
  return {
    ...owner.state,
    up: (conn) => owner.deliver({ kind: "switch-up", switch: name, conn }),
    down: (conn) => owner.deliver({ kind: "switch-down", switch: name, conn }),
    frame: (conn, frame) => owner.deliver({ kind: "switch-frame", switch: name, conn, frame }),
  };
}

const CODEC = { encode: encodeDr, parse: parseWanFrame };

/** One host's WAN connections. */
export class SimWan {
  readonly #owner: LinkOwner;
  readonly #senders = new Map<number, (effect: WanEffect) => void>();

  constructor(owner: LinkOwner) {
    this.#owner = owner;
  }

  send(effect: WanEffect): void {
    this.#senders.get(effect.conn)?.(effect);
  }

  attach(send: (effect: WanEffect) => void): LinkEnd<WanFrame> {
    const owner = this.#owner;
    return {
      ...owner.state,
      up: (conn) => {
        this.#senders.set(conn, send);
        owner.deliver({ kind: "wan", conn, what: "up" });
      },
      down: (conn) => owner.deliver({ kind: "wan", conn, what: "down" }),
      frame: (conn, frame) => owner.deliver({ kind: "wan", conn, what: "frame", frame }),
    };
  }
}

export function joinWan(
  world: World,
  link: SimLink<WanFrame, WanFrame>,
  ends: Readonly<Record<"dialler" | "listener", SimWan>>,
): AnyLink {
  const endAt = (side: keyof typeof ends): LinkEnd<WanFrame> =>
    ends[side].attach(({ conn, frame }) => {
      if (frame === null) link.close(side, conn);
      else if (side === "dialler") link.sendForward(conn, parcelOf(world, frame, CODEC));
      else link.sendBackward(conn, parcelOf(world, frame, CODEC));
    });
  link.attach(endAt("dialler"), endAt("listener"));
  return link;
}

export function isClientInput(event: HostInput): boolean {
  if (event.kind === "switch-frame") return event.frame.kind === "client";
  if (event.kind !== "peer-frame") return false;
  const { body } = event.frame;
  return body.kind === "from-switch" && body.frame.kind === "client";
}
