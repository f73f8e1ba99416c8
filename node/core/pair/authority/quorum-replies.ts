/**
 * Handles the replies of the quorum services, which the host passes to `onQuorumReply`.
 *
 * Each reply carries the service's record for this VM: the registered data generation, the host
 * that was granted standalone operation (`holder`), and a counter of changes. The record is first
 * checked against this host's persisted metadata (`host.page`), to detect a service that has lost
 * its state. Replies to a claim for standalone operation then go to claims.ts, and replies to a
 * registration of the pair go to arming.ts. Rule numbers refer to docs/internals/protocol.
 */

import { sameGeneration } from "../../identity.ts";
import type { QuorumAnswer, QuorumFrame } from "../../quorum/messages.ts";
import { markCoverage } from "../../vm/host.ts";
import { historyIndexOf } from "../reconnect/stale-snapshot.ts";
import { currentQuorumService, overrideRecord, seenCounter } from "../session/services.ts";
import { persistMetadata } from "../state/commits.ts";
import { alert } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { ServiceState } from "../state/session.ts";
import { onRegistrationReply } from "./arming.ts";
import { cancelClaim, onClaimReply } from "./claims.ts";

/** A closed connection cancels the pending claim, so that a late grant is never used (rule P10). */
export function serviceDown(host: HostState, service: ServiceState, conn: number): void {
  if (service.conn !== conn) return;
  service.conn = null;
  if (host.claim.pending?.service === service.id)
    cancelClaim(host, "the service's connection closed");
}

export function onQuorumReply(
  host: HostState,
  service: ServiceState,
  frame: QuorumFrame<QuorumAnswer>,
): void {
  if (frame.cluster !== host.config.cluster || frame.vm !== host.config.vm) {
    markCoverage(host, "answer-of-another-vm");
    return;
  }
  service.repliedAt = host.now;
  const { body } = frame;
  if (body.kind === "beat-ok") return;
  if (!acceptRecord(host, service, body)) return;
  switch (body.kind) {
    case "record":
      return;
    case "registered":
    case "stale":
      onRegistrationReply(host, service, frame.request, body);
      return;
    case "grant":
    case "refused":
    case "behind":
      onClaimReply(host, service, frame.request, body);
      return;
  }
}

/**
 * Stores the service's record and checks it against this host's metadata. Returns false for a
 * record older than one seen before, which must not be acted on.
 */
function acceptRecord(
  host: HostState,
  service: ServiceState,
  body: Exclude<QuorumAnswer, { kind: "beat-ok" }>,
): boolean {
  const { record } = body;
  const seen = seenCounter(host, service.id);
  const { right, gen } = host.page;
  // The service's store may have been replaced, but it knows that this host is standalone (`sole`).
  const recordsOwnGrant =
    right === "sole" && record.holder === host.config.host && sameGeneration(record.gen, gen);
  const hasLostState =
    seen !== null &&
    !recordsOwnGrant &&
    (record.instance !== seen.instance || record.counter < seen.counter);
  if (!hasLostState) service.isRecordSuspect = false;
  if (hasLostState && body.kind === "record" && !service.isRecordSuspect) {
    // The peer may have reported a newer counter while this reply was in flight. Ask again first.
    service.isRecordSuspect = true;
    service.record = null;
    return false;
  }
  if (hasLostState && body.kind !== "behind" && body.kind !== "registered") {
    markCoverage(host, "service-forgot");
    const detail = `${service.id} is at ${record.counter}, this host saw ${seen.counter}`;
    alert(host, "quorum-behind", detail);
    host.claim.requireRearm();
    service.record = record;
    // Only this host can tell a reset service that the generation was already granted.
    if (record.holder === null) overrideRecord(host, service);
    return body.kind === "stale" || body.kind === "record";
  }
  service.record = record;
  const { page } = host;
  // The service missed this host going standalone, and could still grant the peer's claim.
  if (right === "sole" && record.holder === null && historyIndexOf(page, record.gen) !== null)
    overrideRecord(host, service);
  const isPairService = page.right === "open" && page.arbiter?.service === service.id;
  if (isPairService && body.kind !== "grant") rememberCounter(host);
  if (isPairService && (record.gen?.id !== page.gen?.id || record.holder !== null))
    host.claim.requireRearm();
  return true;
}

/**
 * Persists the service's counter, so that a store restored from backup is detected later. The
 * counter of a grant is persisted when the host goes standalone.
 */
function rememberCounter(host: HostState): void {
  const arbiter = currentQuorumService(host);
  if (!host.isStarted || arbiter === host.pageNext.arbiter) return;
  persistMetadata(host, { ...host.pageNext, arbiter }, { kind: "nothing" });
}
