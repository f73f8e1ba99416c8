/**
 * The operator's commands `protect` and `unprotect`, which add or remove the second copy of a
 * running VM.
 *
 * An unprotected VM is standalone on its host, which holds back the resync. Protecting it releases
 * that resync, so the usual crash rules cover the copy. operator.ts begins a command, and
 * `changeProtectionIfDue` advances it after every event.
 */

import { UNPROTECTED } from "../../disk/page.ts";
import type { OperatorCommand } from "../contract/contract.ts";
import type { Level } from "../contract/frames.ts";
import { REFUSALS } from "../contract/refusals.ts";
import { closeSession } from "../session/close.ts";
import { isReplicationLinkUp } from "../session/paths.ts";
import { sendStream } from "../session/send.ts";
import { reachableServices } from "../session/services.ts";
import { persistBothSlots } from "../state/commits.ts";
import {
  failoverRightOf,
  isAtLevel,
  isPersistingTransition,
  isUnprotected,
  noteOperator,
  syncedSession,
} from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { ProtectionChange } from "../state/protection.ts";
import type { OpenSession } from "../state/session.ts";

/**
 * Leaving the pair can take three transitions. Two make this host the one that may continue without
 * a quorum service (authority/arming.ts), and the third makes it standalone.
 */
const LEAVE_STEPS = 3;
const NEED_PROTECTION: readonly OperatorCommand["op"][] = [
  "switch-over",
  "migrate",
  "level",
  "drain",
];

/** Why the VM's protection rules out a command, or null. */
export function refusalByProtection(host: HostState, op: OperatorCommand["op"]): string | null {
  const { change, isPeerUnprotected } = host.protection;
  const needsProtection = NEED_PROTECTION.includes(op);
  if (!needsProtection && op !== "protect" && op !== "unprotect") return null;
  if (change !== null && change.phase !== "copying")
    return `${change.op} is in progress: try again`;
  if (isUnprotected(host) || isPeerUnprotected) {
    if (op === "unprotect") return "the VM is unprotected already";
    return needsProtection ? REFUSALS.unprotected : null;
  }
  if (op !== "protect") return null;
  return change === null ? REFUSALS.protectedAlready : "the VM is being copied already";
}

/** Asks the peer for room. The command is accepted once the peer has agreed and that is durable. */
export function beginProtect(host: HostState, level: Level): string | null {
  const { session, config, now } = host;
  if (session.kind !== "open") {
    // The handshake follows an `unprotect` only after a moment, and may need one retry.
    const deadline = now + config.timing.silence / 2 + config.timing.stepTimeout;
    host.protection.advance({ op: "protect", phase: "connecting", level, deadline });
    return null;
  }
  if (session.verdict.kind === "refuse") return session.verdict.why;
  if (session.verdict.kind !== "resync") return REFUSALS.splitBrain;
  if (level === 3 && session.incompatibility !== null) return session.incompatibility;
  const deadline = now + config.timing.stepTimeout;
  host.protection.advance({
    op: "protect",
    phase: "reserving",
    level,
    session: session.id,
    deadline,
  });
  sendStream(host, session, { kind: "reserve" });
  return null;
}

export function onReserve(host: HostState, session: OpenSession): void {
  sendStream(host, session, { kind: "reserved", shortage: host.protection.reserve() });
}

export function onReserved(host: HostState, session: OpenSession, shortage: string | null): void {
  const { change } = host.protection;
  if (change?.phase !== "reserving" || change.session !== session.id) return;
  if (shortage !== null) {
    finish(host, "refused", `host ${host.config.peer} ${shortage}`);
    return;
  }
  host.protection.follow(change.level);
  host.protection.joinBy(host.now);
  persist(host, "protect", change.level);
}

export function beginUnprotect(host: HostState): string | null {
  if (host.move.handover !== null || host.move.isDraining) return "the VM is being moved";
  finish(host, "refused", "cancelled by unprotect");
  const deadline = host.now + LEAVE_STEPS * host.config.timing.stepTimeout;
  host.protection.advance({ op: "unprotect", phase: "parting", deadline });
  return null;
}

/** Both hosts store a level that a command has set, so that it outlasts a restart of both. */
export function persistLevelIfDue(host: HostState): void {
  if (host.protection.isStoredIn(host.pageNext) || host.pages.length > 0) return;
  const { level } = host.protection;
  const { commandedLevel: _stored, ...page } = host.pageNext;
  const next = level === host.config.level ? page : { ...page, commandedLevel: level };
  persistBothSlots(host, next, { kind: "nothing" });
}

export function changeProtectionIfDue(host: HostState): void {
  const { change } = host.protection;
  if (change === null) return;
  if (change.phase === "copying") {
    const why = `the VM is redundant at Level ${host.protection.level}`;
    if (isRedundant(host)) finish(host, "done", why);
  } else if (!host.disk.isGood) finish(host, "refused", "the disk failed");
  else if (change.phase === "connecting") awaitSession(host, change);
  else if (change.phase === "reserving") giveUpIfUnanswered(host, change);
  else if (change.phase === "parting") leavePair(host, change.deadline);
  else if (host.pages.length === 0) persisted(host, change.op);
}

function awaitSession(host: HostState, change: ProtectionChange & { phase: "connecting" }): void {
  if (host.session.kind === "open") {
    const why = beginProtect(host, change.level);
    if (why !== null) finish(host, "refused", why);
  } else if (host.now >= change.deadline || !host.paths.some(isReplicationLinkUp)) {
    finish(host, "refused", `host ${host.config.peer} is not connected`);
  }
}

function giveUpIfUnanswered(
  host: HostState,
  change: ProtectionChange & { phase: "reserving" },
): void {
  // The next handshake frees whatever the peer has reserved.
  if (host.now >= change.deadline) closeSession(host, "reserve was not answered");
  if (host.session.kind === "open" && host.session.id === change.session) return;
  finish(host, "refused", `host ${host.config.peer} did not answer: try again`);
}

/**
 * As in a drain, the peer first agrees not to continue alone. It can then never boot the copy that
 * it is left with. The right `sole` means that this host has become standalone.
 */
function leavePair(host: HostState, deadline: number): void {
  if (failoverRightOf(host) === "sole" && !isPersistingTransition(host)) {
    closeSession(host, "the VM is being unprotected");
    persist(host, "unprotect", UNPROTECTED);
  } else if (host.vm.kind !== "running" || host.now >= deadline) {
    finish(host, "refused", "this host could not become standalone: try again");
  } else {
    const session = syncedSession(host);
    if (session !== null) session.isLeaving = true;
  }
}

function persist(
  host: HostState,
  op: ProtectionChange["op"],
  protection: Level | typeof UNPROTECTED,
): void {
  persistBothSlots(host, { ...host.pageNext, protection }, { kind: "nothing" });
  host.protection.advance({ op, phase: "persisting" });
}

function persisted(host: HostState, op: ProtectionChange["op"]): void {
  if (op === "unprotect") {
    finish(host, "done", `the only current copy is on host ${host.config.host}`);
    return;
  }
  host.protection.advance({ op, phase: "copying" });
  noteOperator(host, op, "accepted", `copying to host ${host.config.peer}`);
}

/**
 * A pair that reaches no quorum service stays `pre-elected`: one host is the designated survivor.
 */
function isRedundant(host: HostState): boolean {
  const session = syncedSession(host);
  if (session === null || !isAtLevel(host)) return false;
  if (host.derived === "duplex") return true;
  return (
    host.derived === "pre-elected" &&
    !reachableServices(host).some((id) => session.peerServices.includes(id))
  );
}

function finish(host: HostState, state: "done" | "refused", why: string): void {
  const { change } = host.protection;
  if (change !== null) noteOperator(host, change.op, state, why);
  host.protection.advance(null);
}
