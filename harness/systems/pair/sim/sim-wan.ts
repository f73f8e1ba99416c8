/** The simulated WAN between a host of the pair and the recovery host. */
import type { WanEffect, WanFrame } from "../../../../node/core/dr/contract/messages.ts";
import { encodeDr, parseWanFrame } from "../../../../node/wire/dr.ts";
import type { AnyLink, LinkEnd, SimLink } from "../../../bed/sim/link.ts";
import { parcelOf, type World } from "../../../bed/sim/world.ts";
import type { LinkOwner } from "./host-ends.ts";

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
      isAlive: () => owner.isAlive(),
      isPaused: () => owner.isPaused(),
      up: (conn) => {
        this.#senders.set(conn, send);
        owner.deliver({ kind: "wan", conn, what: "up" });
      },
      down: (conn) => owner.deliver({ kind: "wan", conn, what: "down" }),
      refused: () => undefined,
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
