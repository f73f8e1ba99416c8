/**
 * Pairing: two hosts with equal copies start a shared generation, like a new data generation UUID
 * in DRBD (rule T4). It ends the first protection of a VM and every resync. The source calls
 * `pairIfDue` after every event.
 *
 * 1. The standalone source (`sole`) sends `pair`.
 * 2. The target persists that it is in sync and will not continue alone (`ceded`), and replies
 *    `paired`.
 * 3. The source persists that it may continue alone (`elected`).
 *
 * Those values are the `right` in a host's metadata (`page`). authority/arming.ts then registers
 * the pair with a quorum service. Rule numbers refer to docs/internals/protocol.
 */

import {
  HISTORY_MAX,
  type Page,
  UNPROTECTED,
  withNextGeneration,
  withoutProtection,
} from "../../disk/page.ts";
import {
  type HostId,
  type RandomId,
  sameBoot,
  sameGeneration,
  type VmBoot,
} from "../../identity.ts";
import { drawId, markCoverage } from "../../vm/host.ts";
import { nextGeneration } from "../authority/claims.ts";
import type { BodyOf } from "../contract/frames.ts";
import { closeSession } from "../session/close.ts";
import { sendStream } from "../session/send.ts";
import { persistMetadata } from "../state/commits.ts";
import { isPersistingTransition, note } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { OpenSession } from "../state/session.ts";
import { resetWriteNumbers } from "../storage/writer.ts";
import { isCopied } from "./source.ts";
import { acceptCopy } from "./under-guest.ts";

/**
 * Both disks are blank, so the host that was told to protect the VM makes generation 1
 * (reconnect case D3).
 */
export function protect(host: HostState, source: HostId): void {
  if (source !== host.config.host) return;
  const gen = nextGeneration(host, "alone", drawId(host));
  const page: Page = { ...withNextGeneration(host.pageNext, gen), right: "sole", copy: "ahead" };
  if (host.config.startsUnprotected !== true) {
    persistMetadata(host, page, { kind: "nothing" });
    return;
  }
  // The next session finds a blank peer (reconnect case D2), whose resync waits for `protect`.
  persistMetadata(host, { ...page, protection: UNPROTECTED }, { kind: "nothing" });
  closeSession(host, "the VM starts unprotected");
}

/** Sends `pair` once this host is durably standalone and the target lacks nothing. */
export function pairIfDue(host: HostState): void {
  const { session } = host;
  if (session.kind !== "open" || session.transition !== null || isPersistingTransition(host))
    return;
  if (host.page.right !== "sole" || !isPairDue(host, session)) return;
  // A host backing off from a VM failure still pairs, so that the peer can boot.
  if (host.eligibility.barred !== null && !host.eligibility.isBackingOff) return;
  const { gen: parent, history, vmBoot } = host.page;
  if (parent === null) return;
  const gen = nextGeneration(host, "joint", drawId(host));
  session.transition = {
    kind: "pair",
    gen,
    deadline: host.now + host.config.timing.stepTimeout,
    asked: null,
  };
  const past = [parent, ...history].slice(0, HISTORY_MAX);
  sendStream(host, session, { kind: "pair", gen, parent, history: past, vmBoot });
}

/** A first protection copies nothing: both disks are blank, and no VM has run. */
function isPairDue(host: HostState, session: OpenSession): boolean {
  const { verdict } = session;
  if (verdict.kind === "protect")
    return verdict.source === host.config.host && host.vm.kind === "none";
  return verdict.kind === "resync" && isCopied(host, session) && isCaughtUp(host, session);
}

/**
 * The last copied block can be newer than mirrored writes still in flight. The target is not
 * bootable until it has those, because a disk must keep the order of the guest's flushes
 * (rule P15).
 */
function isCaughtUp({ mirror }: HostState, { resync }: OpenSession): boolean {
  if (resync?.side !== "source") return false;
  if (resync.pace !== null) return resync.pace.flow === "paused";
  const copiedTo = resync.finishAt(mirror.lastWrite);
  const [first] = mirror.unacked;
  return first === undefined || first.number > copiedTo;
}

export function onPair(
  host: HostState,
  session: OpenSession,
  body: BodyOf<"pair">,
  from: RandomId | null,
): void {
  if (session.resync?.side === "target" && session.resync.phase === "merging") {
    session.heldPair = { body, from };
    return;
  }
  if (!isTarget(host, session) || from !== body.parent.id || isPersistingTransition(host)) {
    markCoverage(host, "pair-ignored");
    return;
  }
  const vmBoot = newerOf(session.peerBoot, body.vmBoot);
  if (!sameBoot(host.pageNext.vmBoot, vmBoot)) {
    if (!host.writer.isIdle) {
      markCoverage(host, "pair-ignored");
      return;
    }
    resetWriteNumbers(host);
  }
  if (!acceptCopy(host)) return;
  const { gen, parent, history } = body;
  // The source registers the pair next (rule T5), which replaces any record that was in doubt.
  host.claim.rearmed();
  persistMetadata(
    host,
    {
      ...withoutProtection(host.pageNext),
      gen,
      parent,
      history,
      vmBoot,
      right: "ceded",
      copy: "in-sync",
      base: null,
      resyncFrom: null,
      hold: null,
    },
    { kind: "say-paired", session: session.id },
  );
}

/** The source may have rebooted the VM while `pair` was held. */
function newerOf(fromHeartbeat: VmBoot | null, fromPairFrame: VmBoot | null): VmBoot | null {
  return fromHeartbeat !== null && fromHeartbeat.n > (fromPairFrame?.n ?? 0)
    ? fromHeartbeat
    : fromPairFrame;
}

/** With nothing to copy, `pair` can arrive before the target's metadata is durable. */
export function resumeHeldPair(host: HostState): void {
  const { session } = host;
  if (session.kind !== "open" || session.heldPair === null) return;
  if (session.resync?.side !== "target" || session.resync.phase !== "receiving") return;
  const { body, from } = session.heldPair;
  session.heldPair = null;
  markCoverage(host, "nothing-to-copy");
  onPair(host, session, body, from);
}

function isTarget(host: HostState, { verdict, resync }: OpenSession): boolean {
  if (verdict.kind === "protect") return verdict.source !== host.config.host;
  return verdict.kind === "resync" && resync?.side === "target" && resync.phase === "receiving";
}

export function onPaired(
  host: HostState,
  session: OpenSession,
  body: BodyOf<"paired">,
  from: RandomId | null,
): void {
  const { transition } = session;
  if (
    transition?.kind !== "pair" ||
    !sameGeneration(transition.gen, body.gen) ||
    from !== host.page.gen?.id
  ) {
    markCoverage(host, "paired-ignored");
    return;
  }
  session.transition = null;
  session.peerRight = "ceded";
  session.peerGen = body.gen;
  if (session.resync?.side === "source") {
    const { isFull } = session.resync;
    note(host, { what: "resync", state: "done", isFull, percent: 100 });
  }
  persistMetadata(
    host,
    {
      ...withNextGeneration(withoutProtection(host.pageNext), body.gen),
      right: "elected",
      copy: "in-sync",
      base: null,
      resyncFrom: null,
      hold: null,
    },
    { kind: "elected", session: session.id },
  );
}
