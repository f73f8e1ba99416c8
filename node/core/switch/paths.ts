/** The paths to each host, and their liveness (LAN4). */

import type { HostId } from "../identity.ts";
import { LAN_SILENCE_US } from "./contract.ts";
import type { TrunkFrame } from "./frames.ts";
import { type HostPath, type Out, Silence, type SwitchState, type Trunk } from "./state.ts";

export function openLan(state: SwitchState, conn: number, host: HostId): void {
  state.lan.set(conn, { host, via: "lan", conn, heard: new Map(), silence: new Silence() });
}

/** The path to a host over the trunk, created on first use. */
export function trunkPath({ paths, conn, silence }: Trunk, host: HostId): HostPath {
  const known = paths.get(host);
  if (known !== undefined) return known;
  const path: HostPath = { host, via: "trunk", conn, heard: new Map(), silence };
  paths.set(host, path);
  return path;
}

/** Direct links, oldest first, then the trunk. */
export function pathsTo(state: SwitchState, host: HostId): readonly HostPath[] {
  const own = [...state.lan.values()].filter((path) => path.host === host);
  const other = state.trunk?.paths.get(host);
  return other === undefined ? own : [...own, other];
}

export function isUsable({ silence }: HostPath): boolean {
  return silence.us <= LAN_SILENCE_US;
}

export function sendTrunk({ trunk }: SwitchState, frame: TrunkFrame, out: Out): void {
  if (trunk !== null) out.push({ kind: "send-trunk", conn: trunk.conn, frame });
}
