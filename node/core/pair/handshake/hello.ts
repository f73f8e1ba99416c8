/**
 * The handshake that opens a session between the hosts.
 *
 * 1. The host with the lower name sends `hello` with its state (`openIfDue`).
 * 2. The other replies with its own (`answerHelloIfDue`).
 * 3. The first confirms with `opened`.
 *
 * Each host then computes the same verdict (reconnect/reconnect.ts) and carries it out
 * (verdicts.ts), such as a resync. `acceptFrame` checks every later frame against the open session.
 *
 * The state includes the host's page, its persisted protocol metadata (disk/page.ts). There,
 * `right` says what the host may do without its peer: it is standalone (`sole`), may continue
 * unasked (`elected`), or must ask a quorum service (`open`). That request is a claim. Rule numbers
 * refer to docs/internals/protocol.
 */

import type { RandomId } from "../../identity.ts";
import { drawId, markCoverage } from "../../vm/host.ts";
import { cancelClaim } from "../authority/claims.ts";
import type { BodyOf, PeerFrame, ReportedState } from "../contract/frames.ts";
import { isStalledTooLong, onPeerDiskDead } from "../health/failed-disk.ts";
import { compareSettings, settingsOf } from "../health/settings.ts";
import { describeIncompatibility, NO_SNAPSHOT } from "../lockstep/compatibility.ts";
import { isCopySuspect, isCopyUnverified } from "../lockstep/mismatch.ts";
import { lockstepView } from "../lockstep/takeover.ts";
import { reconnect } from "../reconnect/reconnect.ts";
import type { Verdict } from "../reconnect/verdict.ts";
import { closeSession, reopenSession } from "../session/close.ts";
import { isReplicationLinkUp, pathOf, resetSilence } from "../session/paths.ts";
import { hasLowerName, sendStream, sendUnordered } from "../session/send.ts";
import { reachableServices } from "../session/services.ts";
import { persistMetadata } from "../state/commits.ts";
import { failoverRightOf, hasOwnDisk, note, syncedSession } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { type CompletedHandshake, OpenSession, type PathState } from "../state/session.ts";
import { hasPendingWrites } from "../storage/complete.ts";
import { enterVerdict } from "./verdicts.ts";

/**
 * A hello must describe a settled disk, because the peer resends writes from the position that it
 * reports (rule P17). So no metadata change or write of an old session may be in flight. A host
 * with a failed disk connects only to keep its VM running on the peer's copy.
 */
function isReadyForHello(host: HostState): boolean {
  if (!host.isStarted || host.suspicion.exclusion !== null || hasWithdrawn(host)) return false;
  if (!host.disk.isGood) return host.vm.kind === "running";
  // A metadata write that only probes the disk changes nothing.
  const isPageChanging = host.pages.some(
    ({ page, after }) => page !== host.page || after.kind !== "nothing",
  );
  if (isPageChanging || isStalledTooLong(host)) return false;
  return host.vm.kind === "running" || host.shadow !== null || host.writer.isIdle;
}

/**
 * A host that took itself out of service sends nothing, so that its peer takes over. A standalone
 * one keeps connecting, since a peer that was elected earlier would take over with a stale copy.
 */
function hasWithdrawn(host: HostState): boolean {
  return host.eligibility.barred?.by === "own" && failoverRightOf(host) !== "sole";
}

function viewOf(host: HostState): ReportedState {
  const { vm } = host;
  const redirectGen = vm.kind === "running" && host.traits.readsDisk ? vm.redirectGen : null;
  return {
    host: host.config.host,
    page: host.page,
    running: vm.kind === "running",
    suspended: vm.kind === "running" && vm.isSuspended,
    vmBoot: vm.kind === "running" ? vm.vmBoot : host.page.vmBoot,
    applied: host.writer.durable,
    lastWrite: vm.kind === "running" ? host.mirror.lastWrite : 0,
    doubts: vm.kind === "running" && isCopySuspect(host),
    intents: host.intents.list(),
    digests: host.checksums.digests(),
    diskGood: host.disk.isGood,
    ...(redirectGen !== null && { redirectGen }),
    rotten: host.corrupt.extents(),
    torn: host.corrupt.torn.count,
    mustFetch: host.corrupt.torn.count > 0 && !host.corrupt.torn.wasFetched,
    filled: host.checksums.countFilled(),
    protect: host.config.protect,
    seen: reachableServices(host),
    mustRearm: host.claim.mustRearm,
    settings: settingsOf(host),
    machine: host.config.machine,
    level: host.protection.level,
    lockstep: lockstepView(host),
  };
}

/**
 * Reconnects to compare the copies once the peer has every write. A remaining difference was
 * written by the peer's own VM in lockstep.
 */
export function compareAgainIfDue(host: HostState): void {
  const session = syncedSession(host);
  if (session?.verdict.kind !== "in-sync" || host.vm.kind !== "running" || hasPendingWrites(host))
    return;
  if (!isCopyUnverified(host) || host.vm.isBusy || session.verdict.resyncSource !== null) return;
  // On a slow disk the new hello could be so late that the peer takes over.
  if (!isReadyForHello(host)) return;
  markCoverage(host, "compared-again");
  reopenSession(host, "the copies are compared again");
}

/**
 * The host with the lower name opens the session. Retries rotate over the replication links, since
 * a black-holed link looks connected.
 */
export function openIfDue(host: HostState): void {
  if (host.session.kind !== "none" || !hasLowerName(host) || host.claim.pending !== null) return;
  if (host.now < host.handshake.dueAt || !isReadyForHello(host)) return;
  const up = host.paths.filter(isReplicationLinkUp);
  const { preferredPath, timeouts } = host.handshake;
  const path = up.find(({ config }) => config.id === preferredPath) ?? up[timeouts % up.length];
  if (path === undefined || path.conn === null) return;
  const nonce = drawId(host);
  const view = viewOf(host);
  host.session = {
    kind: "hello-sent",
    path: path.config.id,
    conn: path.conn,
    nonce,
    view,
    since: host.now,
  };

  // The peer's silence counts only from the first hello.
  if (host.handshake.isRequired)
    for (const other of host.paths) if (other.conn !== null) resetSilence(other);
  host.handshake.sent(host.now + helloTimeout(host));
  sendUnordered(host, path, null, { kind: "hello", nonce, answers: null, view });
}

/**
 * Half the failure timeout, or more on a slow link. Suspicion drops a pending hello, so a retry
 * must go out between two suspicions.
 */
function helloTimeout(host: HostState): number {
  const { claimRetry, redial, silence, stepTimeout } = host.config.timing;
  // Without a disk the VM waits until the peer is standalone, so retry quickly.
  const shortest = hasOwnDisk(host) ? Math.max(claimRetry, silence / 2) : redial;
  return Math.max(shortest, Math.min(2 * host.handshake.roundTrip, stepTimeout));
}

/** A late reply shows that the peer is alive and the link slow. The next hello waits longer. */
function onLateReply(host: HostState, path: PathState, id: RandomId | null): boolean {
  if (!host.handshake.answeredLate(id, host.now)) return false;
  resetSilence(path);
  return true;
}

/** Times out a handshake, so that a retry or a claim can follow. */
export function giveUpHelloIfDue(host: HostState): void {
  const { session } = host;
  if (session.kind !== "hello-sent" && session.kind !== "answered") return;
  if (host.now < session.since + helloTimeout(host)) return;
  host.handshake.timedOut(session);
  host.session = { kind: "none" };
}

export function onHello(host: HostState, path: PathState, body: BodyOf<"hello">): void {
  resetSilence(path);
  if (path.conn === null || path.config.role !== "alink") return;
  if (body.answers === null) {
    if (hasLowerName(host)) return;
    // On the other replication link a hello can overtake `disk-dead`. Answering it would stop the
    // peer's VM.
    if (!body.view.diskGood && syncedSession(host)?.verdict.kind === "in-sync")
      onPeerDiskDead(host);
    if (host.suspicion.exclusion !== null) {
      // Ignore an excluded peer, so that the pending claim stays valid.
      markCoverage(host, "hello-of-a-barred-peer");
      return;
    }
    closeSession(host, "the peer opens a new session");
    cancelClaim(host, "the peer started a handshake");
    host.handshake.received({
      path: path.config.id,
      conn: path.conn,
      nonce: body.nonce,
      view: body.view,
    });
    return;
  }
  const { session } = host;
  if (
    session.kind !== "hello-sent" ||
    session.nonce !== body.answers ||
    session.conn !== path.conn
  ) {
    markCoverage(host, "hello-answer-late");
    if (onLateReply(host, path, body.answers) && session.kind === "none")
      host.handshake.schedule(host.now);
    return;
  }
  host.handshake.completed(host.now - session.since);
  const id = xorIds(session.nonce, body.nonce);
  const { path: pathId, conn, view: mine } = session;
  const open = openSession(host, { path: pathId, conn, id, mine, view: body.view });
  sendStream(host, open, { kind: "opened" });
  enterVerdict(host, open, mine, body.view);
}

/** Detects a one-way link: hellos keep arriving, but every reply is lost. */
function isLinkOneWay(host: HostState): boolean {
  const right = failoverRightOf(host);
  // A standalone host needs no claim, but handshakes delay its boot.
  const isWaiting = right === "sole" && host.vm.kind === "none";
  if (!isWaiting && right !== "open" && right !== "elected") return false;
  return host.handshake.replying(host.now, host.config.timing.stepTimeout);
}

/** The host with the higher name replies but does not act yet, because the hello may be stale. */
export function answerHelloIfDue(host: HostState): void {
  const hello = host.handshake.pending;
  if (hello === null) return;
  const path = pathOf(host, hello.path);
  if (path?.conn !== hello.conn) {
    host.handshake.dropPending();
    return;
  }
  if (host.claim.pending !== null || host.now < host.handshake.dueAt || !isReadyForHello(host))
    return;
  host.handshake.dropPending();
  // Never go standalone if the peer already is.
  if (hello.view.page.right !== "sole" && isLinkOneWay(host)) {
    host.suspicion.exclude("the peer does not receive handshake replies", host.now);
    return;
  }
  const nonce = drawId(host);
  const mine = viewOf(host);
  sendUnordered(host, path, null, { kind: "hello", nonce, answers: hello.nonce, view: mine });
  const { conn, view } = hello;
  const id = xorIds(hello.nonce, nonce);
  host.session = { kind: "answered", path: hello.path, conn, id, mine, view, since: host.now };
}

function openSession(host: HostState, hello: CompletedHandshake): OpenSession {
  const verdict = reconnect(hello.mine, hello.view);
  const incompatibility = host.traits.canSnapshot
    ? describeIncompatibility(hello.mine.machine, hello.view.machine)
    : NO_SNAPSHOT;
  const session = new OpenSession(hello, verdict, incompatibility, host);
  host.session = session;
  host.lease.sessionOpened(host.now);
  compareSettings(host, hello.view);
  if (hello.view.diskGood) host.suspicion.rejoined();
  for (const path of host.paths) if (path.conn !== null) resetSilence(path);
  note(host, {
    what: "session",
    state: "open",
    verdict: verdict.row,
    why: describeVerdict(verdict),
  });
  if (shouldStorePeerView(verdict)) rememberPeer(host, hello.view);
  return session;
}

/** For the session's event. Records spell "in sync" as `par`. */
function describeVerdict(verdict: Verdict): string {
  if (verdict.kind === "refuse") return verdict.why;
  return verdict.kind === "in-sync" ? "par" : verdict.kind;
}

/**
 * Whether to persist the state that the peer reported. The stored state exposes a peer that
 * restarts from a stale snapshot (reconnect case D4), so that of a refused peer is not stored. Nor
 * is that of a peer whose copy differs: if the session ends early, the next must see the restart
 * again.
 */
function shouldStorePeerView(verdict: Verdict): boolean {
  if (verdict.kind === "refuse") return false;
  return verdict.kind !== "in-sync" || verdict.resyncSource === null;
}

function rememberPeer(host: HostState, view: ReportedState): void {
  const { gen, right, copy, starts, startId } = view.page;
  const known = host.pageNext.peer;
  const isSame =
    known !== null &&
    known.gen?.id === gen?.id &&
    known.gen?.n === gen?.n &&
    known.right === right &&
    known.copy === copy &&
    known.startId === startId;
  if (isSame) return;
  persistMetadata(
    host,
    { ...host.pageNext, peer: { gen, right, copy, starts, startId } },
    { kind: "nothing" },
  );
}

/** Session id: equal on both sides, and new if either nonce is. */
function xorIds(left: RandomId, right: RandomId): RandomId {
  let id = "";
  for (let at = 0; at < left.length; at += 1) {
    const digit = Number.parseInt(left.charAt(at), 16) ^ Number.parseInt(right.charAt(at), 16);
    id += digit.toString(16);
  }
  return id;
}

/**
 * Checks that a frame belongs to the open session and continues its stream.
 *
 * @returns the session, or null when the frame is to be dropped
 */
export function acceptFrame(
  host: HostState,
  path: PathState,
  frame: PeerFrame,
): OpenSession | null {
  openIfConfirmed(host, frame);
  const { session } = host;
  if (session.kind !== "open" || frame.session !== session.id) {
    markCoverage(host, "frame-of-another-session");
    // Tell the opener at once that this handshake was abandoned, which saves it a timeout.
    const isAbandoned = onLateReply(host, path, frame.session);
    if (isAbandoned || frame.body.kind === "opened")
      sendUnordered(host, path, frame.session, { kind: "bye", reason: "the handshake timed out" });
    return null;
  }
  resetSilence(path);
  if (frame.number === 0) return session;
  if (
    path.config.id !== session.path ||
    path.conn !== session.conn ||
    frame.number !== session.received + 1
  ) {
    markCoverage(host, "stream-gap");
    closeSession(host, `frame ${frame.number} came after ${session.received}`);
    return null;
  }
  session.received += 1;
  return session;
}

/** A frame of the new session proves that the peer is alive and has received the reply. */
function openIfConfirmed(host: HostState, frame: PeerFrame): void {
  const { session } = host;
  if (session.kind !== "answered" || frame.session !== session.id) return;
  host.handshake.completed(host.now - session.since);
  const open = openSession(host, session);
  enterVerdict(host, open, session.mine, session.view);
}
