/**
 * Sends frames to the peer. `sendStream` numbers a frame and uses the session's link, so it arrives
 * in order or the session ends. `sendUnordered` is for handshakes, heartbeats and `bye`, which may
 * use any path. Rule numbers refer to docs/internals/protocol.
 */

import { type RandomId, sameBoot } from "../../identity.ts";
import type { PeerBody, PeerFrame } from "../contract/frames.ts";
import { emit } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { OpenSession, PathState } from "../state/session.ts";

/** Breaks ties between the hosts. For example, the one with the lower name opens each session. */
export function hasLowerName(host: HostState): boolean {
  return host.config.host < host.config.peer;
}

/**
 * Sends on the ordered stream of the open session. `from` names the sender's data generation, so
 * that the receiver can ignore a delayed change of state (rule P7). It defaults to the durable one.
 */
export function sendStream(
  host: HostState,
  session: OpenSession,
  body: PeerBody,
  from: RandomId | null = host.page.gen?.id ?? null,
): void {
  session.sent += 1;
  const frame: PeerFrame = {
    vm: host.config.vm,
    session: session.id,
    number: session.sent,
    from,
    body,
  };
  emit(host, { kind: "send-peer", path: session.path, conn: session.conn, frame });
}

/** Sends outside the stream, over one path. */
export function sendUnordered(
  host: HostState,
  path: PathState,
  session: RandomId | null,
  body: PeerBody,
): void {
  if (path.conn === null) return;
  const frame: PeerFrame = {
    vm: host.config.vm,
    session,
    number: 0,
    from: host.page.gen?.id ?? null,
    body,
  };
  emit(host, { kind: "send-peer", path: path.config.id, conn: path.conn, frame });
}

/** Whether the peer runs a boot other than this host's. */
export function isPeerRunning(session: OpenSession, host: HostState): boolean {
  return (
    session.peerBoot !== null &&
    !(host.vm.kind === "running" && sameBoot(host.vm.vmBoot, session.peerBoot))
  );
}
