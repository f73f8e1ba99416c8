/**
 * Continues the protocol when a disk call completes. Each commit, read or save was submitted with a
 * continuation (state/disk-health.ts), which runs here. A host acts on a decision, or reports it to
 * its peer, only once it is durable.
 *
 * Most decisions are a change to the page, the host's protocol metadata (disk/page.ts), which has
 * two slots on the disk. `continueAfterPage` acts on each, such as:
 *
 * - `sole`: this host is now standalone.
 * - `say-paired`: a resync has ended, and this copy is in sync.
 * - `say-ceded`: this host has agreed not to continue without its peer.
 * - `elected`: the peer has agreed to that, so this host may continue without a quorum service.
 * - `say-armed`: the pair is registered with a quorum service, so either host may ask to continue.
 */

import type { Page } from "../../disk/page.ts";
import type { VerifiedBlock } from "../../disk/read-blocks.ts";
import { invariant } from "../../invariant.ts";
import { markCoverage } from "../../vm/host.ts";
import { announceIfDue } from "../../vm/sessions.ts";
import { sendArmed } from "../authority/arming.ts";
import { couldNotSave, giveUpCopy, sendMapped } from "../authority/split-brain.ts";
import type { EventOf } from "../contract/contract.ts";
import { endChoice } from "../lockstep/mismatch.ts";
import { takeOverFromMemory } from "../lockstep/takeover.ts";
import { onRoundDurable } from "../mirror/mirror.ts";
import { onMergeDurable, sendCopies } from "../resync/source.ts";
import { beginReceiving, noteCopied, sendReady } from "../resync/target.ts";
import { reattachVm } from "../resync/under-guest.ts";
import { reopenSession } from "../session/close.ts";
import { endLockstep } from "../session/end-lockstep.ts";
import { sendHeartbeat } from "../session/heartbeats.ts";
import { sendStream } from "../session/send.ts";
import { overrideRecord, watchService } from "../session/services.ts";
import { pageStored, persistMetadata } from "../state/commits.ts";
import { hasOwnDisk, note, noteOperator } from "../state/context.ts";
import type { AfterPage } from "../state/disk-health.ts";
import type { HostState } from "../state/host-state.ts";
import { type OpenSession, withUniformShape } from "../state/session.ts";
import { clearAllIntents, clearDirty } from "../storage/bitmaps.ts";
import { completeWrites, stopAwaitingPeer } from "../storage/complete.ts";
import { onRoundCommitted } from "../storage/writer.ts";

export function committed(host: HostState, token: number): void {
  const next = host.disk.commits.get(token);
  if (!host.disk.isGood) {
    markCoverage(host, "dead-disk-answers");
    return;
  }
  invariant(next !== undefined, "a commit ends once");
  host.disk.completed(token, host.now);
  switch (next.kind) {
    case "round":
      onRoundDurable(host, onRoundCommitted(host, token));
      return;
    case "clear":
      return;
    case "marked":
      if (host.page.right === "sole") stopAwaitingPeer(host, next.upTo);
      return;
    case "merged":
    case "mapped": {
      const session = openSessionOf(host, next.session);
      if (session === null) return;
      if (next.kind === "merged") onMergeDurable(host, session);
      else sendMapped(host, session);
      return;
    }
    case "copied": {
      const session = openSessionOf(host, next.session);
      if (session !== null) noteCopied(session, next);
      return;
    }
    case "started":
      host.isStarted = true;
      pageDurable(host, host.pages[0]?.page ?? host.pageNext, { kind: "nothing" }, "started");
      for (const service of host.services) if (service.conn !== null) watchService(host, service);
      return;
    case "page":
      pageDurable(
        host,
        next.page,
        next.after,
        "why" in next.after ? next.after.why : next.after.kind,
      );
      return;
  }
}

export function blocksRead(host: HostState, event: EventOf<"blocks-read">): void {
  const next = host.disk.reads.get(event.token);
  host.disk.reads.delete(event.token);
  const session = next === undefined ? null : openSessionOf(host, next.session);
  if (next === undefined || session === null) return;
  if (next.kind === "copy")
    sendCopies(host, session, { volume: next.volume, blocks: event.blocks });
  else if (next.kind === "fetch") answerFetch(host, session, next.volume, event.blocks);
}

function answerFetch(
  host: HostState,
  session: OpenSession,
  volume: number,
  blocks: readonly VerifiedBlock[],
): void {
  for (const { lba, sum, data, isBad } of blocks) {
    const block = isBad ? null : { lba, sum, data };
    sendStream(host, session, { kind: "fetched", volume, lba, block });
  }
}

export function blocksSaved(host: HostState, event: EventOf<"blocks-saved" | "save-failed">): void {
  const next = host.disk.reads.get(event.token);
  host.disk.reads.delete(event.token);
  const session = next === undefined ? null : openSessionOf(host, next.session);
  if (next?.kind !== "save" || session === null) return;
  if (event.kind === "save-failed") couldNotSave(host, event.code);
  else giveUpCopy(host, session, { file: event.file, blocks: next.count });
}

function pageDurable(host: HostState, page: Page, next: AfterPage, why: string): void {
  const before = host.page;
  if (!pageStored(host, page, next)) return;
  const isStart = why === "started";
  const hasStateChanged =
    before.right !== page.right ||
    before.copy !== page.copy ||
    before.gen?.id !== page.gen?.id ||
    before.hold?.kind !== page.hold?.kind;
  if (hasStateChanged || isStart) {
    note(host, {
      what: "page",
      right: page.right,
      copy: page.copy,
      gen: page.gen?.id ?? null,
      n: page.gen?.n ?? 0,
      why,
    });
  }
  // Only a peer that has paired grants a new right (rule P45).
  if (host.vm.kind === "running" && hasOwnDisk(host) && page.right !== "ceded")
    host.vm.redirectGen = null;
  continueAfterPage(host, next);
  // Write the other slot too. Otherwise corruption of this one would bring back `before`.
  const isNewBoot = before.vmBoot?.id !== page.vmBoot?.id;
  const isInBothSlots = next.kind === "sole";
  if ((hasStateChanged || isStart || isNewBoot) && !isInBothSlots && host.pages.length === 0)
    persistMetadata(host, page, { kind: "again", why: next.kind });
}

function openSessionOf(host: HostState, id: string | null): OpenSession | null {
  return host.session.kind === "open" && host.session.id === id ? host.session : null;
}

function continueAfterPage(host: HostState, next: AfterPage): void {
  switch (next.kind) {
    case "nothing":
    case "again":
      return;
    case "kept":
      noteOperator(host, "resolve", "done", "this copy is kept");
      return;
    case "quarantined":
    case "chosen":
    case "discarded":
      if (next.kind === "discarded")
        noteOperator(host, "resolve", "done", "this copy was discarded");
      // A stale snapshot holds nothing to save.
      if (next.kind === "chosen" && host.page.right === "none")
        noteOperator(host, "resolve", "done", "this copy will be resynced from the peer");
      reopenSession(host, `the page changed: ${next.kind}`);
      return;
    case "stepped-down":
    case "inconsistent": {
      const session = openSessionOf(host, next.session);
      if (next.kind === "stepped-down") becomeResyncTarget(host);
      if (session === null) return;
      if (next.kind === "stepped-down") sendReady(host, session);
      else beginReceiving(host, session);
      return;
    }
    case "sole":
      if (next.why === "forced")
        noteOperator(host, "force-boot", "done", "this host is standalone");
      for (const service of host.services) overrideRecord(host, service);
      host.claim.rearmed();
      host.suspicion.readmit();
      // The resync finds any difference through the intent logs or the digests.
      host.mismatch.setPeerCopy("trusted");
      host.handshake.schedule(host.now);
      endChoice(host, "own", "this host continues");
      // Tell the switches the new generation before releasing output that the peer lacks.
      if (host.vm.kind === "running") announceIfDue(host, host.vm);
      endLockstep(host, "this host is standalone");
      takeOverFromMemory(host);
      stopAwaitingPeer(host, Number.MAX_SAFE_INTEGER);
      return;
    case "boot":
      if (host.vm.kind === "booting") host.vm.isPageDurable = true;
      return;
    case "elected":
      host.claim.rearmed();
      clearDirty(host);
      host.eligibility.peerResynced();
      becomeSynced(host, openSessionOf(host, next.session));
      completeWrites(host);
      return;
    case "say-paired":
    case "say-ceded":
    case "say-armed":
      reportTransition(host, next);
      return;
  }
}

/** This copy becomes a resync target. */
function becomeResyncTarget(host: HostState): void {
  host.mismatch.machineReplaced();
  host.mismatch.setPeerCopy("trusted");
  endChoice(host, "peer", "the peer continues");
}

/** Tells the peer that a transition is durable here. */
function reportTransition(
  host: HostState,
  next: AfterPage & { kind: "say-paired" | "say-ceded" | "say-armed" },
): void {
  const session = openSessionOf(host, next.session);
  if (next.kind === "say-paired") {
    // In sync again, so the peer no longer gets to claim first.
    host.claim.schedule(host.now);
    reattachVm(host);
    const parent = host.page.parent?.id ?? null;
    if (session !== null)
      sendStream(host, session, { kind: "paired", gen: currentGeneration(host) }, parent);
    becomeSynced(host, session);
    return;
  }
  if (next.kind === "say-armed") {
    host.claim.serviceLost.reset();
    if (session !== null) sendArmed(host, session);
    return;
  }
  if (session === null) return;
  session.peerRight = "elected";
  session.peerGen = currentGeneration(host);
  sendStream(host, session, { kind: "ceded", gen: currentGeneration(host) }, next.from);
}

function currentGeneration(host: HostState): NonNullable<Page["gen"]> {
  invariant(host.page.gen !== null, "a step ends in a generation");
  return host.page.gen;
}

/** A resync has ended: from here the session is in sync, and heartbeats give a lease. */
function becomeSynced(host: HostState, session: OpenSession | null): void {
  if (session === null || session.verdict.kind === "in-sync") return;
  session.verdict = withUniformShape({
    kind: "in-sync",
    row: "D11",
    isRearmDue: false,
    resyncSource: null,
    unmarked: [],
  });
  session.resync = null;
  if (host.page.right === "ceded") {
    session.peerRight = "elected";
    session.peerGen = host.page.gen;
  }
  // No VM is running to clear the write-intent bits, and they would block a boot.
  if (host.vm.kind === "none" && session.peerBoot === null) clearAllIntents(host);
  if (host.vm.kind !== "none" || session.bootHost === host.config.host)
    sendHeartbeat(host, session);
}
