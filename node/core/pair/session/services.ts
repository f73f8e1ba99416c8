/**
 * This host's connections to the quorum services: sends requests and heartbeats, and tracks which
 * services are reachable. authority/quorum-replies.ts handles the replies.
 *
 * A service keeps one record per VM: the pair's data generation, and the host that it has allowed
 * to continue standalone. Requests report this host's persisted metadata (`host.page`), in which
 * the right `sole` means standalone. Rule numbers refer to docs/internals/protocol.
 */

import type { Arbiter } from "../../disk/page.ts";
import type { ServiceId } from "../../identity.ts";
import type { QuorumFrame, QuorumRequest, SeenCounter } from "../../quorum/messages.ts";
import { emit } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { OpenSession, ServiceState } from "../state/session.ts";

export function serviceOf(host: HostState, id: ServiceId): ServiceState | undefined {
  return host.services.find((service) => service.id === id);
}

/** Heartbeats of a service that may be missed before it counts as unreachable. */
export const HEARTBEATS_MISSED = 3;

/**
 * How long a quorum service must stay unreachable to count as lost, so that the whole detection
 * takes `quorumLost`.
 */
export function serviceLossDelay(host: HostState): number {
  return host.config.timing.quorumLost - HEARTBEATS_MISSED * host.config.timing.quorumBeat;
}

/** Services that replied recently and whose record is known. */
export function reachableServices(host: HostState): readonly ServiceId[] {
  const since = host.now - HEARTBEATS_MISSED * host.config.timing.quorumBeat;
  return host.services
    .filter(({ record, repliedAt }) => record !== null && repliedAt !== null && repliedAt > since)
    .map(({ id }) => id);
}

/**
 * Whether the active host wants the standby to be the designated survivor, because only the standby
 * reaches a quorum service (rule P32). The active host then depends on its peer, so the peer must
 * be keeping up.
 */
export function favoursPeer(host: HostState, session: OpenSession): boolean {
  const isCutOff =
    host.vm.kind === "running" &&
    session.peerServices.length > 0 &&
    reachableServices(host).length === 0;
  // Hosts notice a service's failure or return a few heartbeats apart.
  if (!host.claim.onlyPeerReachesService.hasHeld(isCutOff, host.now, serviceLossDelay(host) / 2))
    return false;
  const isLagging = host.replicationLag.laggingFor > host.config.timing.stepTimeout / 2;
  return host.lease.acksLateSince === null && !isLagging;
}

/** @returns the number of the request, or null when the service is not connected */
export function sendRequest(
  host: HostState,
  service: ServiceState,
  body: QuorumRequest,
): number | null {
  if (service.conn === null) return null;
  const request = service.nextRequest;
  service.nextRequest += 1;
  resendRequest(host, service, request, body);
  return request;
}

/** Sends a request again under its old number. */
export function resendRequest(
  host: HostState,
  service: ServiceState,
  request: number,
  body: QuorumRequest,
): void {
  if (service.conn === null) return;
  const { cluster, vm } = host.config;
  const frame: QuorumFrame<QuorumRequest> = { cluster, vm, host: host.config.host, request, body };
  emit(host, { kind: "send-service", service: service.id, conn: service.conn, frame });
}

/**
 * The generation's quorum service, with the highest counter seen. A lower one means a restored
 * store.
 */
export function currentQuorumService(host: HostState): Arbiter | null {
  const { arbiter } = host.pageNext;
  const record = arbiter === null ? null : serviceOf(host, arbiter.service)?.record;
  if (arbiter === null || record?.instance !== arbiter.instance) return arbiter;
  return record.counter > arbiter.counter ? { ...arbiter, counter: record.counter } : arbiter;
}

/** What this host remembers of the service's counter. */
export function seenCounter(host: HostState, service: ServiceId): SeenCounter | null {
  const { arbiter } = host.pageNext;
  return arbiter?.service === service
    ? { instance: arbiter.instance, counter: arbiter.counter }
    : null;
}

export function serviceUp(host: HostState, service: ServiceState, conn: number): void {
  service.conn = conn;
  service.connectedAt = host.now;
  service.nextRequest = 1;
  if (host.isStarted) watchService(host, service);
}

/** Subscribes to the service's record. Call it on each connection, once the metadata is loaded. */
export function watchService(host: HostState, service: ServiceState): void {
  sendRequest(host, service, watchBody(host, service));
  reportForcedBoot(host, service);
}

/** A service that missed a forced boot would still grant the peer's claim. */
function reportForcedBoot(host: HostState, service: ServiceState): void {
  const { gen, hold } = host.page;
  const isForced = gen?.kind === "forced" || gen?.kind === "damaged" || hold?.kind === "keep";
  if (isForced) overrideRecord(host, service);
}

/** Overwrites the service's record with this host's generation, if the host is standalone. */
export function overrideRecord(host: HostState, service: ServiceState): void {
  const { right, gen } = host.page;
  if (right === "sole" && gen !== null) sendRequest(host, service, { kind: "override", gen });
}

export function heartbeatServices(host: HostState): void {
  for (const service of host.services) {
    if (service.conn === null || host.now - service.heartbeatAt < host.config.timing.quorumBeat)
      continue;
    service.heartbeatAt = host.now;
    sendRequest(
      host,
      service,
      service.record === null ? watchBody(host, service) : { kind: "beat" },
    );
  }
}

/**
 * Reports the newest metadata, so that a service which lost a grant still learns which host has it.
 */
function watchBody(host: HostState, service: ServiceState): QuorumRequest {
  return {
    kind: "watch",
    gen: host.pageNext.gen,
    right: host.pageNext.right,
    seen: seenCounter(host, service.id),
  };
}
