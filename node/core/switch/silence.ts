/**
 * Failure detection in the switch, the process that forwards clients to the host that runs the VM.
 * An open connection does not prove liveness, so the switch sends heartbeats on every link,
 * measures silence in its own ticks and stops using silent paths (rule LAN4). switch.ts calls
 * `tickHeartbeats` on each tick, and the `on...` functions when frames arrive from a host or over
 * the trunk, the link to the other site's switch. Rule numbers refer to docs/internals/protocol.
 *
 * A host claims a VM's clients with an announcement, much like gratuitous ARP. The switch picks one
 * announcing host, the `followed` one, and disregards announcements from a silent path.
 */

import { closeBridge } from "./bridge.ts";
import {
  LAN_HEARTBEAT_US,
  LAN_SILENCE_US,
  LATE_TICK_US,
  TRUNK_BUSY_US,
  TRUNK_HEARTBEAT_US,
} from "./contract.ts";
import { epochOf, onPathLost, onPathRecovered } from "./follow.ts";
import { sendTrunk } from "./paths.ts";
import {
  type Effects,
  type HostPath,
  type Silence,
  type SwitchState,
  sendHost,
  type Trunk,
} from "./state.ts";

/**
 * Sends heartbeats even on links with recent traffic. That traffic proves only one direction, and a
 * host whose VM sends unprompted would otherwise receive nothing.
 */
export function tickHeartbeats(state: SwitchState, nowUs: number, out: Effects): void {
  const gapUs = nowUs - state.tickedAtUs;
  state.tickedAtUs = nowUs;
  // After a stall of this process, frames that arrived meanwhile are only read after this tick.
  const countedUs = gapUs <= LATE_TICK_US ? gapUs : 0;
  for (const path of state.lan.values()) {
    if (addSilence(path.silence, countedUs)) onPathLost(state, path, "silent", out);
    probeIfDue(state, path, nowUs, out);
  }
  for (const path of state.bridges) {
    if (addSilence(path.silence, countedUs)) closeBridge(state, path, "silent", out);
    else probeIfDue(state, path, nowUs, out);
  }
  const { trunk } = state;
  if (trunk === null) return;
  trunk.unansweredUs += countedUs;
  if (addSilence(trunk.silence, countedUs)) {
    for (const path of trunk.paths.values()) onPathLost(state, path, "silent", out);
  }
  if (isDue(trunk.silence, nowUs, TRUNK_HEARTBEAT_US)) sendTrunk(state, { kind: "beat" }, out);
}

function probeIfDue(state: SwitchState, path: HostPath, nowUs: number, out: Effects): void {
  if (!isDue(path.silence, nowUs, LAN_HEARTBEAT_US)) return;
  const isHeard = repliesInTime(path.silence);
  const sentAtMs = Math.floor(nowUs / 1_000);
  for (const { vm, followed } of state.vms.values()) {
    if (path.via === "bridge" && path.vm !== vm) continue;
    sendHost(
      path,
      { kind: "beat", vm, isHeard, sentAtMs, ...epochOf(followed?.announcement) },
      out,
    );
  }
}

/** Any frame from a host proves liveness, and reinstates its earlier announcements. */
export function onLanTraffic(state: SwitchState, path: HostPath, out: Effects): void {
  if (endSilence(path.silence)) onPathRecovered(state, path, out);
}

/**
 * Counts client traffic as liveness, since it can delay heartbeat replies. A trunk that has already
 * timed out recovers only with a reply.
 */
export function onTrunkData({ silence, unansweredUs }: Trunk): void {
  if (silence.us <= LAN_SILENCE_US && unansweredUs <= TRUNK_BUSY_US) silence.us = 0;
}

export function onTrunkHeartbeatReply(state: SwitchState, trunk: Trunk, out: Effects): void {
  trunk.unansweredUs = 0;
  if (!endSilence(trunk.silence)) return;
  for (const path of trunk.paths.values()) onPathRecovered(state, path, out);
}

/** Adds `us` of silence. True only in the tick that crosses the timeout. */
function addSilence(silence: Silence, us: number): boolean {
  const wasSilent = silence.us > LAN_SILENCE_US;
  silence.us += us;
  return !wasSilent && silence.us > LAN_SILENCE_US;
}

/** Resets the silence. True if it had exceeded the timeout. */
function endSilence(silence: Silence): boolean {
  const wasSilent = silence.us > LAN_SILENCE_US;
  silence.us = 0;
  return wasSilent;
}

function isDue(silence: Silence, nowUs: number, periodUs: number): boolean {
  if (nowUs - silence.probedAtUs < periodUs) return false;
  silence.probedAtUs = nowUs;
  return true;
}

/** Above the round trip of any distance. Clients behind such a link are about to time out. */
const ROUND_TRIP_MAX_MS = 1_000;

/** A host learns of a failing link early, while the switch still uses it, and can move its VM. */
function repliesInTime({ us, roundTripMs }: Silence): boolean {
  return us < 2 * LAN_HEARTBEAT_US && roundTripMs <= ROUND_TRIP_MAX_MS;
}
