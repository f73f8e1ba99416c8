/** Turns link activity into events of a host core. */
import type { PeerFrame } from "../../../../node/core/pair/contract/frames.ts";
import type { QuorumAnswer, QuorumFrame } from "../../../../node/core/quorum/messages.ts";
import type { FromSwitch } from "../../../../node/core/switch/frames.ts";
import type { LinkEnd } from "../../../bed/sim/link.ts";
import type { HostInput } from "./core.ts";

/** The process at this end. */
export interface LinkOwner {
  isAlive(): boolean;
  isPaused(): boolean;
  deliver(event: HostInput): void;
}

export function pathEnd(owner: LinkOwner, path: string): LinkEnd<PeerFrame> {
  return {
    isAlive: () => owner.isAlive(),
    isPaused: () => owner.isPaused(),
    up: (conn) => owner.deliver({ kind: "path-up", path, conn }),
    down: (conn) => owner.deliver({ kind: "path-down", path, conn }),
    refused: () => owner.deliver({ kind: "path-refused", path }),
    frame: (conn, frame) => owner.deliver({ kind: "peer-frame", path, conn, frame }),
  };
}

export function serviceEnd(owner: LinkOwner, service: string): LinkEnd<QuorumFrame<QuorumAnswer>> {
  return {
    isAlive: () => owner.isAlive(),
    isPaused: () => owner.isPaused(),
    up: (conn) => owner.deliver({ kind: "service-up", service, conn }),
    down: (conn) => owner.deliver({ kind: "service-down", service, conn }),
    refused: () => undefined,
    frame: (conn, frame) => owner.deliver({ kind: "service-frame", service, conn, frame }),
  };
}

export function switchEnd(owner: LinkOwner, name: string): LinkEnd<FromSwitch> {
  return {
    isAlive: () => owner.isAlive(),
    isPaused: () => owner.isPaused(),
    up: (conn) => owner.deliver({ kind: "switch-up", switch: name, conn }),
    down: (conn) => owner.deliver({ kind: "switch-down", switch: name, conn }),
    refused: () => undefined,
    frame: (conn, frame) => owner.deliver({ kind: "switch-frame", switch: name, conn, frame }),
  };
}
