/**
 * Carries out the verdict of a handshake (reconnect/verdict.ts). Both hosts call `enterVerdict`
 * when their session opens, and each does its own part: it starts a resync, resends writes,
 * quarantines its copy or waits for an operator.
 *
 * A host's failover right (`right` in its persisted metadata, `page`) says what it may do without
 * its peer. `sole` is standalone. An `open` host must ask a quorum service. An `elected` host need
 * not, because its peer has `ceded`: agreed not to continue.
 *
 * Four rows of the reconnect table need special steps here:
 *
 * - D1: the hosts belong to different pairs, so neither affects the other.
 * - D13: one host ceded, and the other missed the reply that elects it.
 * - D14: one host registered the pair with a quorum service, and the other missed the message.
 * - D17: a state that the protocol never produces.
 *
 * Rule numbers refer to docs/internals/protocol.
 */

import { UNPROTECTED, withNextGeneration } from "../../disk/page.ts";
import { extentOf } from "../../units.ts";
import { markCoverage } from "../../vm/host.ts";
import { resyncSourceOf, sendArmed } from "../authority/arming.ts";
import { endHold, expireResolve, handleSplitBrain } from "../authority/split-brain.ts";
import type { ReportedState } from "../contract/frames.ts";
import { checkPeerCopy } from "../lockstep/mismatch.ts";
import { connectInLockstep } from "../lockstep/takeover.ts";
import { lastWriteAtPeer, resend } from "../mirror/mirror.ts";
import { isExtentEqual } from "../reconnect/digests.ts";
import type { InSyncVerdict, Refusal, Verdict } from "../reconnect/verdict.ts";
import { protect } from "../resync/pairing.ts";
import { beginSource, reportUnmarked } from "../resync/source.ts";
import { fetchTorn } from "../resync/torn.ts";
import { reopenSession } from "../session/close.ts";
import { followBoot, sendHeartbeat } from "../session/heartbeats.ts";
import { stopVm } from "../session/stop-vm.ts";
import { commit, persistBothSlots, persistMetadata } from "../state/commits.ts";
import { alert, failoverRightOf, isDetached, isRedirected } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { ResyncTarget } from "../state/resync-target.ts";
import type { OpenSession } from "../state/session.ts";
import { clearAllIntents } from "../storage/bitmaps.ts";
import { detachVm } from "../storage/detach.ts";

export function enterVerdict(
  host: HostState,
  session: OpenSession,
  mine: ReportedState,
  peer: ReportedState,
): void {
  markCoverage(host, `reconnect-${session.verdict.row}`);
  if (!settleDetachedVm(host, session)) return;
  host.eligibility.sessionOpened();
  // The peer's copy is unusable, so only this host could serve.
  const isSurvivor =
    session.verdict.kind === "refuse" && session.verdict.survivor === host.config.host;
  host.handshake.concluded(
    session.verdict.kind === "refuse",
    isSurvivor || isLeftToOperator(session),
  );
  host.corrupt.torn.isBestCopy = isSurvivor || resyncSourceOf(session) === host.config.host;
  expireResolve(host, session);
  const isTarget = session.verdict.kind === "resync" && session.verdict.source === peer.host;
  host.protection.onPeerConnected(isTarget && peer.page.protection === UNPROTECTED);
  const isResumed = connectInLockstep(host, session, mine, peer);
  if (host.session !== session || host.suspicion.exclusion !== null) return;
  const { verdict } = session;
  if (verdict.kind === "in-sync" || verdict.kind === "resync")
    repairChecksumEntries(host, mine, peer);
  switch (verdict.kind) {
    case "refuse":
      refuse(host, verdict);
      return;
    case "protect":
      protect(host, verdict.source);
      return;
    case "resync":
      connectStandalone(host, session, verdict, { mine, peer });
      return;
    case "redirect":
      if (verdict.activeHost === host.config.host) redirectToPeer(host, session, peer);
      return;
    case "split-brain":
      handleSplitBrain(host, session);
      return;
    case "discard":
      if (verdict.loser === host.config.host)
        stopVm(host, "an operator chose the peer's copy", true);
      return;
    case "in-sync":
      connectInSync(host, session, verdict, { mine, peer, isResumed });
      return;
  }
}

/**
 * A VM that is detached from a working disk continues only on the peer's copy (rule P40). Returns
 * false if the verdict counts on a VM that no longer runs, so that the hosts must decide again.
 */
function settleDetachedVm(host: HostState, session: OpenSession): boolean {
  if (isRedirected(host)) {
    if (host.vm.kind === "running" || !host.traits.readsDisk) return true;
  } else if (!isDetached(host) || !host.disk.isGood) return true;
  stopVm(host, "the peer no longer holds this VM's disk");
  if (host.session === session) reopenSession(host, "the VM has stopped");
  return false;
}

/** Neither host may continue, so an operator must decide. A VM on a failed disk does not serve. */
export function isLeftToOperator({ verdict, peerRight, peerBoot }: OpenSession): boolean {
  if (verdict.kind !== "refuse" || verdict.row === "D1" || verdict.survivor !== null) return false;
  if (verdict.row === "dead-disk") return true;
  return peerRight !== "sole" && peerBoot === null;
}

/** Rewrites corrupt checksum entries where the peer holds the same bytes, so this copy can boot. */
function repairChecksumEntries(host: HostState, mine: ReportedState, peer: ReportedState): void {
  const confirmed = host.corrupt
    .unproven()
    .filter(({ volume, lba }) => isExtentEqual(mine, peer, { volume, extent: extentOf(lba) }));
  if (confirmed.length === 0) return;
  markCoverage(host, "block-repaired");
  commit(
    host,
    confirmed.map((block) => ({ op: "block", ...block })),
    { kind: "clear" },
  );
}

/**
 * Both hosts keep their data. A survivor treats its peer as lost, a standalone host continues, and
 * any other may not boot until the next session.
 */
function refuse(host: HostState, verdict: Refusal): void {
  const { host: self } = host.config;
  const detail = verdict.why;
  if (host.handshake.refusedFor !== detail) alert(host, verdict.code, detail);
  host.handshake.refused(detail);
  if (verdict.quarantine.includes(self)) {
    stopVm(host, "this disk is a stale snapshot or a clone");
    // A snapshot's resync source and its memory of the peer are stale too. They would cause an
    // incomplete delta copy, or a rejection of the only good disk.
    persistBothSlots(
      host,
      {
        ...host.pageNext,
        right: "none",
        copy: verdict.keep,
        resyncFrom: null,
        peer: null,
        hold: null,
      },
      { kind: "quarantined" },
    );
    return;
  }
  if (verdict.survivor === self) {
    markCoverage(host, "peer-worthless");
    host.suspicion.exclude(verdict.why, host.now);
    return;
  }
  if (!host.disk.isGood) stopVm(host, "the peer is standalone");
  const mustWait =
    verdict.row === "D17" || (verdict.row !== "D1" && failoverRightOf(host) !== "sole");
  if (mustWait) host.eligibility.bar("verdict", verdict.row);
}

/**
 * This host's disk has failed. The VM continues on the peer's disk, which must hold the writes of
 * this same boot (rule P24).
 */
function redirectToPeer(host: HostState, session: OpenSession, peer: ReportedState): void {
  if (host.vm.kind !== "running") return;
  markCoverage(host, "redirected");
  host.vm.redirectGen = peer.page.gen;
  resend(host, session, lastWriteAtPeer(host, peer));
}

function connectStandalone(
  host: HostState,
  session: OpenSession,
  verdict: Verdict & { kind: "resync" },
  views: { readonly mine: ReportedState; readonly peer: ReportedState },
): void {
  if (verdict.source === host.config.host) {
    endHold(host);
    beginSource(host, session, { isFull: verdict.isFull, ...views });
    return;
  }
  if (verdict.activeHost === undefined) stopVm(host, "the peer is standalone");
  else {
    markCoverage(host, "resync-under-guest");
    // The VM is attached only if the peer missed the end of the last resync.
    detachVm(host);
    redirectToPeer(host, session, views.peer);
  }
  session.resync = new ResyncTarget();
}

function connectInSync(
  host: HostState,
  session: OpenSession,
  verdict: InSyncVerdict,
  handshake: {
    readonly mine: ReportedState;
    readonly peer: ReportedState;
    readonly isResumed: boolean;
  },
): void {
  const { mine, peer, isResumed } = handshake;
  checkPeerCopy(host, mine, peer);
  if (verdict.isRearmDue) host.claim.requireRearm();
  if (verdict.unmarked.length > 0) reportUnmarked(host, verdict.unmarked);
  if (verdict.isRepairing === true && mine.mustFetch) fetchTorn(host, session);
  if (verdict.resyncSource !== null) markCoverage(host, "copies-differ");
  // If the session ends now, the host whose copy is to stay claims first.
  if (verdict.resyncSource === host.config.peer)
    host.claim.schedule(host.now + host.config.timing.stepTimeout);
  if (peer.running && peer.vmBoot !== null) {
    followBoot(host, peer.vmBoot);
    host.intents.assignUnknown(peer.lastWrite);
  }
  // The VM finished booting during the handshake. The peer must learn the boot before its writes.
  const hasBootedMeanwhile = host.vm.kind === "running" && !mine.running;
  if (hasBootedMeanwhile) sendHeartbeat(host, session);
  if (
    !hasBootedMeanwhile &&
    !mine.running &&
    !peer.running &&
    verdict.resyncSource === null &&
    !isResumed
  ) {
    if (mine.intents.length > 0) markCoverage(host, "intents-equal");
    clearAllIntents(host);
  }
  if (verdict.row === "D13" && host.page.right === "open" && peer.page.gen !== null) {
    persistMetadata(
      host,
      { ...withNextGeneration(host.pageNext, peer.page.gen), right: "elected" },
      { kind: "elected", session: session.id },
    );
  }
  if (verdict.row === "D13" && host.page.right === "ceded") {
    session.peerRight = "elected";
    session.peerGen = host.page.gen;
  }
  if (verdict.row === "D14" && host.page.right === "open") sendArmed(host, session);
  if (host.session === session && !isResumed) resend(host, session, lastWriteAtPeer(host, peer));
}
