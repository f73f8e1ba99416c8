/**
 * The host's control loop. host.ts calls `reconcile` after every event, and it starts whatever the
 * state now allows. A lost message therefore costs a timeout and cannot wedge the pair.
 *
 * Each stage sees what the earlier ones decided:
 * 1. Failure detection closes dead sessions before anything is sent on them.
 * 2. The session and the permission to serve are settled before the VM moves, boots or takes input.
 * 3. The guest comes last, so that it batches everything this step has unblocked.
 *
 * Rule numbers refer to docs/internals/protocol.
 */

import { announceIfDue } from "../../vm/sessions.ts";
import {
  armIfDue,
  disarmIfDue,
  leavePairIfDue,
  resumeHeldCede,
  timeOutTransitionIfDue,
} from "../authority/arming.ts";
import { goStandaloneIfDue, mayStayArmed } from "../authority/claims.ts";
import { sendMapsIfDue } from "../authority/split-brain.ts";
import { suspectIfDue } from "../authority/suspect.ts";
import type { DerivedState } from "../contract/contract.ts";
import { bootIfDue, startMachineIfDue } from "../guest/boot.ts";
import {
  endMoveIfCut,
  handOverIfDue,
  leaveIfDue,
  leaveWithoutDiskIfDue,
  yieldBootIfDue,
} from "../guest/handover.ts";
import { leaveSilentLanIfDue } from "../guest/lan.ts";
import { answerReadsIfDue } from "../guest/reads.ts";
import { feedInput, releaseOutput } from "../guest/run.ts";
import {
  answerHelloIfDue,
  compareAgainIfDue,
  giveUpHelloIfDue,
  openIfDue,
} from "../handshake/hello.ts";
import { giveUpSilentPaths } from "../handshake/path-events.ts";
import { markCorruptIfDue } from "../health/scrub.ts";
import { joinIfDue, reportLevelChangeIfDue, sendLevelIfDue } from "../lockstep/join.ts";
import { executeIfDue } from "../lockstep/standby.ts";
import { pairIfDue, resumeHeldPair } from "../resync/pairing.ts";
import {
  acknowledgeSumsIfDue,
  copyIfDue,
  isResyncBackingOff,
  mergeIfDue,
} from "../resync/source.ts";
import { requestCorruptIfDue } from "../resync/source-repair.ts";
import { sendChecksumsIfDue, sendCopiedIfDue, stepDownIfDue } from "../resync/target.ts";
import { resolveTornIfDue } from "../resync/torn.ts";
import { confirmPauseIfDue, offerDiskIfDue, paceWritesIfDue } from "../resync/under-guest.ts";
import { endBackOffIfDue } from "../session/close.ts";
import { heartbeatIfDue } from "../session/heartbeats.ts";
import { leaveSlowPathIfDue } from "../session/slow-path.ts";
import { failoverRightOf, isAtLevel, isHalted, isUnprotected, note } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { startRoundIfDue } from "../storage/writer.ts";
import { changeProtectionIfDue, persistLevelIfDue } from "./protect.ts";

export function reconcile(host: HostState): void {
  detectFailures(host);
  if (host.isStarted) {
    markCorruptIfDue(host);
    changeProtectionIfDue(host);
    connectOrClaim(host);
    resync(host);
    armIfDue(host);
    disarmIfDue(host);
    placeVm(host);
    requestCorruptIfDue(host);
    protectVm(host);
    runVm(host);
    persistLevelIfDue(host);
  }
  reportOperatorState(host);
}

/**
 * A peer may be declared lost although it responds, so that check comes first. Suspicion of the
 * peer precedes giving up single network paths.
 */
function detectFailures(host: HostState): void {
  endBackOffIfDue(host);
  if (host.isStarted) leavePairIfDue(host);
  suspectIfDue(host);
  giveUpSilentPaths(host);
  leaveSlowPathIfDue(host);
}

/**
 * A hello starts a handshake, and a claim asks the quorum service for permission to continue
 * standalone. Answering a hello comes first, because it proves that the peer is alive. A claim
 * precedes sending a hello, because a host may not go standalone with a session under way
 * (rule P8).
 */
function connectOrClaim(host: HostState): void {
  timeOutTransitionIfDue(host);
  resumeHeldCede(host);
  resumeHeldPair(host);
  answerHelloIfDue(host);
  giveUpHelloIfDue(host);
  goStandaloneIfDue(host);
  compareAgainIfDue(host);
  offerDiskIfDue(host);
  openIfDue(host);
}

/** In protocol order, so that one step can pass several phases. */
function resync(host: HostState): void {
  resolveTornIfDue(host);
  stepDownIfDue(host);
  mergeIfDue(host);
  copyIfDue(host);
  acknowledgeSumsIfDue(host);
  sendChecksumsIfDue(host);
  sendCopiedIfDue(host);
  sendMapsIfDue(host);
  paceWritesIfDue(host);
  confirmPauseIfDue(host);
  pairIfDue(host);
}

/** Every step that leaves the boot to the peer precedes this host's own boot. */
function placeVm(host: HostState): void {
  leaveWithoutDiskIfDue(host);
  endMoveIfCut(host);
  leaveSilentLanIfDue(host);
  handOverIfDue(host);
  leaveIfDue(host);
  yieldBootIfDue(host);
  bootIfDue(host);
  startMachineIfDue(host);
}

/** Lockstep begins and ends between batches, so this precedes new input. */
function protectVm(host: HostState): void {
  heartbeatIfDue(host);
  joinIfDue(host);
  reportLevelChangeIfDue(host);
  sendLevelIfDue(host);
  executeIfDue(host);
}

/** Finished output and queued writes go out before new input is accepted. */
function runVm(host: HostState): void {
  answerReadsIfDue(host);
  releaseOutput(host);
  startRoundIfDue(host);
  feedInput(host);
  if (host.vm.kind === "running") announceIfDue(host, host.vm);
}

/** Reports the host's state in one word, for operators. */
function reportOperatorState(host: HostState): void {
  const derived = derive(host);
  const { level } = host.protection;
  if (derived === host.derived && level === host.reportedLevel) return;
  host.reportedLevel = level;
  host.derived = derived;
  note(host, { what: "state", derived, level });
}

function derive(host: HostState): DerivedState {
  const { session, pageNext, vm } = host;
  const right = failoverRightOf(host);
  if (!host.isStarted) return "starting";
  if (isHalted(host)) return "stopped";
  if (pageNext.hold?.kind === "split-brain" || pageNext.hold?.kind === "discard")
    return "split-brain";
  if (isUnprotected(host) || host.protection.isPeerUnprotected) return "unprotected";
  if (session.kind === "open") {
    const { verdict, peerRight } = session;
    if (verdict.kind === "split-brain") return "split-brain";
    if (verdict.kind === "in-sync" && verdict.resyncSource === null) {
      // Unless the pair is armed (registered with a quorum service, or allowed by policy to do
      // without), only one host could go standalone.
      const isArmed = pageNext.arbiter !== null || mayStayArmed(host.config);
      if (isPreElected(right) || isPreElected(peerRight) || !isArmed) return "pre-elected";
      if (right === "open" && peerRight === "open") return isAtLevel(host) ? "duplex" : "joining";
    }
    if (verdict.kind === "redirect") return "redirect";
    if (verdict.kind === "resync" && !isResyncBackingOff(host, session))
      return verdict.source === host.config.host ? "resync-source" : "resync-target";
  }
  if (pageNext.copy === "behind" || pageNext.copy === "inconsistent") return "resync-target";
  if (right === "sole") return "simplex";
  return vm.kind === "running" ? "suspended" : "blocked";
}

/** The survivor was chosen in advance: one host is `elected`, and its peer has `ceded`. */
function isPreElected(right: string): boolean {
  return right === "elected" || right === "ceded";
}
