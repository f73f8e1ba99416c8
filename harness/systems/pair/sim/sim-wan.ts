/** The simulated WAN between a host of the pair and the recovery host. */
import type { WanEffect, WanFrame } from "../../../../node/core/dr/contract/messages.ts";
import { encodeDr, parseWanFrame } from "../../../../node/wire/dr.ts";
import type { AnyLink, LinkEnd, SimLink } from "../../../bed/sim/link.ts";
import { parcelOf, type World } from "../../../bed/sim/world.ts";
import type { Hearer } from "./host-ends.ts";

const CODEC = { encode: encodeDr, parse: parseWanFrame };

/** One host's WAN connections. */
export class SimWan {
  readonly #hearer: Hearer;
  readonly #senders = new Map<number, (effect: WanEffect) => void>();

  constructor(hearer: Hearer) {
    this.#hearer = hearer;
  }

  send(effect: WanEffect): void {
    this.#senders.get(effect.conn)?.(effect);
  }

  attach(send: (effect: WanEffect) => void): LinkEnd<WanFrame> {
    const hearer = this.#hearer;
    return {
      isAlive: () => hearer.isAlive(),
      isPaused: () => hearer.isPaused(),
      up: (conn) => {
        this.#senders.set(conn, send);
        hearer.tell({ kind: "wan", conn, what: "up" });
      },
      down: (conn) => hearer.tell({ kind: "wan", conn, what: "down" }),
      refused: () => undefined,
      frame: (conn, frame) => hearer.tell({ kind: "wan", conn, what: "frame", frame }),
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
