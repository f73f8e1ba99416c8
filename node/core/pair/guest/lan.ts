/**
 * Handles this host's connections to the network switches, through which clients reach the VM. An
 * active host that loses them all moves the VM to its peer, if the peer still reaches one. A VM that
 * cannot migrate stays, and the peer carries its clients (bridge.ts). The host
 * calls `leaveSilentLanIfDue` after every event, and `onSwitchEvent` for those of a switch.
 */

import type { FromSwitch } from "../../switch/frames.ts";
import { bridgeId } from "../../vm/lan.ts";
import { announceTo, onSwitchFrame, withdraw } from "../../vm/sessions.ts";
import type { EventOf } from "../contract/contract.ts";
import type { BodyOf } from "../contract/frames.ts";
import { closeSession } from "../session/close.ts";
import { isLanLost } from "../session/paths.ts";
import { stopVm } from "../session/stop-vm.ts";
import { alert, failoverRightOf, isHalted, isRedirected, syncedSession } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { OpenSession, PathState } from "../state/session.ts";
import {
  maintainBridges,
  onBridgeSignal,
  passToPeer,
  passToSwitch,
  usesBridges,
} from "./bridge.ts";

/** Milliseconds. If the switch itself were down, the peer would have missed a probe too. */
const SWITCH_ALIVE_WITHIN = 60;
/** Milliseconds of LAN silence at the peer after which a requested move is refused. */
const PEER_LAN_SILENCE = 1_000;

/** This automatic move is cancelled if a switch returns before the peer has the VM. */
export function leaveSilentLanIfDue(host: HostState): void {
  if (usesBridges(host)) {
    maintainBridges(host);
    return;
  }
  const { handover } = host.move;
  if (host.vm.kind !== "running" || isHalted(host)) return;
  if (!isLanLost(host)) {
    if (handover?.op === null) host.move.endHandover();
    return;
  }
  if (isRedirected(host)) {
    giveUpRedirectIfDue(host);
    return;
  }
  const session = syncedSession(host);
  if (handover !== null || host.move.isDraining || session === null || session.isLeaving) return;
  if (!hasPeerClients(session)) return;
  if (session.verdict.kind === "in-sync" && session.verdict.resyncSource !== null) return;
  alert(host, "lan-lost", "no switch is reachable: moving the VM to the peer, which can reach one");
  host.move.begin({ op: null, isLive: session.incompatibility === null, since: host.now });
}

/**
 * The VM uses the peer's disk because this host's is dead. It cannot migrate in that state, so the
 * peer reboots it.
 */
function giveUpRedirectIfDue(host: HostState): void {
  if (host.session.kind !== "open" || !hasPeerClients(host.session)) return;
  const why = "no switch is reachable";
  const detail = `${why}: the peer, whose disk the VM uses, will reboot it`;
  alert(host, "lan-lost", detail);
  stopVm(host, why);
  closeSession(host, why);
}

function hasPeerClients({ peerLanSilentFor }: OpenSession): boolean {
  return peerLanSilentFor !== null && peerLanSilentFor < SWITCH_ALIVE_WITHIN;
}

export function isPeerWithoutSwitch(host: HostState, { peerLanSilentFor }: OpenSession): boolean {
  return !isLanLost(host) && peerLanSilentFor !== null && peerLanSilentFor >= PEER_LAN_SILENCE;
}

export function onSwitchEvent(
  host: HostState,
  event: EventOf<"switch-up" | "switch-down" | "switch-frame">,
): void {
  const vm = host.vm.kind === "running" ? host.vm : null;
  if (event.kind === "switch-up") {
    host.lan.connected(event.switch, event.conn);
    if (vm?.isAnnounced === true) announceTo(host, vm, event.switch);
    return;
  }
  if (host.lan.switches.get(event.switch) !== event.conn) return;
  if (event.kind === "switch-down") {
    host.lan.disconnected(event.switch);
    return;
  }
  if (event.frame.kind === "bridged") passToPeer(host, event.switch, event.frame);
  receive(host, event.switch, event.frame);
}

/** Handles a frame that crosses an A-link on its way to or from a switch. */
export function onBridgeFrame(
  host: HostState,
  path: PathState,
  body: BodyOf<"to-switch" | "from-switch">,
): void {
  if (body.kind === "to-switch") {
    passToSwitch(host, path, body);
    return;
  }
  const bridge = host.lan.bridges.get(bridgeId(body.switch, path.config.id));
  if (bridge === undefined) return;
  bridge.silentFor = 0;
  const { frame } = body;
  if (frame.kind === "open" || frame.kind === "close") onBridgeSignal(host, bridge, frame);
  else if (bridge.isOpen) receive(host, bridge.id, frame);
}

/** @param uplink the name of a switch, or the id of a bridge */
function receive(host: HostState, uplink: string, frame: FromSwitch): void {
  const vm = host.vm.kind === "running" ? host.vm : null;
  const isRejected = onSwitchFrame(host, vm, uplink, frame);
  // The peer is not running the VM, so the switch remembers a data generation of earlier disks.
  // Registering again raises this pair's generation above it.
  if (isRejected && syncedSession(host) !== null && isArming(host)) host.claim.requireRearm();
}

/**
 * Whether this pair can start a new generation: it is registered with a quorum service (`open`), or
 * has none configured and this host is the designated survivor (`elected`).
 */
function isArming(host: HostState): boolean {
  const right = failoverRightOf(host);
  return right === "open" || (right === "elected" && host.config.services.length === 0);
}

/** Milliseconds for a switch to learn of the VM's new host. */
const PASSED_MAX = 1_000;

/**
 * Withdraws a migrated VM, or a switch that reaches only this host would keep accepting clients.
 */
export function withdrawPassedIfDue(host: HostState): void {
  const { passedOn } = host.move;
  if (passedOn === null || host.now - passedOn.at < PASSED_MAX) return;
  host.move.withdrawn();
  if (host.vm.kind === "none") withdraw(host, passedOn, false);
}
