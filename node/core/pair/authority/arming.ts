/**
 * Switches an in-sync pair between its two ways of surviving the loss of a host. The host calls the
 * `...IfDue` functions after every event, and the `on...` functions for replies.
 *
 * - Armed: the pair is registered with a quorum service, and either host may ask that service for
 *   permission to continue standalone. Both hosts are `open`.
 * - Disarmed: no service is available, so the survivor is chosen in advance. One host is `elected`.
 *   The other has `ceded`: it has agreed not to continue without its peer.
 *
 * These values are a host's failover right, and are persisted in its metadata (`host.page`). Arming
 * (rule T5) and disarming (rule T6) each start a new generation, like a data generation UUID in
 * DRBD. A transition is requested once, and ends with its reply, a timeout or the end of the
 * session. Its messages name the generation that it starts from (`from`), so that a delayed one is
 * ignored (rule P7). Rule numbers refer to docs/internals/protocol.
 */

import { withNextGeneration } from "../../disk/page.ts";
import { type HostId, type RandomId, sameGeneration } from "../../identity.ts";
import type { QuorumAnswer } from "../../quorum/messages.ts";
import { drawId, markCoverage } from "../../vm/host.ts";
import type { BodyOf } from "../contract/frames.ts";
import { closeSession } from "../session/close.ts";
import { hasLowerName, sendStream } from "../session/send.ts";
import {
  favoursPeer,
  reachableServices,
  sendRequest,
  serviceLossDelay,
} from "../session/services.ts";
import { persistBothSlots, persistMetadata } from "../state/commits.ts";
import {
  failoverRightOf,
  isHalted,
  isPersistingTransition,
  syncedSession,
} from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { OpenSession, PendingTransition, ServiceState } from "../state/session.ts";
import { isDiskResponding, mayStayArmed, nextGeneration, withHigherNumber } from "./claims.ts";

/** Closes the session if a transition has had no reply in time. */
export function timeOutTransitionIfDue(host: HostState): void {
  const { session } = host;
  if (
    session.kind !== "open" ||
    session.transition === null ||
    host.now < session.transition.deadline
  )
    return;
  markCoverage(host, `step-timeout-${session.transition.kind}`);
  closeSession(host, `${session.transition.kind} was not answered`);
}

function mayStartTransition(host: HostState, session: OpenSession): boolean {
  return (
    session.transition === null && !isPersistingTransition(host) && host.eligibility.barred === null
  );
}

/**
 * Arms the pair (rule T5): the elected host registers the next generation with the first quorum
 * service that both hosts reach.
 */
export function armIfDue(host: HostState): void {
  const session = syncedSession(host);
  if (session === null || !mayStartTransition(host, session) || failoverRightOf(host) !== "elected")
    return;
  if (resyncSourceOf(session) === host.config.host || session.isLeaving) return;
  // An elected active host needs no lease.
  if (host.vm.kind === "running" && host.lease.acksLateSince !== null) return;
  if (isSettingUp(host) && resyncSourceOf(session) === null && !session.isLeaveSent) return;
  const service = servicesReachedByBoth(host, session)[0];
  if (service === undefined || service.record === null) {
    if (mayStayArmed(host.config) || shouldMoveElection(host, session))
      armWithoutQuorum(host, session);
    return;
  }
  const next = nextGeneration(host, "joint", drawId(host));
  const gen = withHigherNumber(next, [service.record.gen]);
  const request = sendRequest(host, service, {
    kind: "register",
    gen,
    counter: service.record.counter,
  });
  if (request === null || service.conn === null) return;
  session.transition = {
    kind: "register",
    gen,
    deadline: host.now + host.config.timing.stepTimeout,
    asked: { service: service.id, conn: service.conn, request },
  };
}

/**
 * The guest's first boot has not served yet. A takeover would protect no client, and after a mere
 * stall of this host it would abort the set-up.
 */
function isSettingUp({ config, vm, pageNext }: HostState): boolean {
  if (config.hasSetUp !== true) return false;
  if (vm.kind === "none") return pageNext.vmBoot === null;
  return vm.vmBoot.n === 1 && (vm.kind === "booting" || !vm.isAnnounced);
}

/**
 * Whether the peer should become the elected host. Without a quorum service, that takes arming
 * briefly and disarming again. It is needed when the peer has the better copy, runs the VM or alone
 * reaches a quorum service (rule P32), and when this host leaves the pair. A network switch that
 * requires a higher generation causes the same two steps.
 */
function shouldMoveElection(host: HostState, session: OpenSession): boolean {
  if (resyncSourceOf(session) !== null || session.isLeaveSent) return true;
  if (host.claim.mustRearm && host.config.services.length === 0) return true;
  if (host.vm.kind !== "none") return favoursPeer(host, session);
  return session.peerBoot !== null && !session.isFavoured;
}

/** Arms without a quorum service. See `isElectedWhileArmed`. */
function armWithoutQuorum(host: HostState, session: OpenSession): void {
  const gen = nextGeneration(host, "joint", drawId(host));
  host.claim.rearmed();
  persistBothSlots(
    host,
    { ...withNextGeneration(host.pageNext, gen), right: "open", arbiter: null },
    { kind: "say-armed", session: session.id },
  );
}

/** In the configured order. */
function servicesReachedByBoth(host: HostState, session: OpenSession): readonly ServiceState[] {
  const reachable = reachableServices(host);
  return host.services.filter(
    ({ id, conn, record }) =>
      conn !== null &&
      record !== null &&
      reachable.includes(id) &&
      session.peerServices.includes(id),
  );
}

export function resyncSourceOf({ verdict }: OpenSession): HostId | null {
  return verdict.kind === "in-sync" && verdict.isRepairing !== true ? verdict.resyncSource : null;
}

/**
 * The elected host goes standalone when the copies differ or the peer leaves. An `open` host first
 * asks the peer to cede, so no quorum service is needed.
 */
export function leavePairIfDue(host: HostState): void {
  const session = syncedSession(host);
  if (session === null || !mayStartTransition(host, session) || failoverRightOf(host) !== "elected")
    return;
  if (isHalted(host)) return;
  const isDifferent = resyncSourceOf(session) === host.config.host;
  if (!isDifferent && !session.isLeaving) return;
  markCoverage(host, isDifferent ? "part-to-equalise" : "part-from-leaver");
  host.suspicion.excludeAsGone(isDifferent ? "the copies differ" : "it leaves", host.now);
}

export function onRegistrationReply(
  host: HostState,
  service: ServiceState,
  request: number,
  reply: QuorumAnswer & { kind: "registered" | "stale" },
): void {
  const session = syncedSession(host);
  const transition = session?.transition ?? null;
  if (
    session === null ||
    transition?.kind !== "register" ||
    !isReplyTo(transition, service, request)
  ) {
    markCoverage(host, "registration-answer-late");
    return;
  }
  session.transition = null;
  if (reply.kind === "stale") {
    markCoverage(host, "registration-stale");
    return;
  }
  const { instance, counter } = reply.record;
  host.claim.rearmed();
  persistBothSlots(
    host,
    {
      ...withNextGeneration(host.pageNext, transition.gen),
      right: "open",
      arbiter: { service: service.id, instance, counter },
    },
    { kind: "say-armed", session: session.id },
  );
}

/** Each service counts the requests of each connection from 1. */
function isReplyTo(
  { asked }: PendingTransition,
  { id, conn }: ServiceState,
  request: number,
): boolean {
  return asked?.service === id && asked.conn === conn && asked.request === request;
}

/**
 * Tells the peer that the pair is armed. A handshake repeats this if the message was lost
 * (reconnect case D14).
 */
export function sendArmed(host: HostState, session: OpenSession): void {
  const { gen, arbiter, parent } = host.page;
  if (gen === null || parent === null) return;
  session.peerRight = "open";
  session.peerGen = gen;
  sendStream(host, session, { kind: "armed", gen, arbiter }, parent.id);
}

/** The elected peer has armed the pair, so this host may claim again. */
export function onArmed(
  host: HostState,
  session: OpenSession,
  body: BodyOf<"armed">,
  from: RandomId | null,
): void {
  if (
    failoverRightOf(host) !== "ceded" ||
    from !== host.page.gen?.id ||
    isPersistingTransition(host)
  ) {
    markCoverage(host, "armed-ignored");
    return;
  }
  session.peerRight = "open";
  session.peerGen = body.gen;
  persistMetadata(
    host,
    { ...withNextGeneration(host.pageNext, body.gen), right: "open", arbiter: body.arbiter },
    { kind: "nothing" },
  );
}

/**
 * Disarms the pair (rule T6): asks the peer to cede, for example when the quorum service is lost or
 * its record is in doubt.
 */
export function disarmIfDue(host: HostState): void {
  const session = syncedSession(host);
  if (session === null || failoverRightOf(host) !== "open") return;
  const why = whyDisarm(host, session);
  if (why === null || !isRequester(host, session) || !mayStartTransition(host, session)) return;
  // The peer will leave this generation, so it must first be durable in both metadata slots here.
  if (session.peerRight !== "open" || host.pages.length > 0) return;
  // A host that cannot persist its election would block a peer that has ceded.
  if (host.disk.silentFor > 0 || !isDiskResponding(host)) return;
  const gen = nextGeneration(host, "joint", drawId(host));
  session.transition = {
    kind: "cede",
    gen,
    deadline: host.now + host.config.timing.stepTimeout,
    asked: null,
  };
  markCoverage(host, `disarm-${why}`);
  sendStream(host, session, { kind: "cede", gen });
}

/** These complete the names of coverage points. `equalise` means that the copies need a resync. */
type DisarmReason = "equalise" | "leave" | "arbiter-lost" | "too-far" | "rearm" | "preferred-back";

function whyDisarm(host: HostState, session: OpenSession): DisarmReason | null {
  // Both run after every event, because they measure durations.
  const isLost = isServiceLost(host, session);
  const isBack = isPreferredBack(host, session);
  if (resyncSourceOf(session) !== null) return "equalise";
  if (session.isLeaving) return "leave";
  if (isLost) return "arbiter-lost";
  if (isTooFar(host, session)) return "too-far";
  if (host.claim.mustRearm) return "rearm";
  return isBack ? "preferred-back" : null;
}

/** Whether leases arrive too late to keep the VM serving. An elected host needs none. */
function isTooFar(host: HostState, { openedAt }: OpenSession): boolean {
  const { vm, now, config } = host;
  const { acksLateSince } = host.lease;
  if (vm.kind !== "running" || acksLateSince === null) return false;
  return now - Math.max(acksLateSince, openedAt) >= config.timing.quorumLost;
}

/** The host that asks is elected: usually the active host, else the one with the lower name. */
function isRequester(host: HostState, session: OpenSession): boolean {
  const source = resyncSourceOf(session);
  if (source !== null) return source === host.config.host;
  if (session.isLeaving) return true;
  if (session.isLeaveSent) return false;
  if (host.vm.kind !== "none") return !favoursPeer(host, session);
  return session.peerBoot === null ? hasLowerName(host) : session.isFavoured;
}

/**
 * The pair uses another service, and both hosts have reached the preferred one for `quorumBack`.
 */
function isPreferredBack(host: HostState, session: OpenSession): boolean {
  const [preferred] = host.services;
  const arbiter = host.page.arbiter?.service;
  const isReachable =
    preferred !== undefined &&
    arbiter !== undefined &&
    arbiter !== preferred.id &&
    servicesReachedByBoth(host, session).includes(preferred);
  return host.claim.preferredBack.hasHeld(isReachable, host.now, host.config.timing.quorumBack);
}

function isServiceLost(host: HostState, session: OpenSession): boolean {
  // Armed only to move the election, which must now finish.
  if (host.page.arbiter === null) return !mayStayArmed(host.config);
  const arbiter = host.page.arbiter.service;
  const isReachable =
    reachableServices(host).includes(arbiter) && session.peerServices.includes(arbiter);
  return host.claim.serviceLost.hasHeld(!isReachable, host.now, serviceLossDelay(host));
}

/** The peer asks to be elected. This host persists that it has ceded, and then replies. */
export function onCede(
  host: HostState,
  session: OpenSession,
  body: BodyOf<"cede">,
  from: RandomId | null,
): void {
  if (isPersistingTransition(host)) {
    session.heldCede = { gen: body.gen, from };
    return;
  }
  const isForThisGeneration = failoverRightOf(host) === "open" && from === host.page.gen?.id;
  const keepsElection = host.vm.kind !== "none" && !session.hasFavouredPeer;
  const isCrossing = session.transition?.kind === "cede";
  // When requests cross, that of the host with the higher name wins, so that only one host cedes.
  if (!isForThisGeneration || keepsElection || (isCrossing && !hasLowerName(host))) {
    markCoverage(host, "cede-ignored");
    if (isForThisGeneration && keepsElection) {
      // The active host asks instead. It cedes after all if the VM moves away first.
      host.claim.requireRearm();
      session.heldCede = { gen: body.gen, from };
    }
    return;
  }
  if (isCrossing) session.transition = null;
  session.peerRight = "open";
  host.claim.rearmed();
  persistBothSlots(
    host,
    { ...withNextGeneration(host.pageNext, body.gen), right: "ceded", arbiter: null },
    { kind: "say-ceded", session: session.id, from },
  );
}

/** Retries a `cede` that arrived during a metadata write or while the VM ran here. */
export function resumeHeldCede(host: HostState): void {
  const { session } = host;
  if (session.kind !== "open" || session.heldCede === null || isPersistingTransition(host)) return;
  if (host.vm.kind !== "none" && host.claim.mustRearm) return;
  const { gen, from } = session.heldCede;
  session.heldCede = null;
  onCede(host, session, { kind: "cede", gen }, from);
}

/** The peer has durably ceded, so this host may persist that it is elected. */
export function onCeded(
  host: HostState,
  session: OpenSession,
  body: BodyOf<"ceded">,
  from: RandomId | null,
): void {
  const { transition } = session;
  if (
    transition?.kind !== "cede" ||
    !sameGeneration(transition.gen, body.gen) ||
    from !== host.page.gen?.id
  ) {
    markCoverage(host, "ceded-ignored");
    return;
  }
  session.transition = null;
  session.peerRight = "ceded";
  session.peerGen = body.gen;
  persistMetadata(
    host,
    { ...withNextGeneration(host.pageNext, body.gen), right: "elected", arbiter: null },
    { kind: "elected", session: session.id },
  );
}
