/**
 * The trunk protocol. Each switch reports the hosts on its direct links, and relays frames to and
 * from them.
 */
import { unreachable } from "../invariant.ts";
import { takeRack } from "./client-stream.ts";
import { loseWay, takeAnnouncement, takeUnheard } from "./follow.ts";
import type { FromSwitch, SessionFrame, TrunkFrame } from "./frames.ts";
import { homeOf } from "./home.ts";
import { takeOutput } from "./host-stream.ts";
import { hearTrunk, noteBusy } from "./silence.ts";
import type { Out, SwitchState, Way } from "./state.ts";
import { isUsable, newSilence, tellTrunk, trunkWay, waysOf } from "./ways.ts";

/** Replaces any older connection. */
export function openTrunk(state: SwitchState, conn: number, out: Out): void {
  closeTrunk(state, out);
  state.trunk = { conn, silence: newSilence(), unansweredUs: 0, ways: new Map() };
  for (const way of state.lan.values()) {
    if (!isUsable(way)) continue;
    for (const announcement of way.heard.values()) {
      tellTrunk(state, { kind: "heard", announcement }, out);
    }
  }
}

export function loseTrunk(state: SwitchState, conn: number, out: Out): void {
  if (state.trunk?.conn === conn) closeTrunk(state, out);
}

/** Frames from an older connection are stale and are dropped. */
export function takeTrunkFrame(
  state: SwitchState,
  conn: number,
  frame: TrunkFrame,
  out: Out,
): void {
  const { trunk } = state;
  if (trunk?.conn !== conn) return void out.push({ kind: "mark", mark: "switch-old-trunk" });
  switch (frame.kind) {
    case "beat":
      tellTrunk(state, { kind: "beat-ok" }, out);
      return;
    case "beat-ok":
      hearTrunk(state, trunk, out);
      return;
    case "heard": {
      const { announcement } = frame;
      takeAnnouncement(state, trunkWay(trunk, announcement.host), announcement, out);
      return;
    }
    case "unheard":
      takeUnheard(state, trunkWay(trunk, frame.host), frame.vm, out);
      return;
    case "from":
      noteBusy(trunk);
      takeHome(state, trunkWay(trunk, frame.host), frame.frame, out);
      return;
    case "to":
      noteBusy(trunk);
      passToHost(state, frame.host, frame.frame, out);
      return;
    default:
      unreachable(frame);
  }
}

/** Handles a session frame from a direct link, or relays it to the session's home (LAN5). */
export function takeOrHandOver(state: SwitchState, way: Way, frame: SessionFrame, out: Out): void {
  if (homeOf(frame.session) === state.config.site) {
    takeHome(state, way, frame, out);
  } else if (state.trunk === null) {
    out.push({ kind: "mark", mark: "switch-no-trunk" });
  } else {
    tellTrunk(state, { kind: "from", host: way.host, frame }, out);
  }
}

/**
 * Drops a relayed frame whose home is elsewhere. Two switches that disagree would otherwise forward
 * it in a loop.
 */
function takeHome(state: SwitchState, way: Way, frame: SessionFrame, out: Out): void {
  if (homeOf(frame.session) !== state.config.site) {
    out.push({ kind: "mark", mark: "switch-not-home" });
  } else if (frame.kind === "rack") takeRack(state, way, frame, out);
  else takeOutput(state, { way, frame }, out);
}

function passToHost(state: SwitchState, host: string, frame: FromSwitch, out: Out): void {
  const way = waysOf(state, host).findLast(({ via }) => via === "lan");
  if (way === undefined) return void out.push({ kind: "mark", mark: "switch-host-gone" });
  out.push({ kind: "send-host", conn: way.conn, frame });
}

function closeTrunk(state: SwitchState, out: Out): void {
  const { trunk } = state;
  if (trunk === null) return;
  state.trunk = null;
  for (const way of trunk.ways.values()) loseWay(state, way, "closed", out);
}
