/** What a host does when a session opens, by the verdict of the reconnect table. */
import {
  barPeer,
  commit,
  mark,
  note,
  persistPage,
  persistTwice,
  rightOf,
} from "../host/context.ts";
import type { HostState, OpenSession } from "../host/state.ts";
import { stopVm } from "../host/vm.ts";
import { judgeCopy } from "../lockstep/mismatch.ts";
import { meetInLockstep } from "../lockstep/takeover.ts";
import { clearAllIntents, nameIntents } from "../mirror/intents.ts";
import { appliedOf, resend } from "../mirror/mirror.ts";
import { beginSource, suspect } from "../resync/source.ts";
import { beginTarget } from "../resync/target.ts";
import { extentOf } from "../units.ts";
import { isExtentAlike } from "./equality.ts";
import type { HelloView } from "./frames.ts";
import { beatNow, followBoot } from "./lease.ts";
import { succeed } from "./page.ts";
import { protect } from "./pairing.ts";
import { endHold, forgetWord, meetSplitBrain } from "./split-brain.ts";
import { sendArmed } from "./steps.ts";
import type { AtPar, Refusal, Verdict } from "./verdict.ts";

export function enterVerdict(
  host: HostState,
  session: OpenSession,
  mine: HelloView,
  peer: HelloView,
): void {
  mark(host, `reconnect-${session.verdict.row}`);
  // What the hosts see now counts, not what an earlier session made of it. An old image stays known by its quarantine.
  if (host.barred?.by === "verdict") host.barred = null;
  if (session.verdict.kind !== "refuse") host.refusedFor = null;
  // Beside a copy that is worth nothing nobody serves but this host, if it is granted that.
  const isSurvivor =
    session.verdict.kind === "refuse" && session.verdict.survivor === host.config.host;
  host.isLeftToOperator = isSurvivor || isLeftToOperator(session);
  // A boot looks for them anew: bytes of long ago must not be written back by a later force.
  host.badBlocks = [];
  forgetWord(host, session);
  const isResumed = meetInLockstep(host, session, mine, peer);
  if (host.session !== session || host.peerBarred !== null) return;
  const { verdict } = session;
  if (verdict.kind === "par" || verdict.kind === "resync") proveBlocks(host, mine, peer);
  switch (verdict.kind) {
    case "refuse":
      refuse(host, verdict);
      return;
    case "protect":
      protect(host, verdict.source);
      return;
    case "resync":
      meetSole(host, session, verdict, { mine, peer });
      return;
    case "redirect":
      if (verdict.runner === host.config.host) goOnOverPeer(host, session, peer);
      return;
    case "split-brain":
      meetSplitBrain(host, session);
      return;
    case "discard":
      if (verdict.loser === host.config.host)
        stopVm(host, "an operator chose the peer's copy", true);
      return;
    case "par":
      meetAtPar(host, session, verdict, { mine, peer, isResumed });
      return;
  }
}

/** The hosts have met, and neither may go on beside the other: nobody decides but an operator. A VM over a dead disk takes in nothing, and what its page says counts for nothing. */
export function isLeftToOperator({ verdict, peerRight, peerBoot }: OpenSession): boolean {
  if (verdict.kind !== "refuse" || verdict.row === "D1" || verdict.survivor !== null) return false;
  if (verdict.row === "dead-disk") return true;
  return peerRight !== "sole" && peerBoot === null;
}

/** The peer holds the same bytes: table and block are written anew, or this host could not boot alone. */
function proveBlocks(host: HostState, mine: HelloView, peer: HelloView): void {
  const { unproven } = host.mirror;
  if (unproven.size === 0) return;
  const alike = [...unproven.values()].filter(({ volume, lba }) =>
    isExtentAlike(mine, peer, { volume, extent: extentOf(lba) }),
  );
  if (alike.length === 0) return;
  mark(host, "block-repaired");
  commit(
    host,
    alike.map((block) => ({ op: "block", ...block })),
    { kind: "clear" },
  );
}

/**
 * Both keep what they have. A host that may go on beside a peer whose copy is worth nothing does so as if the peer were lost. One that is alone is not
 * hindered; any other boots and claims nothing until a later session says otherwise.
 */
function refuse(host: HostState, verdict: Refusal): void {
  const { host: self } = host.config;
  const detail = `${verdict.row}: ${verdict.why}`;
  if (host.refusedFor !== detail) note(host, { what: "alert", code: verdict.code, detail });
  host.refusedFor = detail;
  if (verdict.quarantine.includes(self)) {
    stopVm(host, "this disk is a stale snapshot or a clone");
    // Taken amid a resync it would name a source whose map has long forgotten what this copy lacks. What it remembers of its peer is of the past too: it would
    // find the only good copy to be older than that.
    persistTwice(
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
    mark(host, "peer-worthless");
    barPeer(host, verdict.why);
    return;
  }
  if (!host.isDiskGood) stopVm(host, "the peer is standalone");
  const isHindered = verdict.row === "D17" || (verdict.row !== "D1" && rightOf(host) !== "sole");
  if (isHindered) host.barred = { by: "verdict", why: verdict.row };
}

/** P24: the peer's copy holds this very boot. */
function goOnOverPeer(host: HostState, session: OpenSession, peer: HelloView): void {
  if (host.vm.kind !== "running") return;
  mark(host, "redirected");
  host.vm.overGen = peer.page.gen;
  resend(host, session, appliedOf(host, peer));
}

function meetSole(
  host: HostState,
  session: OpenSession,
  verdict: Verdict & { kind: "resync" },
  views: { readonly mine: HelloView; readonly peer: HelloView },
): void {
  if (verdict.source === host.config.host) {
    endHold(host);
    beginSource(host, session, { isFull: verdict.isFull, ...views });
    return;
  }
  stopVm(host, "the peer is standalone");
  beginTarget(session);
}

function meetAtPar(
  host: HostState,
  session: OpenSession,
  verdict: AtPar,
  by: { readonly mine: HelloView; readonly peer: HelloView; readonly isResumed: boolean },
): void {
  const { mine, peer, isResumed } = by;
  judgeCopy(host, mine, peer);
  if (verdict.isRearmDue) host.mustRearm = true;
  if (verdict.silent.length > 0) suspect(host, verdict.silent);
  if (verdict.equalise !== null) mark(host, "copies-differ");
  // If the session ends now, the host whose copy is to stay claims first.
  if (verdict.equalise === host.config.peer)
    host.claimAt = host.now + host.config.timing.stepTimeout;
  if (peer.running && peer.vmBoot !== null) {
    followBoot(host, peer.vmBoot);
    nameIntents(host, peer.lastWrite);
  }
  // It became ready since it greeted the peer, who is to know the boot before a write of it comes.
  const isReadySince = host.vm.kind === "running" && !mine.running;
  if (isReadySince) beatNow(host, session);
  if (!isReadySince && !mine.running && !peer.running && verdict.equalise === null && !isResumed) {
    if (mine.intents.length > 0) mark(host, "intents-equal");
    clearAllIntents(host);
  }
  if (verdict.row === "D13" && host.page.right === "open" && peer.page.gen !== null) {
    persistPage(
      host,
      { ...succeed(host.pageNext, peer.page.gen), right: "elected" },
      { kind: "elected", session: session.id },
    );
  }
  if (verdict.row === "D13" && host.page.right === "ceded") {
    session.peerRight = "elected";
    session.peerGenNow = host.page.gen;
  }
  if (verdict.row === "D14" && host.page.right === "open") sendArmed(host, session);
  if (host.session === session && !isResumed) resend(host, session, appliedOf(host, peer));
}
