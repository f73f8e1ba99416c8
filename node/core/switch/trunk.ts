/**
 * The protocol on the trunk, the link between two sites' switches. Each switch passes on the
 * announcements ("I run this VM") of the hosts on its direct links. It also relays frames to and
 * from them, so a site still reaches a host whose link to it has failed. switch.ts calls in with
 * the trunk's events and with every frame of a client session. Rule numbers refer to
 * docs/internals/protocol.
 */

import { unreachable } from "../invariant.ts";
import { onReceiveAck } from "./client-stream.ts";
import { onAnnouncement, onAnnouncementLost, onPathLost } from "./follow.ts";
import type { FromSwitch, SessionFrame, TrunkFrame } from "./frames.ts";
import { homeOf } from "./home.ts";
import { onHostOutput } from "./host-stream.ts";
import { isUsable, pathsTo, sendTrunk, trunkPath } from "./paths.ts";
import { onTrunkData, onTrunkHeartbeatReply } from "./silence.ts";
import { type Effects, type HostPath, Silence, type SwitchState } from "./state.ts";

/** Replaces any older connection. */
export function openTrunk(state: SwitchState, conn: number, out: Effects): void {
  closeTrunk(state, out);
  state.trunk = { conn, silence: new Silence(), unansweredUs: 0, paths: new Map() };
  for (const path of state.lan.values()) {
    if (!isUsable(path)) continue;
    for (const announcement of path.announcements.values()) {
      sendTrunk(state, { kind: "heard", announcement }, out);
    }
  }
}

export function loseTrunk(state: SwitchState, conn: number, out: Effects): void {
  if (state.trunk?.conn === conn) closeTrunk(state, out);
}

/** Frames from an older connection are stale and are dropped. */
export function onTrunkFrame(
  state: SwitchState,
  conn: number,
  frame: TrunkFrame,
  out: Effects,
): void {
  const { trunk } = state;
  if (trunk?.conn !== conn) return void out.push({ kind: "mark", mark: "switch-old-trunk" });
  switch (frame.kind) {
    case "beat":
      sendTrunk(state, { kind: "beat-ok" }, out);
      return;
    case "beat-ok":
      onTrunkHeartbeatReply(state, trunk, out);
      return;
    case "heard": {
      const { announcement } = frame;
      onAnnouncement(state, trunkPath(trunk, announcement.host), announcement, out);
      return;
    }
    case "unheard":
      onAnnouncementLost(state, trunkPath(trunk, frame.host), frame.vm, out);
      return;
    case "from":
      onTrunkData(trunk);
      onRelayedFrame(state, trunkPath(trunk, frame.host), frame.frame, out);
      return;
    case "to":
      onTrunkData(trunk);
      passToHost(state, frame.host, frame.frame, out);
      return;
    default:
      unreachable(frame);
  }
}

/**
 * Handles a session frame from a direct link, or relays it to the session's home, the switch that
 * accepted the client (rule LAN5).
 */
export function handleOrRelay(
  state: SwitchState,
  path: HostPath,
  frame: SessionFrame,
  out: Effects,
): void {
  if (homeOf(frame.session) === state.config.site) {
    onRelayedFrame(state, path, frame, out);
  } else if (state.trunk === null) {
    out.push({ kind: "mark", mark: "switch-no-trunk" });
  } else {
    sendTrunk(state, { kind: "from", host: path.host, frame }, out);
  }
}

/**
 * Drops a relayed frame whose home is elsewhere. Two switches that disagree would otherwise forward
 * it in a loop.
 */
function onRelayedFrame(
  state: SwitchState,
  path: HostPath,
  frame: SessionFrame,
  out: Effects,
): void {
  if (homeOf(frame.session) !== state.config.site) {
    out.push({ kind: "mark", mark: "switch-not-home" });
  } else if (frame.kind === "rack") onReceiveAck(state, path, frame, out);
  else onHostOutput(state, { path, frame }, out);
}

function passToHost(state: SwitchState, host: string, frame: FromSwitch, out: Effects): void {
  const path = pathsTo(state, host).findLast(({ via }) => via === "lan");
  if (path === undefined) return void out.push({ kind: "mark", mark: "switch-host-gone" });
  out.push({ kind: "send-host", conn: path.conn, frame });
}

function closeTrunk(state: SwitchState, out: Effects): void {
  const { trunk } = state;
  if (trunk === null) return;
  state.trunk = null;
  for (const path of trunk.paths.values()) onPathLost(state, path, "closed", out);
}
