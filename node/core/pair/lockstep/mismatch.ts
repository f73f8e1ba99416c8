/**
 * Handles a mismatch: the two machines (each host's instance of the VM) in lockstep have diverged,
 * and neither host can tell which is wrong. By policy the active machine is kept, or both halt
 * until an operator chooses one.
 *
 * A diverged standby may have written anywhere on its disk, so the copies are compared before it is
 * trusted again.
 *
 * A halt is persisted as `hold` in the host's metadata (`host.page`), and the `resolve` command
 * calls `choose`. The chosen host must be able to go standalone: either it can ask a quorum service
 * (`open`), or it was `elected` in advance and its peer has `ceded`.
 */

import type { HostId } from "../../identity.ts";
import { markCoverage } from "../../vm/host.ts";
import type { BodyOf, ReportedState } from "../contract/frames.ts";
import { REFUSALS } from "../contract/refusals.ts";
import { halt, sendMismatch } from "../mirror/divergence.ts";
import { hasRestarted, hostThatKeptRunning } from "../reconnect/choose-source.ts";
import { differencesOf } from "../reconnect/digests.ts";
import { leaveLockstep } from "../session/end-lockstep.ts";
import { sendStream } from "../session/send.ts";
import type { ActiveLockstep } from "../state/active-lockstep.ts";
import { persistMetadata } from "../state/commits.ts";
import { alert, failoverRightOf, isHalted, noteOperator, syncedSession } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { type OpenSession, withUniformShape } from "../state/session.ts";
import type { RunningVm } from "../state/vm.ts";
import { hasPendingWrites } from "../storage/complete.ts";

/** The active host has found a mismatch. `where` begins a sentence, as in "after entry 7". */
export function machinesDiffer(host: HostState, vm: RunningVm, where: string): void {
  const isStop = sendMismatch(host, vm, where);
  const what = isStop
    ? "both are halted until an operator runs resolve --keep"
    : "keeping the active machine";
  markCoverage(host, "machines-differ");
  alert(host, "machines-differ", `${where} the machines of boot ${vm.vmBoot.id} differ; ${what}`);
  if (!isStop) leaveLockstep(host, "the machines differ");
}

/**
 * Lockstep ends, and the standby may have executed up to `executedTo`. Beyond the last compared
 * entry it could have written anywhere.
 */
export function markUncompared(
  host: HostState,
  lockstep: Readonly<ActiveLockstep>,
  executedTo: number,
): void {
  if (lockstep.comparison.compared < executedTo) host.mismatch.markCopyUnverified();
}

/**
 * Write checksums miss misplaced and extra writes, so input waits until the copies are compared.
 */
export function isCopyUnverified(host: HostState): boolean {
  const { vm } = host;
  const { peerCopy } = host.mismatch;
  return peerCopy === "doubted" && vm.kind === "running" && vm.lockstep === null;
}

/** Any difference between the copies can be blamed on the standby's machine. */
export function isCopySuspect(host: HostState): boolean {
  return host.mismatch.peerCopy === "wrong" || (isCopyUnverified(host) && !hasPendingWrites(host));
}

/** Records the result of comparing the copies at the handshake. */
export function checkPeerCopy(host: HostState, mine: ReportedState, peer: ReportedState): void {
  const { markedCount, unmarked } = differencesOf(mine, peer);
  if (mine.doubts) host.mismatch.setPeerCopy(markedCount > 0 ? "wrong" : "trusted");
  // Equal copies prove those writes. Resending them would put older epochs over newer ones.
  if (markedCount + unmarked.length === 0) host.mirror.trustPeer();
}

export function onMismatch(host: HostState, { where, isStop }: BodyOf<"mismatch">): void {
  host.mismatch.diverged(where);
  if (isStop) halt(host);
  else host.shadow?.diverged();
}

/** The standby's guest trapped. That is a mismatch unless this guest traps at the same entry. */
export function onTrapped(host: HostState, { at }: BodyOf<"trapped">): void {
  const { vm } = host;
  if (vm.kind !== "running" || vm.lockstep === null) return;
  vm.lockstep.comparison.standbyTrapped(at);
  checkTrap(host, vm, vm.lockstep);
}

export function checkTrap(
  host: HostState,
  vm: RunningVm,
  lockstep: Readonly<ActiveLockstep>,
): void {
  const { trappedAt, differsAt } = lockstep.comparison;
  if (trappedAt === null || differsAt !== null || vm.exec < trappedAt) return;
  markCoverage(host, "trapped-alone");
  machinesDiffer(host, vm, `at entry ${trappedAt}, where only the standby's guest trapped,`);
}

/**
 * If either host is halted at the handshake, both halt. The copies stay as they are until an
 * operator chooses one.
 */
export function connectHalted(
  host: HostState,
  session: OpenSession,
  mine: ReportedState,
  peer: ReportedState,
): boolean {
  const { verdict } = session;
  const isEitherHalted = isHalted(host) || peer.page.hold?.kind === "mismatch";
  if (verdict.kind !== "in-sync" || !isEitherHalted) return false;
  session.verdict = withUniformShape({ ...verdict, resyncSource: null, isRepairing: false });
  endChoice(host, null, "the host could not become standalone: try again");
  halt(host);
  host.mismatch.setFirstRestarted(firstRestartedOf(host, mine, peer));
  persistFirstRestart(host);
  return true;
}

/**
 * Persists which host restarted first, which cannot be worked out after both have. The stored field
 * is named `worn`.
 */
function persistFirstRestart(host: HostState): void {
  const { pageNext } = host;
  const { firstRestarted } = host.mismatch;
  if (firstRestarted === null || pageNext.hold?.kind !== "mismatch") return;
  if (pageNext.hold.worn === firstRestarted) return;
  const hold = { ...pageNext.hold, worn: firstRestarted };
  persistMetadata(host, { ...pageNext, hold }, { kind: "nothing" });
}

/** The host whose restart may explain a difference between the copies. */
function firstRestartedOf(
  host: HostState,
  mine: ReportedState,
  peer: ReportedState,
): HostId | null {
  const { markedCount, unmarked } = differencesOf(mine, peer);
  if (markedCount === 0 && unmarked.length === 0) return null;
  const keptRunning = hostThatKeptRunning(mine, peer);
  if (keptRunning !== null) return keptRunning === mine ? peer.host : mine.host;
  return hasRestarted(mine, peer) ? null : host.mismatch.firstRestarted;
}

/**
 * Applies `resolve`: the chosen host goes standalone and the other is resynced. `damaged` accepts a
 * copy that may be corrupt. Returns the reason for a refusal, or null.
 */
export function choose(host: HostState, keep: string, damaged: boolean): string | null {
  const session = syncedSession(host);
  const isOwn = keep === host.config.host;
  // If one host was elected in advance, there is no other choice to offer.
  const hasAlternative = (isOwn ? failoverRightOf(host) : session?.peerRight) === "open";
  if (hasAlternative && host.mismatch.firstRestarted === keep && !damaged) {
    return `${keep} ${REFUSALS.restartedCopy}`;
  }
  if (isOwn) return continueStandalone(host);
  if (session === null)
    return `${keep} is unreachable: keep this host, or try again when it is back`;
  if (session.peerRight === "ceded") return NOT_ELECTED;
  host.mismatch.choose("peer");
  sendStream(host, session, { kind: "keep" });
  return null;
}

const NOT_ELECTED =
  "only the elected host can continue standalone: keep it, or try again when a quorum service is reachable";

function continueStandalone(host: HostState): string | null {
  const right = failoverRightOf(host);
  if (host.eligibility.barred !== null)
    return `this host cannot continue: ${host.eligibility.barred.why}`;
  if (right !== "open" && right !== "elected") return NOT_ELECTED;
  host.mismatch.choose("own");
  host.suspicion.excludeAsGone("an operator chose this machine", host.now);
  return null;
}

export function onKeep(host: HostState): void {
  const why = isHalted(host) ? continueStandalone(host) : "this host is not halted";
  if (why !== null) noteOperator(host, "resolve", "refused", why);
}

/** @param kept the machine that continues, or null if both stay halted */
export function endChoice(host: HostState, kept: "own" | "peer" | null, why: string): void {
  if (host.mismatch.choice === null) return;
  const state = host.mismatch.choice === kept ? "done" : "refused";
  host.mismatch.choiceEnded();
  noteOperator(host, "resolve", state, why);
}
