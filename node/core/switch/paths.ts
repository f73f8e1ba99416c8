/**
 * The paths from a switch to each host: the host's own link (`lan`), or the trunk to the other
 * site's switch. follow.ts picks one of those that are usable, which means that they still reply to
 * heartbeats (rule LAN4). Rule numbers refer to docs/internals/protocol.
 */

import type { HostId } from "../identity.ts";
import { LAN_SILENCE_US } from "./contract.ts";
import type { TrunkFrame } from "./frames.ts";
import { type Effects, type HostPath, Silence, type SwitchState, type Trunk } from "./state.ts";

export function openLan(state: SwitchState, conn: number, host: HostId): void {
  state.lan.set(conn, { host, via: "lan", conn, announcements: new Map(), silence: new Silence() });
}

/** The path to a host over the trunk, created on first use. */
export function trunkPath({ paths, conn, silence }: Trunk, host: HostId): HostPath {
  const known = paths.get(host);
  if (known !== undefined) return known;
  const path: HostPath = { host, via: "trunk", conn, announcements: new Map(), silence };
  paths.set(host, path);
  return path;
}

/** Direct links, oldest first, then bridges and the trunk. */
export function pathsTo(state: SwitchState, host: HostId): readonly HostPath[] {
  const own = [...state.lan.values(), ...state.bridges].filter((path) => path.host === host);
  const other = state.trunk?.paths.get(host);
  return other === undefined ? own : [...own, other];
}

export function isUsable({ silence }: HostPath): boolean {
  return silence.us <= LAN_SILENCE_US;
}

export function sendTrunk({ trunk }: SwitchState, frame: TrunkFrame, out: Effects): void {
  if (trunk !== null) out.push({ kind: "send-trunk", conn: trunk.conn, frame });
}
