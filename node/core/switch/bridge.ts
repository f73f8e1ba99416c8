/**
 * The switch's end of a bridge: a path to a host that has lost its client network, through that
 * host's peer and one A-link (pair/guest/bridge.ts). A bridge carries one VM. The switch probes it
 * like a host's own link, and removes it when it fails, since the host can open it again.
 * Rule numbers refer to docs/internals/protocol.
 */
import type { LossReason } from "./contract.ts";
import { onPathLost } from "./follow.ts";
import type { Bridged, HostFrame } from "./frames.ts";
import { type BridgePath, type Effects, Silence, type SwitchState, sendBridged } from "./state.ts";

/** @param conn the connection of the peer that passed the frame on */
export function findBridge(
  state: SwitchState,
  conn: number,
  { vm, link }: Bridged<HostFrame>,
): BridgePath | undefined {
  return state.bridges.find((path) => path.conn === conn && path.vm === vm && path.link === link);
}

/** The host announces when it gets the confirmation, so a bridge in use works both ways (rule BR3). */
export function openBridge(
  state: SwitchState,
  conn: number,
  request: Bridged<HostFrame>,
  out: Effects,
): void {
  const { vm, host, link } = request;
  let path = findBridge(state, conn, request);
  if (path === undefined) {
    path = {
      via: "bridge",
      host,
      conn,
      vm,
      link,
      announcements: new Map(),
      silence: new Silence(),
    };
    state.bridges.push(path);
  }
  // Over a long distance, the first reply takes longer than a path may be silent.
  if (path.announcements.size === 0) path.silence.us = 0;
  sendBridged(path, { kind: "open" }, out);
}

export function closeBridge(
  state: SwitchState,
  path: BridgePath,
  why: Exclude<LossReason, "withdrawn">,
  out: Effects,
): void {
  state.bridges = state.bridges.filter((other) => other !== path);
  if (why === "silent") sendBridged(path, { kind: "close" }, out);
  onPathLost(state, path, why, out);
}

/** Closes the bridges through a peer whose own connection has closed. */
export function closeBridgesOver(state: SwitchState, conn: number, out: Effects): void {
  const closed = state.bridges.filter((path) => path.conn === conn);
  state.bridges = state.bridges.filter((path) => path.conn !== conn);
  for (const path of closed) onPathLost(state, path, "closed", out);
}
