/**
 * Drops a peer that responds but acknowledges so late that clients time out (rule P30). Heartbeats
 * do not show this: they are small, and any one network path is enough for them. The host calls
 * `watchReplication` on each tick. Rule numbers refer to docs/internals/protocol.
 */

import type { Milliseconds } from "../../units.ts";
import { closeSession } from "../session/close.ts";
import { reachableServices } from "../session/services.ts";
import { receivedByStandby } from "../state/active-lockstep.ts";
import { alert, failoverRightOf, hasOwnDisk, isHalted, peerFlushMs } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { mayStayArmed } from "./claims.ts";

/**
 * A share of `stepTimeout`. A request may wait one such lag to be accepted and another for its
 * reply.
 */
const LAG_SHARE = 0.4;

export function watchReplication(host: HostState, elapsed: Milliseconds): void {
  const { vm, mirror, replicationLag: lag } = host;
  if (vm.kind !== "running" || !hasOwnDisk(host) || isHalted(host)) {
    lag.reset();
    return;
  }
  const { stepTimeout } = host.config.timing;
  // Only what is durable here counts, or a stall of both disks would be blamed on the peer.
  const sent = { write: host.writer.durable, entry: vm.last };
  const acked = {
    write: (mirror.unacked[0]?.number ?? Number.POSITIVE_INFINITY) - 1,
    // All input waits until the standby confirms that it has left lockstep.
    entry: vm.lockstep?.phase === "leaving" ? 0 : receivedByStandby(vm),
  };
  // If both disks are slow, the peer's may be one batch behind, which is two flushes (rule P35).
  const allowance = 2 * Math.min(host.disk.flushMs, peerFlushMs(host));
  const isLate = lag.tick(elapsed, sent, acked, LAG_SHARE * stepTimeout + allowance);
  if (!isLate || lag.laggingFor < stepTimeout) return;
  if (host.suspicion.isSuspected || !mayContinue(host)) return;
  const detail = `the peer's acknowledgements have lagged for ${Math.round(lag.laggingFor)} ms: continuing without it`;
  alert(host, "replication-slow", detail);
  lag.reset();
  const why = "replication is too slow";
  if (failoverRightOf(host) === "sole") closeSession(host, why);
  else host.suspicion.exclude(why, host.now);
}

/**
 * Whether this host could serve without its peer: it is standalone (`sole`), was chosen in advance
 * (`elected`), or has no fixed role (`open`) and can get permission.
 */
function mayContinue(host: HostState): boolean {
  const right = failoverRightOf(host);
  if (right !== "open") return right === "sole" || right === "elected";
  const { arbiter } = host.page;
  return arbiter === null
    ? mayStayArmed(host.config)
    : reachableServices(host).includes(arbiter.service);
}
