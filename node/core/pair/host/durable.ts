/** Continues the protocol once a commit is durable, or blocks have been read or saved. */

import type { Page } from "../../disk/page.ts";
import type { VerifiedBlock } from "../../disk/read-blocks.ts";
import { invariant } from "../../invariant.ts";
import { mark } from "../../vm/host.ts";
import { announceIfDue } from "../../vm/sessions.ts";
import { couldNotSave, giveUpCopy, sendMapped } from "../authority/split-brain.ts";
import { sendArmed } from "../authority/steps.ts";
import type { EventOf } from "../contract/contract.ts";
import { endChoice } from "../lockstep/mismatch.ts";
import { takeOverFromMemory } from "../lockstep/takeover.ts";
import { onRoundDurable } from "../mirror/mirror.ts";
import { merged, sendCopies } from "../resync/source.ts";
import { noteCopied, receive, sendReady } from "../resync/target.ts";
import { reopenSession } from "../session/close.ts";
import { endLockstep } from "../session/end-lockstep.ts";
import { sendHeartbeat } from "../session/heartbeats.ts";
import { sendStream } from "../session/send.ts";
import { override, watchService } from "../session/services.ts";
import { pageStored, persistPage } from "../state/commits.ts";
import { note, noteOperator } from "../state/context.ts";
import type { AfterPage } from "../state/disk-health.ts";
import type { HostState } from "../state/host-state.ts";
import { keptVerdict, type OpenSession } from "../state/session.ts";
import { clearAllIntents, clearDirty } from "../storage/bitmaps.ts";
import { completeWrites, stopAwaitingPeer } from "../storage/complete.ts";
import { onRoundCommitted } from "../storage/writer.ts";

export function committed(host: HostState, token: number): void {
  const then = host.disk.commits.get(token);
  if (!host.disk.isGood) {
    mark(host, "dead-disk-answers");
    return;
  }
  invariant(then !== undefined, "a commit ends once");
  host.disk.completed(token, host.now);
  switch (then.kind) {
    case "round":
      onRoundDurable(host, onRoundCommitted(host, token));
      return;
    case "clear":
      return;
    case "marked":
      if (host.page.right === "sole") stopAwaitingPeer(host, then.upTo);
      return;
    case "merged":
    case "mapped": {
      const session = openSessionOf(host, then.session);
      if (session === null) return;
      if (then.kind === "merged") merged(host, session);
      else sendMapped(host, session);
      return;
    }
    case "copied": {
      const session = openSessionOf(host, then.session);
      if (session !== null) noteCopied(session, then);
      return;
    }
    case "started":
      host.isStarted = true;
      pageDurable(host, host.pageNext, { kind: "nothing" }, "started");
      for (const service of host.services) if (service.conn !== null) watchService(host, service);
      return;
    case "page":
      pageDurable(
        host,
        then.page,
        then.after,
        "why" in then.after ? then.after.why : then.after.kind,
      );
      return;
  }
}

export function blocksRead(host: HostState, event: EventOf<"blocks-read">): void {
  const then = host.disk.reads.get(event.token);
  host.disk.reads.delete(event.token);
  const session = then === undefined ? null : openSessionOf(host, then.session);
  if (then === undefined || session === null) return;
  if (then.kind === "copy")
    sendCopies(host, session, { volume: then.volume, blocks: event.blocks });
  else if (then.kind === "fetch") answerFetch(host, session, then.volume, event.blocks);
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
  const then = host.disk.reads.get(event.token);
  host.disk.reads.delete(event.token);
  const session = then === undefined ? null : openSessionOf(host, then.session);
  if (then?.kind !== "save" || session === null) return;
  if (event.kind === "save-failed") couldNotSave(host, event.code);
  else giveUpCopy(host, session, { file: event.file, blocks: then.count });
}

function pageDurable(host: HostState, page: Page, then: AfterPage, why: string): void {
  const before = host.page;
  if (!pageStored(host, page, then)) return;
  const isStart = why === "started";
  const isOther =
    before.right !== page.right ||
    before.copy !== page.copy ||
    before.gen?.id !== page.gen?.id ||
    before.hold?.kind !== page.hold?.kind;
  if (isOther || isStart) {
    note(host, {
      what: "page",
      right: page.right,
      copy: page.copy,
      gen: page.gen?.id ?? null,
      n: page.gen?.n ?? 0,
      why,
    });
  }
  follow(host, then);
  // Write the other slot too. Otherwise corruption of this one would bring back `before`.
  const isBoot = before.vmBoot?.id !== page.vmBoot?.id;
  const isInBoth = then.kind === "sole";
  if ((isOther || isStart || isBoot) && !isInBoth && host.pages.length === 0)
    persistPage(host, page, { kind: "again", why: then.kind });
}

function openSessionOf(host: HostState, id: string | null): OpenSession | null {
  return host.session.kind === "open" && host.session.id === id ? host.session : null;
}

function follow(host: HostState, then: AfterPage): void {
  switch (then.kind) {
    case "nothing":
    case "again":
      return;
    case "kept":
      noteOperator(host, "resolve", "done", "this copy is kept");
      return;
    case "quarantined":
    case "chosen":
    case "discarded":
      if (then.kind === "discarded")
        noteOperator(host, "resolve", "done", "this copy was discarded");
      // A stale snapshot holds nothing to save.
      if (then.kind === "chosen" && host.page.right === "none")
        noteOperator(host, "resolve", "done", "this copy will be resynced from the peer");
      reopenSession(host, `the page changed: ${then.kind}`);
      return;
    case "stepped-down":
    case "inconsistent": {
      const session = openSessionOf(host, then.session);
      if (then.kind === "stepped-down") becomeResyncTarget(host);
      if (session === null) return;
      if (then.kind === "stepped-down") sendReady(host, session);
      else receive(host, session);
      return;
    }
    case "sole":
      if (then.why === "forced")
        noteOperator(host, "force-boot", "done", "this host is standalone");
      for (const service of host.services) override(host, service);
      host.claim.rearmed();
      host.suspicion.readmit();
      // The resync finds any difference through the intent logs or the digests.
      host.mismatch.rateCopy("trusted");
      host.handshake.schedule(host.now);
      endChoice(host, "own", "this host continues");
      // Announce the new generation before releasing output that the peer lacks.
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
      becomeSynced(host, openSessionOf(host, then.session));
      completeWrites(host);
      return;
    case "say-paired":
    case "say-ceded":
    case "say-armed":
      answer(host, then);
      return;
  }
}

/** This copy becomes a resync target. */
function becomeResyncTarget(host: HostState): void {
  host.mismatch.machineReplaced();
  host.mismatch.rateCopy("trusted");
  endChoice(host, "peer", "the peer continues");
}

/** Tells the peer that a step is durable here. */
function answer(
  host: HostState,
  then: AfterPage & { kind: "say-paired" | "say-ceded" | "say-armed" },
): void {
  const session = openSessionOf(host, then.session);
  if (then.kind === "say-paired") {
    // In sync again, so the peer no longer gets to claim first.
    host.claim.schedule(host.now);
    const parent = host.page.parent?.id ?? null;
    if (session !== null)
      sendStream(host, session, { kind: "paired", gen: currentGeneration(host) }, parent);
    becomeSynced(host, session);
    return;
  }
  if (then.kind === "say-armed") {
    host.claim.serviceLost.reset();
    if (session !== null) sendArmed(host, session);
    return;
  }
  if (session === null) return;
  session.peerRight = "elected";
  session.peerGenNow = currentGeneration(host);
  sendStream(host, session, { kind: "ceded", gen: currentGeneration(host) }, then.from);
}

function currentGeneration(host: HostState): NonNullable<Page["gen"]> {
  invariant(host.page.gen !== null, "a step ends in a generation");
  return host.page.gen;
}

/** A pairing ended: from here the session is in sync, and heartbeats give a lease. */
function becomeSynced(host: HostState, session: OpenSession | null): void {
  if (session === null || session.verdict.kind === "par") return;
  session.verdict = keptVerdict({
    kind: "par",
    row: "D11",
    isRearmDue: false,
    equalise: null,
    silent: [],
  });
  session.resync = null;
  if (host.page.right === "ceded") {
    session.peerRight = "elected";
    session.peerGenNow = host.page.gen;
  }
  // No VM is running to clear the intents, and they would block a boot.
  if (host.vm.kind === "none" && session.peerBoot === null) clearAllIntents(host);
  if (host.vm.kind !== "none" || session.turn === host.config.host) sendHeartbeat(host, session);
}
