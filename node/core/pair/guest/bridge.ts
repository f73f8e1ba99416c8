/**
 * Keeps a VM reachable when its host loses the client network and the VM cannot migrate. The active
 * host opens a bridge to each switch over each A-link. Its peer passes the frames on and keeps no
 * state. switch/bridge.ts is the other end.
 *
 * A bridge is only a network path. It belongs to no session and gives no right to serve, so it
 * also works while either disk is out. Rule numbers refer to docs/internals/protocol.
 */
import type { SwitchId } from "../../identity.ts";
import type { Bridged, BridgeSignal, SwitchFrame } from "../../switch/frames.ts";
import type { Milliseconds } from "../../units.ts";
import type { Bridge } from "../../vm/lan.ts";
import { announceTo } from "../../vm/sessions.ts";
import type { BodyOf } from "../contract/frames.ts";
import { isLanLost, pathOf } from "../session/paths.ts";
import { sendUnordered } from "../session/send.ts";
import { alert, emit } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { PathState } from "../state/session.ts";

/** Interval between requests to open a bridge. */
const OPEN_EVERY: Milliseconds = 50;
/** Three missed probes, after which the switch may no longer know the bridge. */
const REOPEN_AFTER: Milliseconds = 200;
/** A switch that restarts reaches both hosts within this time of each other. */
const PEER_STABLE_FOR: Milliseconds = 100;
/** Clients return to the host's own link once it has worked for this long. */
const OWN_STABLE_FOR: Milliseconds = 1_000;

/** Otherwise the VM migrates, which keeps its connections and adds no delay. */
export function usesBridges({ traits }: HostState): boolean {
  return traits.hasOwnNetwork || !traits.canSnapshot;
}

/** Opens, reopens and closes this host's bridges (rules BR1, BR5 and BR6). */
export function maintainBridges(host: HostState): void {
  const { lan, vm } = host;
  const isServing = vm.kind === "running" && vm.isAnnounced;
  if (isServing && isLanLost(host)) addBridges(host);
  for (const [id, bridge] of lan.bridges) {
    const isNeeded = bridge.isOpen ? lan.stableFor < OWN_STABLE_FOR : isLanLost(host);
    const isLinkUp = pathOf(host, bridge.link)?.conn === bridge.conn;
    if (!isServing || !isNeeded || !isLinkUp) {
      lan.bridges.delete(id);
      signal(host, bridge, { kind: "close" });
    } else if (isRequestDue(host, bridge)) {
      bridge.requestedAt = host.now;
      signal(host, bridge, { kind: "open" });
    }
  }
}

function addBridges({ lan, paths, config }: HostState): void {
  for (const { config: path, conn } of paths) {
    if (path.role !== "alink" || conn === null) continue;
    for (const id of config.switches) lan.addBridge(id, path.id, conn);
  }
}

function isRequestDue({ now }: HostState, { isOpen, silentFor, requestedAt }: Bridge): boolean {
  const isWorking = isOpen && silentFor < REOPEN_AFTER;
  return !isWorking && now - requestedAt >= OPEN_EVERY;
}

function signal(host: HostState, bridge: Bridge, frame: BridgeSignal): void {
  const path = pathOf(host, bridge.link);
  if (path?.conn !== bridge.conn) return;
  sendUnordered(host, path, null, { kind: "to-switch", switch: bridge.switch, frame });
}

/** Every confirmation is answered with the announcement, which makes both ends retransmit. */
export function onBridgeSignal(host: HostState, bridge: Bridge, { kind }: BridgeSignal): void {
  const { lan, vm, config } = host;
  if (kind === "close") {
    bridge.silentFor = REOPEN_AFTER;
    return;
  }
  if (!lan.isBridged) {
    const detail = `no switch is reachable: host ${config.peer} carries the clients over the A-links`;
    alert(host, "lan-lost", detail);
  }
  bridge.isOpen = true;
  if (vm.kind === "running") announceTo(host, vm, bridge.id);
}

/** Passes a frame of the peer to a switch. A silent switch is no reason for a bridge (rule BR2). */
export function passToSwitch(host: HostState, path: PathState, body: BodyOf<"to-switch">): void {
  const { lan, config } = host;
  const conn = lan.switches.get(body.switch);
  if (conn === undefined) return;
  if (body.frame.kind === "open" && lan.stableFor < PEER_STABLE_FOR) return;
  const ends = { vm: config.vm, host: config.peer, link: path.config.id };
  const frame = { kind: "bridged", ...ends, frame: body.frame } as const;
  emit(host, { kind: "send-switch", switch: body.switch, conn, frame });
}

export function passToPeer(host: HostState, id: SwitchId, bridged: Bridged<SwitchFrame>): void {
  const path = pathOf(host, bridged.link);
  if (path === undefined) return;
  sendUnordered(host, path, null, { kind: "from-switch", switch: id, frame: bridged.frame });
}
