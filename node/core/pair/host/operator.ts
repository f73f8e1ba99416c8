/**
 * Handles an operator's commands, such as `resolve`, `force-boot` and `drain`. `onCommand` accepts
 * or refuses each at once, in an `operator` event. A command that takes time reports its result in
 * a later event.
 *
 * Most checks read the page, the host's persisted metadata (disk/page.ts). There, the right `sole`
 * means standalone, `none` a copy that cannot be trusted, and `ceded` that only the peer may
 * continue alone. `hold` is a stored decision, and `gen` is like a data generation UUID in DRBD.
 * Rule numbers refer to docs/internals/protocol.
 */

import type { DiskOp } from "../../disk/ops.ts";
import { type Page, withNextGeneration } from "../../disk/page.ts";
import type { DrCommand } from "../../dr/contract/messages.ts";
import { type Generation, sameGeneration } from "../../identity.ts";
import { drawId } from "../../vm/host.ts";
import { cancelClaim, nextGeneration, withHigherNumber } from "../authority/claims.ts";
import { discardOwn, genAbovePeer } from "../authority/split-brain.ts";
import type { OperatorCommand } from "../contract/contract.ts";
import { REFUSALS } from "../contract/refusals.ts";
import { DRAINED } from "../guest/handover.ts";
import { isPeerWithoutSwitch } from "../guest/lan.ts";
import { isLeftToOperator } from "../handshake/verdicts.ts";
import { peerIncompatibility } from "../lockstep/join.ts";
import { choose } from "../lockstep/mismatch.ts";
import { historyIndexOf } from "../reconnect/stale-snapshot.ts";
import type { Verdict } from "../reconnect/verdict.ts";
import { acceptBlocks } from "../resync/torn.ts";
import { closeSession } from "../session/close.ts";
import { endMove } from "../session/end-lockstep.ts";
import { mayAcceptInput } from "../session/heartbeats.ts";
import { isPeerSilent, mustSendHello } from "../session/paths.ts";
import { sendStream } from "../session/send.ts";
import { stopVm } from "../session/stop-vm.ts";
import { persistBothSlots, persistMetadata } from "../state/commits.ts";
import {
  alert,
  hasOwnDisk,
  isDetached,
  isHalted,
  isPersistingTransition,
  isRedirected,
  noteOperator,
  syncedSession,
} from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { markIntentsDirty } from "../storage/bitmaps.ts";
import { beginProtect, beginUnprotect, refusalByProtection } from "./protect.ts";

type PairCommand = Exclude<OperatorCommand, DrCommand>;

export function onCommand(host: HostState, command: OperatorCommand): void {
  const why =
    "force" in command
      ? "there is no recovery site"
      : (refusalOf(host, command) ?? execute(host, command));
  // `protect` is accepted only after the peer has admitted the VM.
  if (command.op === "protect" && why === null) return;
  const state = why === null ? "accepted" : "refused";
  noteOperator(host, command.op, state, why ?? "");
  if (command.op === "undrain" && why === null)
    noteOperator(host, "undrain", "done", "reconnecting to the peer");
}

/** @returns why the command is refused, or null */
function refusalOf(host: HostState, command: PairCommand): string | null {
  if (!host.isStarted) return "the host is starting";
  if (needsNoDisk(host, command.op))
    return host.move.handover === null || command.op === "undrain" ? null : ALREADY_MOVING;
  if (!host.disk.isGood) return "the disk is dead";
  if (isDetached(host) && command.op !== "force-boot")
    return "the disk is being resynced: try again";
  // `undrain` writes no metadata, and must be able to cancel a drain that waits for a slow disk.
  if (isPersistingTransition(host) && command.op !== "undrain")
    return "a state change is being persisted: try again";
  if (isHalted(host) && command.op !== "resolve" && command.op !== "force-boot")
    return REFUSALS.machinesDiffer;
  const why = refusalByProtection(host, command.op);
  if (why !== null) return why;
  switch (command.op) {
    case "protect":
    case "unprotect":
      return refusalWithoutVm(host);
    case "resolve":
      return command.keep === host.config.host || command.keep === host.config.peer
        ? null
        : `there is no host ${command.keep} in this pair`;
    case "force-boot":
      return refusalOfForce(host, command.damaged);
    case "switch-over":
      return refusalOfMove(host) ?? refusalWithoutVm(host);
    case "migrate":
      return refusalOfMove(host) ?? refusalWithoutVm(host) ?? peerIncompatibility(host);
    case "level":
      return refusalWithoutVm(host) ?? (command.level === 3 ? peerIncompatibility(host) : null);
    case "drain":
      return refusalOfMove(host);
    case "undrain":
      return host.eligibility.barred?.why === DRAINED || isBeingDrained(host)
        ? null
        : "this host was not drained";
  }
}

const ALREADY_MOVING = "the VM is being moved already";

/** The peer is standalone already, so leaving the VM to it persists nothing here (rule P46). */
function needsNoDisk(host: HostState, op: PairCommand["op"]): boolean {
  const { session } = host;
  if (!host.traits.readsDisk || hasOwnDisk(host)) return false;
  if (op === "undrain") return host.eligibility.barred?.why === DRAINED || isBeingDrained(host);
  if (session.kind !== "open" || isPeerWithoutSwitch(host, session)) return false;
  return (op === "drain" || op === "switch-over") && isDetached(host) && isRedirected(host);
}

function refusalOfMove(host: HostState): string | null {
  const session = syncedSession(host);
  if (session === null) return REFUSALS.noPeer;
  if (session.verdict.kind === "in-sync" && session.verdict.resyncSource !== null)
    return "the copies differ";
  if (isPeerWithoutSwitch(host, session))
    return "no switch reaches the peer: the VM's clients would lose it";
  if (host.move.handover !== null || host.move.isDraining) return ALREADY_MOVING;
  return null;
}

function refusalWithoutVm({ vm }: HostState): string | null {
  return vm.kind === "running" ? null : "the VM does not run here";
}

function refusalOfForce(host: HostState, damaged: boolean): string | null {
  const { session } = host;
  const { barred } = host.eligibility;
  if (host.page.right === "sole" && barred?.why === "bad-block")
    return damaged ? null : REFUSALS.corruptBlock;
  if (session.kind === "open" && !isLeftToOperator(session))
    return "the peer is connected: a forced boot could cause a split brain";
  if (isPeerStateUnknown(host)) return PEER_STATE_UNKNOWN;
  if (host.vm.kind === "booting" || mayAcceptInput(host, host.now)) return "the VM runs here";
  const { right, copy, gen } = host.page;
  if (right === "sole") return "this host is standalone and boots without force";
  if (gen === null || copy === "blank") return "this disk is blank";
  if (copy === "inconsistent" && !damaged) return REFUSALS.inconsistentCopy;
  return null;
}

const PEER_STATE_UNKNOWN = "still looking for the peer: try again";

/**
 * The peer is neither connected nor lost, and may be serving. This is bounded in time, because a
 * one-way link or repeated refusals never give a session.
 */
function isPeerStateUnknown(host: HostState): boolean {
  const { session, now, handshake, config } = host;
  if (session.kind === "open" || host.handshake.needsOperator || isPeerSilent(host)) return false;
  return now - handshake.since < config.timing.stepTimeout;
}

/** @returns why the command failed, or null once it has begun */
function execute(host: HostState, command: PairCommand): string | null {
  switch (command.op) {
    case "resolve":
      return resolve(host, command.keep, command.damaged);
    case "force-boot": {
      const why = reconnectFirst(host);
      if (why === null) force(host, command);
      return why;
    }
    case "switch-over":
    case "migrate": {
      const isLive = command.op === "migrate" || isLiveMovePossible(host);
      host.move.begin({ op: command.op, isLive, since: host.now });
      return null;
    }
    case "protect":
      return beginProtect(host, command.level);
    case "unprotect":
      return beginUnprotect(host);
    case "level":
      host.protection.request(command.level, host.now);
      return null;
    case "drain":
      if (host.vm.kind === "none") host.move.beginDrain();
      else host.move.begin({ op: "drain", isLive: isLiveMovePossible(host), since: host.now });
      return null;
    case "undrain":
      undrain(host);
      return null;
  }
}

/** A sent `leave` cannot be withdrawn within its session, so cancelling it closes the session. */
function undrain(host: HostState): void {
  const { session } = host;
  if (isBeingDrained(host)) {
    endMove(host, "the drain was cancelled by undrain");
    if (session.kind === "open" && session.isLeaveSent)
      closeSession(host, "the drain was cancelled");
  } else host.eligibility.lift();
  host.handshake.schedule(host.now);
}

function isBeingDrained(host: HostState): boolean {
  const { handover, isDraining } = host.move;
  return isDraining || handover?.op === "drain";
}

/** Lockstep is running or requested. It can outlast a request for Level 2. */
function isLiveMovePossible(host: HostState): boolean {
  const { vm } = host;
  const { level } = host.protection;
  if (isDetached(host)) return false;
  if (vm.kind === "running" && vm.lockstep !== null) return true;
  return level === 3 && peerIncompatibility(host) === null;
}

function resolve(host: HostState, keep: string, damaged: boolean): string | null {
  const { page, pageNext, session, config } = host;
  if (isHalted(host)) return choose(host, keep, damaged);
  if (page.right === "none" && page.copy === "behind" && keep === config.peer) {
    // This copy was found to be a stale snapshot (reconnect case D9). The operator lets a resync
    // overwrite it.
    persistMetadata(host, { ...host.pageNext, copy: "inconsistent" }, { kind: "chosen" });
    return null;
  }
  if (page.right !== "sole") {
    return damaged && keep === config.host
      ? "this copy can only be booted by force"
      : "this host is not standalone: there is nothing to resolve";
  }
  if (keep === config.peer && session.kind === "open" && !areBothStandalone(session.verdict))
    return "the peer is not standalone: there is nothing to resolve";
  if (keep === config.peer && isPeerStateUnknown(host)) return PEER_STATE_UNKNOWN;
  if (keep === config.peer) {
    stopVm(host, "an operator chose the peer's copy", true);
    // The peer may have been told to discard its copy too.
    if (session.kind === "open") sendStream(host, session, { kind: "keep" });
    discardOwn(host);
    return null;
  }
  const heldFor = pageNext.hold?.kind;
  const isDecisionPending = heldFor === "split-brain" || heldFor === "discard";
  // Refuse a choice made in advance, when the peer's later writes cannot be known.
  const isPeerGranted = host.services.some(
    ({ record }) => record?.holder === config.peer && !isObsoleteGrant(page, record.gen),
  );
  const isKnown = isDecisionPending || heldFor === "keep" || isPeerGranted;
  if (!isKnown && !(session.kind === "open" && areBothStandalone(session.verdict)))
    return `${config.peer} is not known to be standalone: send the command there, or retry after the hosts reconnect`;
  const hold = { kind: "keep", wallMs: null } as const;
  const kept = { ...host.pageNext, gen: genAbovePeer(host), hold };
  persistMetadata(host, kept, { kind: "kept" });
  if (session.kind === "open" && session.verdict.kind === "split-brain")
    sendStream(host, session, { kind: "discard" });
  else closeSession(host, "an operator chose this copy");
  return null;
}

/** A grant from before the copies were last in sync is irrelevant. */
function isObsoleteGrant(page: Page, gen: Generation | null): boolean {
  return sameGeneration(page.gen, gen) || historyIndexOf(page, gen) !== null;
}

/** Both hosts are standalone. */
function areBothStandalone({ kind }: Verdict): boolean {
  return kind === "split-brain" || kind === "discard";
}

/**
 * A host that took itself out of service must reconnect before a forced boot, since its peer may be
 * serving.
 */
function reconnectFirst(host: HostState): string | null {
  const { handshake } = host;
  const { barred } = host.eligibility;
  if (barred?.by !== "own" || (handshake.pending === null && !mustSendHello(host))) return null;
  if (barred.why === DRAINED) return REFUSALS.drained;
  host.eligibility.lift();
  host.handshake.schedule(host.now);
  return "this host is reconnecting to its peer after a VM failure: try again";
}

/**
 * Added to a forced generation's number. If this disk is a stale snapshot, the network switches
 * have seen generations that it does not know.
 */
const FORCED_GENERATION_GAP = 1_000;

/**
 * Forces a boot. Once that is durable, each reachable quorum service is told to refuse the peer.
 */
function force(host: HostState, command: OperatorCommand & { op: "force-boot" }): void {
  // A pending quorum request or handshake describes the state before the force. A host closes its
  // session before it goes standalone (rule P8).
  cancelClaim(host, "an operator forces this copy");
  host.protection.onPeerConnected(false);
  stopVm(host, "an operator forces this copy");
  closeSession(host, "an operator forces this copy");
  host.eligibility.lift();
  const { pageNext } = host;
  const { torn } = host.corrupt;
  const accepted = command.damaged ? torn.list() : torn.sealable();
  const isDamaged =
    pageNext.copy === "inconsistent" ||
    host.eligibility.badBlocks.length > 0 ||
    accepted.length > torn.sealable().length;
  const next = nextGeneration(host, isDamaged ? "damaged" : "forced", drawId(host));
  const records = host.services.map(({ record }) => record?.gen);
  const gen = withHigherNumber({ ...next, n: next.n + FORCED_GENERATION_GAP }, [
    pageNext.peer?.gen,
    ...records,
  ]);
  const joint = pageNext.gen?.kind === "joint" ? pageNext.gen : null;
  const parent = pageNext.parent?.kind === "joint" ? pageNext.parent : null;
  const ops = [
    ...markIntentsDirty(host),
    ...acceptBadBlocks(host),
    ...acceptBlocks(host, accepted),
  ];
  const detail = `an operator boots a copy that was ${pageNext.right}, ${pageNext.copy}`;
  alert(host, isDamaged ? "forced-damaged" : "forced", detail);
  persistBothSlots(
    host,
    {
      ...withNextGeneration(withoutUnconfirmedPairing(pageNext), gen),
      right: "sole",
      copy: "ahead",
      base: joint === null ? standaloneBaseOf(pageNext) : { gen: joint, parent },
      resyncFrom: null,
      hold: { kind: "force", wallMs: command.wallMs },
    },
    { kind: "sole", why: "forced" },
    ops,
  );
}

/** A copy that was already standalone keeps its dirty map. */
function standaloneBaseOf({ right, base }: Page): Page["base"] {
  return right === "sole" ? base : null;
}

/** Accepts corrupt blocks as they are, for the guest and for the next resync. */
function acceptBadBlocks(host: HostState): readonly DiskOp[] {
  const blocks = host.eligibility.takeBadBlocks();
  if (blocks.length > 0) host.corrupt.acceptDamage();
  return blocks.flatMap(({ volume, lba, data, sum }): readonly DiskOp[] => {
    host.checksums.set(volume, lba, sum);
    return [{ op: "block", volume, lba, data, sum }, ...host.dirty.add(volume, [lba])];
  });
}

/**
 * Drops the generation that ended a resync (rule T4), if perhaps only this target persisted it. The
 * source may have kept serving in the older one, and the next handshake would take it for a stale
 * snapshot (reconnect case D9).
 */
function withoutUnconfirmedPairing(page: Page): Page {
  const { right, parent, history } = page;
  const mayBeUnconfirmed = right === "ceded" && parent !== null && parent.kind !== "joint";
  return mayBeUnconfirmed ? { ...page, gen: parent, history: history.slice(1) } : page;
}
