/** What an operator asks of one host. Each command is answered by a note; none waits. */
import type { DiskOp } from "../disk/ops.ts";
import { type Generation, sameGeneration } from "../identity.ts";
import { endMove } from "../lockstep/end.ts";
import { unlikePeer } from "../lockstep/join.ts";
import { choose } from "../lockstep/mismatch.ts";
import { noteSum } from "../mirror/book.ts";
import { addDirty, markIntentsDirty } from "../mirror/dirty.ts";
import { cancelClaim, nextGeneration, numberedAbove } from "../pair/claims.ts";
import { closeSession } from "../pair/close.ts";
import { DRAINED } from "../pair/handover.ts";
import { mayIntake } from "../pair/lease.ts";
import { placeInPast } from "../pair/old-image.ts";
import { type Page, succeed } from "../pair/page.ts";
import { isPeerSilent, mustGreet } from "../pair/paths.ts";
import { sendStream } from "../pair/send.ts";
import { discardOwn, genAbovePeer } from "../pair/split-brain.ts";
import type { Verdict } from "../pair/verdict.ts";
import { isLeftToOperator } from "../pair/verdicts.ts";
import {
  drawId,
  isRightMoving,
  isStopped,
  note,
  parSession,
  persistPage,
  persistTwice,
} from "./context.ts";
import type { OperatorCommand } from "./contract.ts";
import { isPeerUnreached } from "./lan-loss.ts";
import type { HostState } from "./state.ts";
import { stopVm } from "./vm.ts";

export function takeCommand(host: HostState, command: OperatorCommand): void {
  const why = refusalOf(host, command) ?? obey(host, command);
  const state = why === null ? "accepted" : "refused";
  note(host, { what: "operator", op: command.op, state, why: why ?? "" });
  if (command.op === "undrain" && why === null)
    note(host, { what: "operator", op: "undrain", state: "done", why: "reconnecting to the peer" });
}

/** @returns why nothing can be done now; null: nothing speaks against it */
function refusalOf(host: HostState, command: OperatorCommand): string | null {
  if (!host.isStarted) return "the host is starting";
  if (!host.isDiskGood) return "the disk is dead";
  if (isRightMoving(host)) return "a state change is being persisted: try again";
  if (isStopped(host) && command.op !== "resolve" && command.op !== "force-boot")
    return "the machines differ: run resolve --keep first";
  switch (command.op) {
    case "resolve":
      return command.keep === host.config.host || command.keep === host.config.peer
        ? null
        : `there is no host ${command.keep} in this pair`;
    case "force-boot":
      return refusalOfForce(host, command.damaged);
    case "switch-over":
      return refusalOfMove(host) ?? refusalElsewhere(host);
    case "migrate":
      return refusalOfMove(host) ?? refusalElsewhere(host) ?? unlikePeer(host);
    case "level":
      return refusalElsewhere(host) ?? (command.level === 3 ? unlikePeer(host) : null);
    case "drain":
      return refusalOfMove(host);
    case "undrain":
      return host.barred?.why === DRAINED || isBeingDrained(host)
        ? null
        : "this host was not drained";
  }
}

function refusalOfMove(host: HostState): string | null {
  const session = parSession(host);
  if (session === null) return "no in-sync peer can take over";
  if (session.verdict.kind === "par" && session.verdict.equalise !== null)
    return "the copies differ";
  if (isPeerUnreached(host, session))
    return "no switch reaches the peer: the VM's clients would lose it";
  if (host.handover !== null || host.isDraining) return "the VM is being moved already";
  return null;
}

function refusalElsewhere({ vm }: HostState): string | null {
  return vm.kind === "running" ? null : "the VM does not run here";
}

function refusalOfForce(host: HostState, damaged: boolean): string | null {
  const { session, barred } = host;
  if (host.page.right === "sole" && barred?.why === "bad-block")
    return damaged ? null : "a block is corrupt: use --damaged to boot this copy anyway";
  if (session.kind === "open" && !isLeftToOperator(session))
    return "the peer is connected: a forced boot could cause a split brain";
  if (isMeeting(host)) return MEETING;
  if (host.vm.kind === "booting" || mayIntake(host, host.now)) return "the VM runs here";
  const { right, copy, gen } = host.page;
  if (right === "sole") return "this host is standalone and boots without force";
  if (gen === null || copy === "blank") return "this disk is blank";
  if (copy === "inconsistent" && !damaged)
    return "the copy is inconsistent: use --damaged to boot it anyway";
  return null;
}

const MEETING = "still looking for the peer: try again";

/** No session is open, and the peer is not lost: it may serve. Over a link that works in one direction alone none ever opens, and one that is refused, since an operator is to decide, opens again and again. */
function isMeeting(host: HostState): boolean {
  const { session, now, greetingSince, config } = host;
  if (session.kind === "open" || host.isLeftToOperator || isPeerSilent(host)) return false;
  return now - greetingSince < config.timing.stepTimeout;
}

/** @returns why it was not done; null when it is under way */
function obey(host: HostState, command: OperatorCommand): string | null {
  switch (command.op) {
    case "resolve":
      return resolve(host, command.keep, command.damaged);
    case "force-boot": {
      const why = greetFirst(host);
      if (why === null) force(host, command);
      return why;
    }
    case "switch-over":
    case "migrate": {
      const isLive = command.op === "migrate" || isFollowed(host);
      host.handover = { op: command.op, isLive, since: host.now };
      return null;
    }
    case "level":
      host.level = command.level;
      host.isDialling = true;
      host.joinAt = host.now;
      return null;
    case "drain":
      if (host.vm.kind === "none") host.isDraining = true;
      else host.handover = { op: "drain", isLive: isFollowed(host), since: host.now };
      return null;
    case "undrain":
      undrain(host);
      return null;
  }
}

/** That a host leaves cannot be called back in the session in which it was said: the peer goes on without it as soon as it can, and counts on a host that boots nothing. */
function undrain(host: HostState): void {
  const { session } = host;
  if (isBeingDrained(host)) {
    endMove(host, "the drain was cancelled by undrain");
    if (session.kind === "open" && session.isLeaveSaid)
      closeSession(host, "the drain was cancelled");
  } else host.barred = null;
  host.helloAt = host.now;
}

function isBeingDrained({ handover, isDraining }: HostState): boolean {
  return isDraining || handover?.op === "drain";
}

/** The peer's machine follows the VM, or is to: it may do so still while Level 2 is wanted already. */
function isFollowed(host: HostState): boolean {
  const { level, vm } = host;
  if (vm.kind === "running" && vm.lock !== null) return true;
  return level === 3 && unlikePeer(host) === null;
}

function resolve(host: HostState, keep: string, damaged: boolean): string | null {
  const { page, pageNext, session, config } = host;
  if (isStopped(host)) return choose(host, keep, damaged);
  if (page.right === "none" && page.copy === "behind" && keep === config.peer) {
    // D9: the operator lets the copy of an old image become a target.
    persistPage(host, { ...host.pageNext, copy: "inconsistent" }, { kind: "chosen" });
    return null;
  }
  if (page.right !== "sole") {
    return damaged && keep === config.host
      ? "this copy can only be booted by force"
      : "this host is not standalone: there is nothing to resolve";
  }
  if (keep === config.peer && session.kind === "open" && !isOfTwo(session.verdict))
    return "the peer is not standalone: there is nothing to resolve";
  if (keep === config.peer && isMeeting(host)) return MEETING;
  if (keep === config.peer) {
    stopVm(host, "an operator chose the peer's copy", true);
    // It may have been told to give its own up too.
    if (session.kind === "open") sendStream(host, session, { kind: "keep" });
    discardOwn(host);
    return null;
  }
  const known = pageNext.hold?.kind;
  const isDue = known === "split-brain" || known === "discard";
  // A word from before the split brain would decide it when nobody knows what the other side has acknowledged since.
  const isPeerGranted = host.services.some(
    ({ record }) => record?.holder === config.peer && !isKnownPast(page, record.gen),
  );
  const isKnown = isDue || known === "keep" || isPeerGranted;
  if (!isKnown && !(session.kind === "open" && isOfTwo(session.verdict)))
    return `${config.peer} is not known to be standalone: send the command there, or retry after the hosts reconnect`;
  const hold = { kind: "keep", wallMs: null } as const;
  const kept = { ...host.pageNext, gen: genAbovePeer(host), hold };
  persistPage(host, kept, { kind: "kept" });
  if (session.kind === "open" && session.verdict.kind === "split-brain")
    sendStream(host, session, { kind: "discard" });
  else closeSession(host, "an operator chose this copy");
  return null;
}

/** What was granted before the copies were last equal says nothing of the peer now. */
function isKnownPast(page: Page, gen: Generation | null): boolean {
  return sameGeneration(page.gen, gen) || placeInPast(page, gen) !== null;
}

/** Both hosts are alone, each with a copy that may stay. */
function isOfTwo({ kind }: Verdict): boolean {
  return kind === "split-brain" || kind === "discard";
}

/** The peer has taken the VM over from a host that fell silent, and as long as that one greets nobody it cannot know. */
function greetFirst(host: HostState): string | null {
  const { barred, pendingHello } = host;
  if (barred?.by !== "own" || (pendingHello === null && !mustGreet(host))) return null;
  if (barred.why === DRAINED)
    return "this host was drained and its peer may be serving: undrain it first";
  host.barred = null;
  host.helloAt = host.now;
  return "this host is reconnecting to its peer after a VM failure: try again";
}

/** Generations that a switch may have followed, and of which nobody is left who could tell: this disk may be an old image. */
const UNKNOWN_MAX = 1_000;

/** 5.3. Once the page is durable every service in reach is told, so that the peer is refused. */
function force(host: HostState, command: OperatorCommand & { op: "force-boot" }): void {
  // What is under way was said by a host that was not alone: a grant would be one too many, and a session would open on views that are true no more (P8).
  cancelClaim(host, "an operator forces this copy");
  stopVm(host, "an operator forces this copy");
  closeSession(host, "an operator forces this copy");
  host.barred = null;
  const { pageNext } = host;
  const isDamaged = pageNext.copy === "inconsistent" || host.badBlocks.length > 0;
  const next = nextGeneration(host, isDamaged ? "damaged" : "forced", drawId(host));
  const records = host.services.map(({ record }) => record?.gen);
  const gen = numberedAbove({ ...next, n: next.n + UNKNOWN_MAX }, [pageNext.peer?.gen, ...records]);
  const joint = pageNext.gen?.kind === "joint" ? pageNext.gen : null;
  const parent = pageNext.parent?.kind === "joint" ? pageNext.parent : null;
  const ops = [...markIntentsDirty(host), ...sealBadBlocks(host)];
  note(host, {
    what: "alert",
    code: isDamaged ? "forced-damaged" : "forced",
    detail: `an operator boots a copy that was ${pageNext.right}, ${pageNext.copy}`,
  });
  persistTwice(
    host,
    {
      ...succeed(withoutHalfPairing(pageNext), gen),
      right: "sole",
      copy: "ahead",
      base: joint === null ? baseOfLone(pageNext) : { gen: joint, parent },
      resyncFrom: null,
      hold: { kind: "force", wallMs: command.wallMs },
    },
    { kind: "sole", why: "forced" },
    ops,
  );
}

/** Of a copy that was alone already the map goes on. */
function baseOfLone({ right, base }: Page): Page["base"] {
  return right === "sole" ? base : null;
}

/** What is there is what there is: the guest reads it, and the peer gets it. */
function sealBadBlocks(host: HostState): readonly DiskOp[] {
  const blocks = host.badBlocks;
  host.badBlocks = [];
  return blocks.flatMap(({ volume, lba, data, sum }): readonly DiskOp[] => {
    noteSum(host.mirror.sumsHere, volume, lba, sum);
    return [{ op: "block", volume, lba, data, sum }, ...addDirty(host, volume, [lba])];
  });
}

/**
 * A pairing may stand in the page of its target alone (T4), and the source serve on without it. It does not count as one that both have left: by D9 that source,
 * with all that it has answered since, would be an old image.
 */
function withoutHalfPairing(page: Page): Page {
  const { right, parent, history } = page;
  const isPerhapsHalf = right === "ceded" && parent !== null && parent.kind !== "joint";
  return isPerhapsHalf ? { ...page, gen: parent, history: history.slice(1) } : page;
}
