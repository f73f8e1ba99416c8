/**
 * The state machine of the network switch, which carries clients' connections to the host that runs
 * the VM (contract.ts). A driver (node/io/switch/switch-process.ts, or the simulator) calls `stepSwitch`
 * for every event. This file only dispatches events to the other modules.
 */
import { unreachable } from "../invariant.ts";
import type { SessionId } from "../machine/entry.ts";
import { closeBridge, closeBridgesOver, findBridge, openBridge } from "./bridge.ts";
import { acceptClient, onClientData, onClientFin, onClientLost } from "./client-stream.ts";
import { REPORT_EVERY_US, type SwitchEffect, type SwitchEvent } from "./contract.ts";
import { onAnnouncement, onPathLost, onWithdrawal, sendPositions } from "./follow.ts";
import type { Bridged, HostFrame } from "./frames.ts";
import { onDrained, sendReceipts } from "./host-stream.ts";
import { openLan } from "./paths.ts";
import { onLanTraffic, tickHeartbeats } from "./silence.ts";
import type { Effects, HostPath, Session, SwitchState, VmState } from "./state.ts";
import { countOutput, reportOutputs } from "./tally.ts";
import { handleOrRelay, loseTrunk, onTrunkFrame, openTrunk } from "./trunk.ts";

/** Changes `state` in place. The effects are started in their order, none awaited. */
export function stepSwitch(state: SwitchState, event: SwitchEvent): readonly SwitchEffect[] {
  const out: Effects = [];
  switch (event.kind) {
    case "host-up":
      openLan(state, event.conn, event.host);
      break;
    case "host-down":
      loseHost(state, event.conn, out);
      break;
    case "host-frame":
      onFrame(state, event, out);
      break;
    case "trunk-up":
      openTrunk(state, event.conn, out);
      break;
    case "trunk-down":
      loseTrunk(state, event.conn, out);
      break;
    case "trunk-frame":
      onTrunkFrame(state, event.conn, event.frame, out);
      break;
    case "client-accepted":
      acceptClient(state, state.vms.get(event.vm), event.session, out);
      break;
    case "client-data":
      withSession(state, event.session, (vm, session) =>
        onClientData(vm, session, event.bytes, out),
      );
      break;
    case "client-fin":
      withSession(state, event.session, (vm, session) => onClientFin(vm, session, out));
      break;
    case "client-gone":
      withSession(state, event.session, (vm, session) => onClientLost(state, vm, session, out));
      break;
    case "client-drained":
      withSession(state, event.session, (vm, session) =>
        onDrained(state, vm, { session, upTo: event.upTo }, out),
      );
      break;
    case "forwarded":
      countOutput(state, event.output, event.nowUs);
      break;
    case "turn":
      endTurn(state, out);
      break;
    case "tick":
      tickHeartbeats(state, event.nowUs, out);
      if (event.nowUs - state.reportedAtUs >= REPORT_EVERY_US)
        reportOutputs(state, event.nowUs, out);
      break;
    case "report":
      reportOutputs(state, event.nowUs, out);
      break;
    default:
      unreachable(event);
  }
  return out;
}

function onFrame(
  state: SwitchState,
  { conn, frame, nowUs }: Extract<SwitchEvent, { readonly kind: "host-frame" }>,
  out: Effects,
): void {
  const path = state.lan.get(conn);
  // Its connection closed while the frame was in flight.
  if (path === undefined) return;
  onLanTraffic(state, path, out);
  if (frame.kind === "bridged") onBridged(state, conn, { frame, nowUs }, out);
  else onHostFrame(state, path, { frame, nowUs }, out);
}

interface Received<Frame> {
  readonly frame: Frame;
  readonly nowUs: number;
}

function onBridged(
  state: SwitchState,
  conn: number,
  { frame: bridged, nowUs }: Received<Bridged<HostFrame>>,
  out: Effects,
): void {
  const { frame } = bridged;
  if (frame.kind === "open") {
    openBridge(state, conn, bridged, out);
    return;
  }
  const path = findBridge(state, conn, bridged);
  if (path === undefined) return;
  if (frame.kind === "close") {
    closeBridge(state, path, "closed", out);
    return;
  }
  onLanTraffic(state, path, out);
  onHostFrame(state, path, { frame, nowUs }, out);
}

function onHostFrame(
  state: SwitchState,
  path: HostPath,
  { frame, nowUs }: Received<HostFrame>,
  out: Effects,
): void {
  switch (frame.kind) {
    case "announce":
      onAnnouncement(state, path, frame.announcement, out);
      break;
    case "withdraw":
      onWithdrawal(state, path, frame, out);
      break;
    case "data": {
      const { vm, vmBoot, gen, intakeAtUs } = frame;
      const bytes = frame.bytes.length;
      countOutput(state, { vm, vmBoot, gen, host: path.host, intakeAtUs, bytes }, nowUs);
      handleOrRelay(state, path, frame, out);
      break;
    }
    case "rack":
      handleOrRelay(state, path, frame, out);
      break;
    case "beat-ok":
      if (frame.sentAtMs !== undefined) path.silence.roundTripMs = nowUs / 1_000 - frame.sentAtMs;
      break;
    default:
      unreachable(frame);
  }
}

function loseHost(state: SwitchState, conn: number, out: Effects): void {
  const path = state.lan.get(conn);
  state.lan.delete(conn);
  closeBridgesOver(state, conn, out);
  if (path !== undefined) onPathLost(state, path, "closed", out);
}

function endTurn(state: SwitchState, out: Effects): void {
  state.isTurnRequested = false;
  for (const vm of state.vms.values()) sendReceipts(state, vm, out);
  if (state.gaps.size === 0) return;
  for (const id of state.gaps) {
    const vm = state.vms.get(id);
    if (vm !== undefined) sendPositions(state, vm, out);
  }
  state.gaps.clear();
}

/** Ignores late events for a session that was reset or has ended. */
function withSession(
  state: SwitchState,
  id: SessionId,
  act: (vm: VmState, session: Session) => void,
): void {
  const vm = state.sessions.get(id);
  const session = vm?.sessions.get(id);
  if (vm !== undefined && session !== undefined) act(vm, session);
}
