/**
 * Moves replication to the other replication link when the session's link has become much slower
 * (rule P33). After every event, the active host compares the round trips of its heartbeats. It
 * sends the `bye` that closes the session on the faster link, where the next session then opens.
 * Rule numbers refer to docs/internals/protocol.
 */

import { markCoverage } from "../../vm/host.ts";
import { alert } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { OpenSession, PathState } from "../state/session.ts";
import { closeSession } from "./close.ts";
import { isReplicationLinkUp, pathOf } from "./paths.ts";
import { sendUnordered } from "./send.ts";

/** How long the session's link must stay the slower one, as a share of `stepTimeout`. */
const SLOW_SHARE = 0.25;

/** Runs on the active host, whose heartbeats measure every path. */
export function leaveSlowPathIfDue(host: HostState): void {
  const { session, handshake, now, config } = host;
  const faster =
    session.kind === "open" && mayLeave(host, session) ? fasterPath(host, session) : null;
  const isDue = handshake.slowPath.hasHeld(
    faster !== null,
    now,
    SLOW_SHARE * config.timing.stepTimeout,
  );
  if (!isDue || faster === null || session.kind !== "open") return;
  // If both links are degraded, the next handshake could take longer than the lease.
  if ((faster.roundTrip ?? 0) > config.timing.redial / 2) return;
  if (!handshake.leavePath(faster.config.id, now)) return;
  const why = `${session.path} is slower than ${faster.config.id}`;
  markCoverage(host, "slow-path-left");
  alert(host, "link-slow", `${why}: moving replication there`);
  // On the slow link this would queue behind the backlog, while the lease runs out.
  sendUnordered(host, faster, session.id, { kind: "bye", reason: why });
  closeSession(host, why);
  handshake.schedule(now);
}

/**
 * A resync or memory copy keeps a queue on its link by design (rule P31), and a new session would
 * restart it.
 */
function mayLeave({ vm, move }: HostState, session: OpenSession): boolean {
  if (vm.kind !== "running" || (vm.lockstep !== null && vm.lockstep.phase !== "on")) return false;
  return session.resync === null && session.transition === null && move.handover === null;
}

function fasterPath(host: HostState, session: OpenSession): PathState | null {
  const current = pathOf(host, session.path)?.roundTrip ?? 0;
  const { beat } = host.config.timing;
  if (current <= beat) return null;
  const isFaster = (path: PathState): boolean =>
    isReplicationLinkUp(path) &&
    2 * Math.max(path.roundTrip ?? current, path.silentFor - beat) + beat < current;
  return host.paths.find(isFaster) ?? null;
}
