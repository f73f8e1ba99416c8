import { bridgeFramesOf } from "../../../../node/core/pair/contract/bridged.ts";
import type { HostEffect } from "../../../../node/core/pair/contract/contract.ts";
import type { PeerFrame } from "../../../../node/core/pair/contract/frames.ts";
import type { QuorumFrame, QuorumRequest } from "../../../../node/core/quorum/messages.ts";
import type { ToSwitch } from "../../../../node/core/switch/frames.ts";
import { type FaultyHostClock, onRunClock } from "../../../bed/sim/host-clock.ts";
import type { Outlet } from "../../../vm/sim/links.ts";

type LinkEffect = Extract<
  HostEffect,
  { readonly kind: `send-${"peer" | "service" | "switch"}` | "close-path" }
>;

export class HostOutlets {
  readonly paths = new Map<string, Outlet<PeerFrame>>();
  readonly services = new Map<string, Outlet<QuorumFrame<QuorumRequest>>>();
  readonly switches = new Map<string, Outlet<ToSwitch>>();
  readonly #vm: string;
  readonly #clock: FaultyHostClock;

  constructor(vm: string, clock: FaultyHostClock) {
    this.#vm = vm;
    this.#clock = clock;
  }

  perform(effect: LinkEffect): void {
    switch (effect.kind) {
      case "send-peer":
        this.paths.get(effect.path)?.send(effect.conn, effect.frame);
        return;
      case "close-path":
        this.paths.get(effect.path)?.close(effect.conn);
        return;
      case "send-service":
        this.services.get(effect.service)?.send(effect.conn, effect.frame);
        return;
      case "send-switch":
        this.#sendToSwitch(effect);
        return;
    }
  }

  #sendToSwitch(effect: Extract<HostEffect, { readonly kind: "send-switch" }>): void {
    const { bridge, conn } = effect;
    const frame = onRunClock(this.#clock, effect.frame);
    if (bridge === undefined) {
      this.switches.get(effect.switch)?.send(conn, frame);
      return;
    }
    for (const piece of bridgeFramesOf(this.#vm, effect.switch, frame))
      this.paths.get(bridge)?.send(conn, piece);
  }
}
