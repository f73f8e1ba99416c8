/**
 * Decides whether the peer counts as lost (state/suspicion.ts), and closes the session if so. The
 * host calls `suspectIfDue` after every event, and claims.ts then tries to continue standalone.
 *
 * A silent peer is lost. So is an excluded one: it responds, but its links are too unstable or too
 * slow to renew the lease under which this host serves.
 */

import { markCoverage } from "../../vm/host.ts";
import { closeSession } from "../session/close.ts";
import { isPeerSilent } from "../session/paths.ts";
import {
  failoverRightOf,
  hasOwnDisk,
  isHalted,
  isPersistingTransition,
  note,
  syncedSession,
} from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";

export function suspectIfDue(host: HostState): void {
  expirePeerExclusion(host);
  excludeUnstablePeerIfDue(host);
  excludeDistantPeerIfDue(host);
  const isSilent = isPeerSilent(host);
  if (isSilent) host.handshake.peerLost();
  if (host.suspicion.update(isSilent, host.now)) {
    markCoverage(host, "peer-suspected");

    note(host, {
      what: "suspect",
      why: host.suspicion.exclusion?.why ?? "every path is silent",
    });
  }

  if (host.suspicion.exclusion !== null) host.handshake.dropPending();
  if (host.suspicion.isSuspected)
    closeSession(host, host.suspicion.exclusion?.why ?? "the peer is suspected");
}

/**
 * Excludes a peer whose links keep reconnecting but never last long enough for a lease. Only a host
 * whose failover right is `open` does so: it can ask a quorum service to continue.
 */
function excludeUnstablePeerIfDue(host: HostState): void {
  const { vm, suspicion, now, config } = host;
  if (vm.kind !== "running" || !vm.isSuspended || suspicion.exclusion !== null || !hasOwnDisk(host))
    return;
  if (failoverRightOf(host) !== "open" || isHalted(host)) return;
  // A silent peer is already suspected, and is readmitted as soon as it returns.
  if (host.suspicion.isSuspected) vm.suspendedAt = now;
  if (now - vm.suspendedAt < config.timing.stepTimeout) return;
  markCoverage(host, "peer-useless");
  vm.suspendedAt = now;
  host.suspicion.exclude("sessions keep failing", host.now);
}

/**
 * Excludes a peer whose confirmations are too late for the VM to boot. If this host has agreed not
 * to continue alone, its silence lets the peer go standalone.
 */
function excludeDistantPeerIfDue(host: HostState): void {
  const { vm, shadow, now, config } = host;
  const { acksLateSince } = host.lease;
  const session = syncedSession(host);
  if (session?.verdict.kind !== "in-sync" || session.verdict.resyncSource !== null) return;
  if (vm.kind !== "none" || shadow !== null || acksLateSince === null || isHalted(host)) return;
  if (session.bootHost !== config.host || session.peerBoot !== null || host.move.isDraining) return;
  if (
    host.suspicion.exclusion !== null ||
    session.transition !== null ||
    isPersistingTransition(host)
  )
    return;
  if (now - Math.max(acksLateSince, session.openedAt) < config.timing.quorumLost) return;
  markCoverage(host, "peer-useless");
  host.suspicion.exclude("leases expire before the VM can boot", host.now);
}

/** This host failed to go standalone. The next handshake decides again. */
function expirePeerExclusion(host: HostState): void {
  const { suspicion } = host;
  if (suspicion.exclusion === null || host.claim.pending !== null || isPersistingTransition(host))
    return;
  if (host.now - suspicion.exclusion.since < host.config.timing.stepTimeout) return;
  markCoverage(host, "bar-in-vain");
  host.suspicion.readmit();
  host.handshake.require();
  if (host.vm.kind === "running") host.vm.suspendedAt = host.now;
}
