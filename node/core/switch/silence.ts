/**
 * Failure detection (LAN4). An open connection does not prove liveness, so the switch sends
 * heartbeats on every link, measures silence in its own ticks and stops using silent paths.
 */
import {
  LAN_BEAT_US,
  LAN_SILENCE_US,
  LATE_TICK_US,
  TRUNK_BEAT_US,
  TRUNK_BUSY_US,
} from "./contract.ts";
import { epochOf, loseWay, regainWay } from "./follow.ts";
import type { Out, Silence, SwitchState, Trunk, Way } from "./state.ts";
import { tellTrunk } from "./ways.ts";

/**
 * Sends heartbeats even on links with recent traffic. That traffic proves only one direction, and a
 * host whose VM sends unprompted would otherwise receive nothing.
 */
export function askAndCount(state: SwitchState, nowUs: number, out: Out): void {
  const gapUs = nowUs - state.tickedAtUs;
  state.tickedAtUs = nowUs;
  // After a stall of this process, frames that arrived meanwhile are only read after this tick.
  const countedUs = gapUs <= LATE_TICK_US ? gapUs : 0;
  for (const way of state.lan.values()) {
    if (fellSilent(way.silence, countedUs)) loseWay(state, way, "silent", out);
    if (!isDue(way.silence, nowUs, LAN_BEAT_US)) continue;
    const isHeard = isPrompt(way.silence);
    const sentAtMs = Math.floor(nowUs / 1_000);
    for (const { vm, followed } of state.vms.values()) {
      const frame = {
        kind: "beat",
        vm,
        isHeard,
        sentAtMs,
        ...epochOf(followed?.announcement),
      } as const;
      out.push({ kind: "send-host", conn: way.conn, frame });
    }
  }
  const { trunk } = state;
  if (trunk === null) return;
  trunk.unansweredUs += countedUs;
  if (fellSilent(trunk.silence, countedUs)) {
    for (const way of trunk.ways.values()) loseWay(state, way, "silent", out);
  }
  if (isDue(trunk.silence, nowUs, TRUNK_BEAT_US)) tellTrunk(state, { kind: "beat" }, out);
}

/** Any frame from a host proves liveness, and reinstates its earlier announcements. */
export function hearLan(state: SwitchState, way: Way, out: Out): void {
  if (endSilence(way.silence)) regainWay(state, way, out);
}

/**
 * Counts client traffic as liveness, since it can delay heartbeat replies. A trunk that has already
 * timed out recovers only with a reply.
 */
export function noteBusy({ silence, unansweredUs }: Trunk): void {
  if (silence.us <= LAN_SILENCE_US && unansweredUs <= TRUNK_BUSY_US) silence.us = 0;
}

export function hearTrunk(state: SwitchState, trunk: Trunk, out: Out): void {
  trunk.unansweredUs = 0;
  if (!endSilence(trunk.silence)) return;
  for (const way of trunk.ways.values()) regainWay(state, way, out);
}

/** Adds `us` of silence. True only in the tick that crosses the timeout. */
function fellSilent(silence: Silence, us: number): boolean {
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
  if (nowUs - silence.askedAtUs < periodUs) return false;
  silence.askedAtUs = nowUs;
  return true;
}

/** Above the round trip of any distance. Clients behind such a link are about to time out. */
const ROUND_TRIP_MAX_MS = 1_000;

/** A host learns of a failing link early, while the switch still uses it, and can move its VM. */
function isPrompt({ us, roundTripMs }: Silence): boolean {
  return us < 2 * LAN_BEAT_US && roundTripMs <= ROUND_TRIP_MAX_MS;
}
