/**
 * Lets a host continue standalone once its peer is lost. The host calls `goStandaloneIfDue` after
 * every event. What happens depends on its failover right, which is persisted in its metadata
 * (`host.page`):
 *
 * - `open`: it sends a claim to the quorum service. The service grants each generation (the data
 *   state that both copies share) to one host only (rule T1).
 * - `elected`: the peer agreed beforehand not to continue, so no service is needed (rule T2).
 *
 * Either way the host then persists the right `sole`, which means standalone. It closes its session
 * first, so that it never acknowledges a peer that it is replacing (rule P8). Rule numbers refer to
 * docs/internals/protocol. `host.shadow` is the standby's running copy of the VM in lockstep.
 */

import type { DiskOp } from "../../disk/ops.ts";
import { withNextGeneration } from "../../disk/page.ts";
import type { Generation, RandomId } from "../../identity.ts";
import { invariant } from "../../invariant.ts";
import type { QuorumAnswer } from "../../quorum/messages.ts";
import { drawId, markCoverage } from "../../vm/host.ts";
import type { HostConfig } from "../contract/contract.ts";
import { isForced } from "../reconnect/reconnect.ts";
import { dropShadow } from "../session/end-lockstep.ts";
import { isAwaitingHello, mustSendHello } from "../session/paths.ts";
import {
  currentQuorumService,
  resendRequest,
  seenCounter,
  sendRequest,
  serviceOf,
} from "../session/services.ts";
import { stopVm } from "../session/stop-vm.ts";
import { persistBothSlots, persistMetadata } from "../state/commits.ts";
import {
  copyStateOf,
  failoverRightOf,
  hasOwnDisk,
  isHalted,
  isPersistingTransition,
  note,
} from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { ServiceState } from "../state/session.ts";
import { markIntentsDirty } from "../storage/bitmaps.ts";
import { isClaimDeferred } from "./pre-vote.ts";

/**
 * Whether the lease that this host last gave its peer has surely ended. The active host need not
 * wait for that. Nor does a lockstep standby that takes over from memory, since the peer releases
 * no output without its acknowledgement (rule LS17).
 */
export function isPromiseOver(host: HostState): boolean {
  return host.now >= host.lease.promiseUntil;
}

export function nextGeneration(
  host: HostState,
  kind: Generation["kind"],
  id: RandomId,
): Generation {
  return { n: (host.pageNext.gen?.n ?? 0) + 1, id, kind, by: host.config.host };
}

/**
 * Renumbers `gen` above every known generation, because the network switches send clients to the
 * host with the highest number.
 */
export function withHigherNumber(
  gen: Generation,
  known: readonly (Generation | null | undefined)[],
): Generation {
  return { ...gen, n: Math.max(gen.n, ...known.map((other) => (other?.n ?? 0) + 1)) };
}

/**
 * This copy may be corrupt. As the source of a resync it would overwrite the peer's good blocks.
 */
export function needsPeerCopy({ corrupt: { torn }, mismatch }: HostState): boolean {
  return torn.count > 0 && !torn.isBestCopy && mismatch.choice !== "own";
}

function mayGoStandalone(host: HostState): boolean {
  return (
    host.session.kind === "none" &&
    host.handshake.pending === null &&
    !mustSendHello(host) &&
    !isAwaitingHello(host) &&
    host.suspicion.isSuspected &&
    host.isStarted &&
    hasOwnDisk(host) &&
    host.eligibility.barred === null &&
    (!isHalted(host) || host.mismatch.choice === "own") &&
    !isPersistingTransition(host) &&
    copyStateOf(host) === "in-sync" &&
    !needsPeerCopy(host) &&
    (host.vm.kind === "running" ||
      host.suspicion.isGone ||
      host.shadow !== null ||
      isPromiseOver(host))
  );
}

/** A disk counts as working if it responded within this many milliseconds. */
const RESPONDED_WITHIN = 250;

/**
 * Checks the disk before claiming. A host that wins the claim but cannot persist it would block a
 * healthy peer.
 */
export function isDiskResponding(host: HostState): boolean {
  const { now, disk, suspicion } = host;
  if (disk.answeredAt >= suspicion.since && now - disk.answeredAt <= RESPONDED_WITHIN) return true;
  // Write something: an empty flush succeeds even on a read-only file system.
  if (host.disk.commits.size === 0) persistMetadata(host, host.pageNext, { kind: "nothing" });
  return false;
}

/**
 * Whether a reachable service records a forced boot of the peer. An elected host needs no grant and
 * would otherwise serve a stale copy. A later `resolve` or pairing gets a higher number.
 */
export function isPeerForced({ services, page, config }: HostState): boolean {
  return services.some(({ record }) => {
    const gen = record?.holder === config.peer ? record.gen : null;
    return isForced(gen) && (gen?.n ?? 0) > (page.gen?.n ?? 0);
  });
}

export function goStandaloneIfDue(host: HostState): void {
  if (!mayGoStandalone(host) || mayPeerClaimFirst(host) || isPeerForced(host)) return;
  // This precedes the disk check, or a handshake would start during each probe of the disk.
  if (isClaimHeldBack(host)) withholdHello(host);
  if (!isDiskResponding(host)) return;
  const right = failoverRightOf(host);
  if (right === "elected" || isElectedWhileArmed(host)) {
    becomeStandalone(
      host,
      nextGeneration(host, "alone", drawId(host)),
      "elected, the peer is silent",
    );
  } else if (right === "open" && host.config.services.length > 0) {
    claimIfDue(host);
  } else if (right === "open" && host.config.peerLoss === "continue") {
    markCoverage(host, "alone-by-policy");
    becomeStandalone(
      host,
      nextGeneration(host, "alone", drawId(host)),
      "no service, policy continue",
    );
  }
}

/**
 * An unanswered claim is cancelled for a while so that a handshake can run: the peer may be back
 * while the service is not (rule P11).
 */
function claimIfDue(host: HostState): void {
  const { arbiter, gen } = host.page;
  if (arbiter === null || gen === null) return;
  const service = serviceOf(host, arbiter.service);
  if (service === undefined || service.conn === null || host.now < host.claim.dueAt) return;
  const claim = host.claim.pending;
  if (claim !== null && host.now - claim.sentAt >= host.config.timing.stepTimeout) {
    markCoverage(host, "claim-unanswered");
    cancelClaim(host, "the service does not answer");
    host.claim.schedule(host.now + host.config.timing.claimRetry);
    host.handshake.schedule(host.now);
    return;
  }
  if (claim !== null) {
    repeatClaim(host, service);
    return;
  }
  if (isClaimDeferred(host, service)) return;
  const next = nextGeneration(host, "alone", drawId(host));
  const request = sendRequest(host, service, {
    kind: "claim",
    from: gen,
    gen: next,
    seen: seenCounter(host, service.id),
  });
  if (request === null) return;
  host.claim.sent({
    service: service.id,
    conn: service.conn,
    request,
    from: gen,
    gen: next,
    sentAt: host.now,
  });
  host.claim.schedule(host.now + host.config.timing.claimRetry);
  note(host, { what: "claim", state: "sent", from: gen.id, gen: next.id });
}

/** A new claim is due, but pre-vote.ts defers it. */
function isClaimHeldBack(host: HostState): boolean {
  const { page, claim, now } = host;
  if (failoverRightOf(host) !== "open" || claim.pending !== null || now < claim.dueAt) return false;
  const service = page.arbiter === null ? undefined : serviceOf(host, page.arbiter.service);
  return service !== undefined && service.conn !== null && isClaimDeferred(host, service);
}

/** Delays the handshake, which would keep the peer from suspecting this host and taking over. */
function withholdHello({ handshake, suspicion, now, config }: HostState): void {
  if (now - suspicion.since >= config.timing.stepTimeout) return;
  handshake.schedule(Math.max(handshake.dueAt, now + config.timing.tick));
}

/**
 * In a partition both hosts suspect each other within a heartbeat. The standby lets the active host
 * claim first, which saves a reboot.
 */
function mayPeerClaimFirst(host: HostState): boolean {
  const { vm, shadow, suspicion, now, config } = host;
  if (failoverRightOf(host) !== "open" || config.services.length === 0) return false;
  if (vm.kind === "running" || suspicion.isGone || suspicion.exclusion !== null) return false;
  // A takeover from memory needs no reboot.
  if (shadow !== null) return false;
  const { beat, tick } = config.timing;
  return now < suspicion.since + beat + 2 * tick;
}

/**
 * To change the elected host without a quorum service, both hosts are briefly `open` (arming.ts).
 * Meanwhile only the host that made the generation may go standalone.
 */
function isElectedWhileArmed({ page, pageNext, config }: HostState): boolean {
  const isOwn = page.right === "open" && pageNext.right === "open" && page.arbiter === null;
  return isOwn && page.gen?.by === config.host && !mayStayArmed(config);
}

/** Whether the policy lets both hosts go standalone without a quorum service. */
export function mayStayArmed({ services, peerLoss }: HostConfig): boolean {
  return services.length === 0 && peerLoss === "continue";
}

function repeatClaim(host: HostState, service: ServiceState): void {
  const claim = host.claim.pending;
  if (claim === null) return;
  host.claim.schedule(host.now + host.config.timing.claimRetry);
  resendRequest(host, service, claim.request, {
    kind: "claim",
    from: claim.from,
    gen: claim.gen,
    seen: seenCounter(host, service.id),
  });
}

export function cancelClaim(host: HostState, why: string): void {
  const claim = host.claim.pending;
  if (claim === null) return;
  host.claim.cancel();
  markCoverage(host, "claim-cancelled");
  note(host, { what: "claim", state: "cancelled", from: why, gen: claim.gen.id });
}

export function onClaimReply(
  host: HostState,
  service: ServiceState,
  request: number,
  reply: QuorumAnswer & { kind: "grant" | "refused" | "behind" },
): void {
  const claim = host.claim.pending;
  if (claim?.service !== service.id || claim.request !== request || claim.conn !== service.conn) {
    markCoverage(host, "claim-answer-late");
    return;
  }
  host.claim.answered();
  const { record } = reply;
  if (reply.kind === "grant" && record.gen !== null) {
    invariant(host.session.kind === "none", "a claim is out only while no session is open");
    note(host, { what: "claim", state: "granted", from: claim.from.id, gen: record.gen.id });
    becomeStandalone(host, record.gen, "granted");
    return;
  }
  note(host, { what: "claim", state: "refused", from: claim.from.id, gen: claim.gen.id });
  markCoverage(host, reply.kind === "behind" ? "claim-behind" : "claim-refused");
  if (host.suspicion.exclusion !== null) {
    // The peer may have won, so readmit it. The delay prevents a loop of handshakes and refusals.
    host.suspicion.readmit();
    host.handshake.schedule(host.now + host.config.timing.rejoin);
  }
  if (reply.kind !== "refused") return;
  stopVm(host, "the claim was refused");
  dropShadow(host, "the claim was refused");
}

/**
 * Persists that this host is standalone. The same commit marks every extent of the write-intent log
 * dirty. Pending writes complete only after it.
 */
export function becomeStandalone(host: HostState, gen: Generation, why: string): void {
  const page = host.pageNext;
  invariant(page.gen !== null && page.copy === "in-sync", "only a copy in sync goes on alone");
  const joint = page.gen.kind === "joint" ? page.gen : null;
  const ops: DiskOp[] = markIntentsDirty(host);
  // Unacknowledged writes of the last resync need dirty bits now.
  host.writer.forgetMirrored();
  const parent = page.parent?.kind === "joint" ? page.parent : null;
  persistBothSlots(
    host,
    {
      ...withNextGeneration(page, gen),
      right: "sole",
      copy: "ahead",
      base: joint === null ? null : { gen: joint, parent },
      arbiter: currentQuorumService(host),
      hold: page.hold?.kind === "mismatch" ? null : page.hold,
    },
    { kind: "sole", why },
    ops,
  );
}
