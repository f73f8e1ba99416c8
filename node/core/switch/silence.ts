/** Connected is not heard (LAN4): asks every link, counts their silence by own ticks, and takes silent ways out of use. */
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

/** Also where something came lately: that proves one direction alone, and a host whose VM speaks by itself would hear nothing. */
export function askAndCount(state: SwitchState, nowUs: number, out: Out): void {
  const gapUs = nowUs - state.tickedAtUs;
  state.tickedAtUs = nowUs;
  // This process did not run: what came meanwhile is read after this tick.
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

/** Anything that a host sends is a sign of life, and what it sent before counts again from here on. */
export function hearLan(state: SwitchState, way: Way, out: Out): void {
  if (endSilence(way.silence)) regainWay(state, way, out);
}

/** It brings what clients say or are told: behind much of that an answer comes late. A trunk that is silent already is heard again by an answer alone. */
export function noteBusy({ silence, unansweredUs }: Trunk): void {
  if (silence.us <= LAN_SILENCE_US && unansweredUs <= TRUNK_BUSY_US) silence.us = 0;
}

export function hearTrunk(state: SwitchState, trunk: Trunk, out: Out): void {
  trunk.unansweredUs = 0;
  if (!endSilence(trunk.silence)) return;
  for (const way of trunk.ways.values()) regainWay(state, way, out);
}

/** True in the tick in which it became too long. */
function fellSilent(silence: Silence, us: number): boolean {
  const wasSilent = silence.us > LAN_SILENCE_US;
  silence.us += us;
  return !wasSilent && silence.us > LAN_SILENCE_US;
}

/** True when it was too long. */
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

/** Above any distance. Clients behind such a link are about to time out. */
const ROUND_TRIP_MAX_MS = 1_000;

/** A host learns of a failing link early, while the switch still uses it, and can move its VM. */
function isPrompt({ us, roundTripMs }: Silence): boolean {
  return us < 2 * LAN_BEAT_US && roundTripMs <= ROUND_TRIP_MAX_MS;
}
