/**
 * Checks that a host makes before it asks the quorum service for permission to continue standalone
 * (a claim), like Raft's pre-vote. A grant cannot be revoked, so a half-connected host that won
 * would block its healthy peer. claims.ts asks `isClaimDeferred` before each new claim.
 *
 * - A host claims only after a recent reply from the quorum service (rule P28).
 * - A host that its clients cannot reach lets the peer claim first (rule P29).
 *
 * Rule numbers refer to docs/internals/protocol.
 */

import { HEARTBEATS_MISSED, sendRequest, serviceOf } from "../session/services.ts";
import { failoverRightOf } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { ServiceState } from "../state/session.ts";

/** Whether this host has to wait before it sends a new claim. */
export function isClaimDeferred(host: HostState, service: ServiceState): boolean {
  return !isReceiving(host, service) || isYieldingToPeer(host);
}

/** A host that receives nothing also finds its peer silent. A fresh reply rules that out. */
function isReceiving(host: HostState, { repliedAt, connectedAt }: ServiceState): boolean {
  const { silence, quorumBeat } = host.config.timing;
  const aliveAt = Math.max(repliedAt ?? connectedAt, connectedAt);
  if (host.now - aliveAt > HEARTBEATS_MISSED * quorumBeat) return false;
  const hasTimedOut = host.paths.some(({ silentFor }) => silentFor >= silence);
  return !hasTimedOut || aliveAt >= host.suspicion.since - silence / 4;
}

/** A host without clients loses nothing by waiting until its peer has had time to claim. */
function isYieldingToPeer({ lan, suspicion, vm, now, config }: HostState): boolean {
  if (!lan.hasMissedProbe || suspicion.isGone) return false;
  const { silence, claimRetry } = config.timing;
  // If neither host has clients, the active one still claims first.
  return now < suspicion.since + claimRetry + (vm.kind === "running" ? 2 : 3) * silence;
}

/** Probes the service while the peer falls silent, so that the pre-vote costs no round trip. */
export function probeQuorumIfDue(host: HostState): void {
  const { page, paths, suspicion, now } = host;
  const { silence, beat } = host.config.timing;
  if (page.arbiter === null || failoverRightOf(host) !== "open") return;
  const service = serviceOf(host, page.arbiter.service);
  if (service === undefined || service.record === null || now - service.heartbeatAt < beat) return;
  const isNeeded = suspicion.isSuspected
    ? now - suspicion.since < silence && !isReceiving(host, service)
    : paths.every(({ silentFor }) => silentFor >= silence / 3);
  if (!isNeeded) return;
  service.heartbeatAt = now;
  sendRequest(host, service, { kind: "beat" });
}
