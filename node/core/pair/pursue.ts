/**
 * What is due now. Asked after every event and decided from the state alone, so that a lost message costs time and never leaves a pair stuck.
 */

import { bootIfDue, startMachineIfDue } from "../host/boot.ts";
import {
  barPeer,
  isRightMoving,
  isStopped,
  mark,
  note,
  parSession,
  rightOf,
} from "../host/context.ts";
import type { DerivedState } from "../host/contract.ts";
import { announceIfDue } from "../host/lan.ts";
import { leaveSilentLanIfDue } from "../host/lan-loss.ts";
import type { HostState } from "../host/state.ts";
import { pump, release } from "../host/vm.ts";
import { joinIfDue, sayDialledIfDue, sayLevelIfDue } from "../lockstep/join.ts";
import { executeIfDue } from "../lockstep/standby.ts";
import { startRoundIfDue } from "../mirror/writer.ts";
import { copyIfDue, mergeIfDue } from "../resync/source.ts";
import { sayCopiedIfDue, saySumsIfDue, stepDownIfDue } from "../resync/target.ts";
import { goAloneIfDue, mayStayArmed } from "./claims.ts";
import { closeSession, endRestIfDue } from "./close.ts";
import { endMoveIfCut, handOverIfDue, leaveIfDue, yieldTurnIfDue } from "./handover.ts";
import { beatIfDue } from "./lease.ts";
import { pairIfDue, takeHeldPair } from "./pairing.ts";
import { isPeerSilent } from "./paths.ts";
import {
  answerHelloIfDue,
  compareAgainIfDue,
  giveUpHelloIfDue,
  giveUpSilentPaths,
  openIfDue,
} from "./session.ts";
import { sayMapsIfDue } from "./split-brain.ts";
import { armIfDue, disarmIfDue, endStepIfLate, partIfDue, takeHeldCede } from "./steps.ts";

export function pursue(host: HostState): void {
  endRestIfDue(host);
  if (host.isStarted) partIfDue(host);
  suspectIfDue(host);
  giveUpSilentPaths(host);
  if (host.isStarted) {
    endStepIfLate(host);
    takeHeldCede(host);
    takeHeldPair(host);
    answerHelloIfDue(host);
    giveUpHelloIfDue(host);
    goAloneIfDue(host);
    compareAgainIfDue(host);
    openIfDue(host);
    stepDownIfDue(host);
    mergeIfDue(host);
    copyIfDue(host);
    saySumsIfDue(host);
    sayCopiedIfDue(host);
    sayMapsIfDue(host);
    pairIfDue(host);
    armIfDue(host);
    disarmIfDue(host);
    endMoveIfCut(host);
    leaveSilentLanIfDue(host);
    handOverIfDue(host);
    leaveIfDue(host);
    yieldTurnIfDue(host);
    bootIfDue(host);
    startMachineIfDue(host);
    beatIfDue(host);
    joinIfDue(host);
    sayDialledIfDue(host);
    sayLevelIfDue(host);
    executeIfDue(host);
    release(host);
    startRoundIfDue(host);
    pump(host);
    if (host.vm.kind === "running") announceIfDue(host, host.vm);
  }
  noteDerived(host);
}

function suspectIfDue(host: HostState): void {
  endBarIfVain(host);
  barUselessPeerIfDue(host);
  barFarPeerIfDue(host);
  const isSilent = isPeerSilent(host);
  // Who was lost since may have come back as somebody who serves.
  if (isSilent) host.isLeftToOperator = false;
  const isSuspected = host.peerBarred !== null || isSilent;
  if (isSuspected && !host.isSuspected) {
    mark(host, "peer-suspected");
    host.suspectedAt = host.now;
    note(host, {
      what: "suspect",
      why: host.peerBarred?.why ?? "every path is silent",
    });
  }
  host.isSuspected = isSuspected;
  if (host.peerBarred !== null) host.pendingHello = null;
  if (isSuspected) closeSession(host, host.peerBarred?.why ?? "the peer is suspected");
}

/** Links that open again and again, each time for less than a lease takes: the peer is never silent, and the VM never served. */
function barUselessPeerIfDue(host: HostState): void {
  const { vm, peerBarred, now, config } = host;
  if (vm.kind !== "running" || !vm.isSuspended || peerBarred !== null || !host.isDiskGood) return;
  if (rightOf(host) !== "open" || isStopped(host)) return;
  // A peer that is silent is suspected for that, and is met as soon as it is back.
  if (host.isSuspected) vm.suspendedAt = now;
  if (now - vm.suspendedAt < config.timing.stepTimeout) return;
  mark(host, "peer-useless");
  vm.suspendedAt = now;
  barPeer(host, "sessions keep failing");
}

/**
 * The peer confirms every beat, but so late that no lease is left of it, and nobody runs the VM: at par it would be booted by nobody. Whoever may go alone does; where this
 * host has ceded it is the peer, who hears nothing of it any more.
 */
function barFarPeerIfDue(host: HostState): void {
  const { vm, shadow, tooFarSince, now, config } = host;
  const session = parSession(host);
  if (session?.verdict.kind !== "par" || session.verdict.equalise !== null) return;
  if (vm.kind !== "none" || shadow !== null || tooFarSince === null || isStopped(host)) return;
  if (session.turn !== config.host || session.peerBoot !== null || host.isDraining) return;
  if (host.peerBarred !== null || session.step !== null || isRightMoving(host)) return;
  if (now - Math.max(tooFarSince, session.openedAt) < config.timing.quorumLost) return;
  mark(host, "peer-useless");
  barPeer(host, "leases expire before the VM can boot");
}

/** Going alone did not come about: the next hello shows what there is now, and bars the peer anew if that is due. */
function endBarIfVain(host: HostState): void {
  const { peerBarred } = host;
  if (peerBarred === null || host.claim !== null || isRightMoving(host)) return;
  if (host.now - peerBarred.since < host.config.timing.stepTimeout) return;
  mark(host, "bar-in-vain");
  host.peerBarred = null;
  host.isPeerGone = false;
  host.isToGreet = true;
  if (host.vm.kind === "running") host.vm.suspendedAt = host.now;
}

function noteDerived(host: HostState): void {
  const derived = derive(host);
  if (derived === host.derived) return;
  host.derived = derived;
  note(host, { what: "state", derived });
}

function derive(host: HostState): DerivedState {
  const { session, pageNext, vm } = host;
  const right = rightOf(host);
  if (!host.isStarted) return "starting";
  if (isStopped(host)) return "stopped";
  if (pageNext.hold?.kind === "split-brain" || pageNext.hold?.kind === "discard")
    return "split-brain";
  if (session.kind === "open") {
    const { verdict, peerRight } = session;
    if (verdict.kind === "split-brain") return "split-brain";
    if (verdict.kind === "par" && verdict.equalise === null) {
      // Armed in passing one of them alone could go on without the other.
      const isArmed = pageNext.arbiter !== null || mayStayArmed(host.config);
      if (isPartOf(right) || isPartOf(peerRight) || !isArmed) return "pre-elected";
      if (right === "open" && peerRight === "open") return isAsWanted(host) ? "duplex" : "joining";
    }
    if (verdict.kind === "redirect") return "redirect";
    if (verdict.kind === "resync")
      return verdict.source === host.config.host ? "resync-source" : "resync-target";
  }
  if (pageNext.copy === "behind" || pageNext.copy === "inconsistent") return "resync-target";
  if (right === "sole") return "simplex";
  return vm.kind === "running" ? "suspended" : "blocked";
}

/** At Level 3 a failover is one from memory only while lockstep is on. */
function isAsWanted({ level, vm, shadow }: HostState): boolean {
  if (level === 2) return true;
  return vm.kind === "running" ? vm.lock?.phase === "on" : shadow?.phase === "on";
}

function isPartOf(right: string): boolean {
  return right === "elected" || right === "ceded";
}
