/** The two machines differ, and two hosts cannot tell which one is wrong (section 6 of the protocol): the runner's stays, or by policy both stand still. */
import {
  barPeer,
  isStopped,
  mark,
  note,
  parSession,
  persistPage,
  persistTwice,
  rightOf,
} from "../host/context.ts";
import type { HostState, OpenSession } from "../host/state.ts";
import type { RunningVm } from "../host/vm-state.ts";
import type { HostId } from "../identity.ts";
import { isOwing } from "../mirror/complete.ts";
import { differencesOf } from "../pair/equality.ts";
import type { HelloView, PeerBody } from "../pair/frames.ts";
import { hasRestarted, unbroken } from "../pair/reconnect.ts";
import { sendStream } from "../pair/send.ts";
import { endMove, leaveLockstep } from "./end.ts";
import { isLockstepOn, type RunnerLockstep } from "./state.ts";

/** Found by the runner, which compares. `where` begins a sentence: "after entry 7". */
export function machinesDiffer(host: HostState, vm: RunningVm, where: string): void {
  const isStop = sayMismatch(host, vm, where);
  const what = isStop
    ? "both are halted until an operator runs resolve --keep"
    : "keeping the active machine";
  mark(host, "machines-differ");
  note(host, {
    what: "alert",
    code: "machines-differ",
    detail: `${where} the machines of boot ${vm.vmBoot.id} differ; ${what}`,
  });
  if (!isStop) leaveLockstep(host, "the machines differ");
}

/**
 * Told before anything follows: a standby that knows of it never goes on from memory by itself.
 *
 * @returns whether both stand still now
 */
export function sayMismatch(host: HostState, vm: RunningVm, where: string): boolean {
  const { session, config } = host;
  // Before lockstep is on the VM is protected at Level 2, and the copy of its machine counts for nothing.
  const isCounting = isLockstepOn(vm) && host.pageNext.right !== "sole";
  const isStop = config.mismatch === "stop" && isCounting;
  if (isCounting) doubtCopy(host);
  if (vm.lock !== null) vm.lock.differsAt = where;
  if (session.kind === "open") sendStream(host, session, { kind: "mismatch", where, isStop });
  if (isStop) standStill(host);
  return isStop;
}

/** The copies are to be compared when the standby has dropped its machine. */
export function doubtCopy(host: HostState): void {
  if (host.peerCopy === "trusted") host.peerCopy = "doubted";
}

/**
 * Lockstep ends behind the last equal sum: the standby's machine may have made something else since, and written it to another place.
 *
 * @param to last entry that it may have executed
 */
export function doubtUncompared(host: HostState, { compared }: RunnerLockstep, to: number): void {
  if (compared < to) doubtCopy(host);
}

/**
 * The sum of a write does not tell where it went, and a write that only the wrong machine made has none here. So nothing is taken in until the copies are
 * compared, at a point where nothing is under way.
 */
export function isCopyDoubted({ vm, peerCopy }: HostState): boolean {
  return peerCopy === "doubted" && vm.kind === "running" && vm.lock === null;
}

/** What the standby's machine wrote was found to differ, or may, and nothing else does: this host owes it no write. */
export function isCopySuspect(host: HostState): boolean {
  return host.peerCopy === "wrong" || (isCopyDoubted(host) && !isOwing(host));
}

/** Both hosts know by the hello that the copies were compared (`HelloView.doubts`), and by the verdict what came of it. */
export function judgeCopy(host: HostState, mine: HelloView, peer: HelloView): void {
  const { inside, outside } = differencesOf(mine, peer);
  if (mine.doubts) host.peerCopy = inside > 0 ? "wrong" : "trusted";
  // Equal copies prove what no sum has; sent again, older epochs would land over newer ones.
  if (inside + outside.length === 0) host.mirror.differsFrom = Number.POSITIVE_INFINITY;
}

/** The page says it too, in both slots: a host that comes back without its memory must not boot. */
function standStill(host: HostState): void {
  if (isStopped(host)) return;
  endMove(host, "the machines differ: choose one first");
  host.worn = null;
  const hold = { kind: "mismatch", wallMs: null } as const;
  persistTwice(host, { ...host.pageNext, hold }, { kind: "nothing" });
}

export function takeMismatch(
  host: HostState,
  { where, isStop }: PeerBody & { kind: "mismatch" },
): void {
  host.differedAt = where;
  if (isStop) standStill(host);
  else if (host.shadow !== null) host.shadow.isDoubted = true;
}

/** The standby's guest trapped: a mismatch, unless this one's does so too when it comes there. */
export function takeTrapped(host: HostState, { at }: PeerBody & { kind: "trapped" }): void {
  const { vm } = host;
  if (vm.kind !== "running" || vm.lock === null) return;
  vm.lock.trappedAt = at;
  judgeTrap(host, vm, vm.lock);
}

export function judgeTrap(host: HostState, vm: RunningVm, lock: RunnerLockstep): void {
  const { trappedAt, differsAt } = lock;
  if (trappedAt === null || differsAt !== null || vm.exec < trappedAt) return;
  mark(host, "trapped-alone");
  machinesDiffer(host, vm, `at entry ${trappedAt}, where only the standby's guest trapped,`);
}

/**
 * The hosts meet at par, and one of them stands still: so does the other one, whatever became of either since. Nothing is sent again, and copies that
 * differ stay so until one of them is chosen.
 */
export function meetStopped(
  host: HostState,
  session: OpenSession,
  mine: HelloView,
  peer: HelloView,
): boolean {
  const { verdict } = session;
  const isMet = isStopped(host) || peer.page.hold?.kind === "mismatch";
  if (verdict.kind !== "par" || !isMet) return false;
  session.verdict = { ...verdict, equalise: null };
  endChoice(host, null, "the host could not become standalone: try again");
  standStill(host);
  host.worn = wornOf(host, mine, peer);
  rememberWorn(host);
  return true;
}

/** Once both have restarted nobody could say it any more. */
function rememberWorn(host: HostState): void {
  const { worn, pageNext } = host;
  if (worn === null || pageNext.hold?.kind !== "mismatch" || pageNext.hold.worn === worn) return;
  persistPage(host, { ...pageNext, hold: { ...pageNext.hold, worn } }, { kind: "nothing" });
}

/** Copies that differ stay so while the hosts stand still, and meeting again tells nothing new of them. */
function wornOf(host: HostState, mine: HelloView, peer: HelloView): HostId | null {
  const { inside, outside } = differencesOf(mine, peer);
  if (inside === 0 && outside.length === 0) return null;
  const whole = unbroken(mine, peer);
  if (whole !== null) return whole === mine ? peer.host : mine.host;
  return hasRestarted(mine, peer) ? null : host.worn;
}

/**
 * The operator's word. Whoever is chosen goes on alone, with its machine if it has one; the other one then finds a peer that is alone, and becomes its target.
 *
 * @param damaged whether a copy is kept that may have rotted, too
 * @returns why it cannot be done; null: it is under way
 */
export function choose(host: HostState, keep: string, damaged: boolean): string | null {
  const session = parSession(host);
  const isOwn = keep === host.config.host;
  // Of an elected host nobody else can go on.
  const isFree = (isOwn ? rightOf(host) : session?.peerRight) === "open";
  if (isFree && host.worn === keep && !damaged) {
    return `${keep} has restarted and its copy may be corrupt: keep the other host, or use --damaged`;
  }
  if (isOwn) return goOn(host);
  if (session === null)
    return `${keep} is unreachable: keep this host, or try again when it is back`;
  if (session.peerRight === "ceded") return NOT_ELECTED;
  host.choice = "peer";
  sendStream(host, session, { kind: "keep" });
  return null;
}

const NOT_ELECTED =
  "only the elected host can continue standalone: keep it, or try again when a quorum service is reachable";

function goOn(host: HostState): string | null {
  const right = rightOf(host);
  if (host.barred !== null) return `this host cannot continue: ${host.barred.why}`;
  if (right !== "open" && right !== "elected") return NOT_ELECTED;
  host.choice = "own";
  barPeer(host, "an operator chose this machine");
  host.isPeerGone = true;
  return null;
}

export function takeKeep(host: HostState): void {
  const why = isStopped(host) ? goOn(host) : "this host is not halted";
  if (why !== null) note(host, { what: "operator", op: "resolve", state: "refused", why });
}

/** @param kept whose machine goes on; null: nobody's, as before */
export function endChoice(host: HostState, kept: "own" | "peer" | null, why: string): void {
  if (host.choice === null) return;
  const state = host.choice === kept ? "done" : "refused";
  host.choice = null;
  note(host, { what: "operator", op: "resolve", state, why });
}
