/**
 * Handles a split brain: two standalone hosts reconnect. Copies are never merged, so both hosts
 * wait until an operator chooses one with `resolve`. The discarded writes are saved before they are
 * overwritten (rule P25):
 *
 * 1. The discarding host sends the blocks that it changed (`maps`).
 * 2. The kept host adds them to its dirty map, and replies with all blocks that differ (`mapped`).
 * 3. The discarding host saves those blocks to a file, and becomes a resync target.
 *
 * The decision is persisted as `hold` in the host's metadata (`host.page`), so it survives a
 * restart: `split-brain` while it is awaited, then `keep` or `discard`. The handshake calls
 * `handleSplitBrain`, and the `on...` functions handle the peer's frames. Rule numbers refer to
 * docs/internals/protocol.
 */

import type { Lineage } from "../../disk/page.ts";
import { type Generation, sameGeneration } from "../../identity.ts";
import { invariant } from "../../invariant.ts";
import { markCoverage } from "../../vm/host.ts";
import type { BlockRuns, BodyOf } from "../contract/frames.ts";
import { closeSession } from "../session/close.ts";
import { sendStream } from "../session/send.ts";
import { stopVm } from "../session/stop-vm.ts";
import { commit, expectRead, persistMetadata } from "../state/commits.ts";
import { alert, emit, isDetached, note, noteOperator } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { blocksOf, blocksOfRuns } from "../state/keys.ts";
import type { OpenSession } from "../state/session.ts";
import { withHigherNumber } from "./claims.ts";

export function handleSplitBrain(host: HostState, session: OpenSession): void {
  alert(host, "split-brain", "both hosts ran standalone: run resolve --keep to choose a copy");
  if (isChosenCopy(host)) {
    sendStream(host, session, { kind: "discard" });
    return;
  }
  // Keep an operator's choice, which may be newer than this handshake.
  const held = host.pageNext.hold?.kind;
  if (held === "split-brain" || held === "discard") return;
  const hold = { kind: "split-brain", wallMs: null } as const;
  persistMetadata(host, { ...host.pageNext, hold }, { kind: "nothing" });
}

/** An operator chose this copy. Each handshake repeats that until the peer discards its own. */
function isChosenCopy({ pageNext }: HostState): boolean {
  return pageNext.hold?.kind === "keep";
}

/** Clears the persisted decision once the peer has discarded its copy. */
export function endHold(host: HostState): void {
  const { hold } = host.pageNext;
  if (hold?.kind !== "split-brain" && hold?.kind !== "discard") return;
  markCoverage(host, "hold-outlived");
  const why = "the peer discarded its copy";
  if (hold.kind === "discard") noteOperator(host, "resolve", "refused", why);
  persistMetadata(host, { ...host.pageNext, hold: null }, { kind: "nothing" });
}

/** A `resolve` command expires when its split brain ends. */
export function expireResolve(host: HostState, { verdict }: OpenSession): void {
  if (!isChosenCopy(host) || verdict.kind === "split-brain") return;
  persistMetadata(host, { ...host.pageNext, hold: null }, { kind: "nothing" });
  if (verdict.kind === "discard") return;
  markCoverage(host, "nothing-to-resolve");
  const why = "the peer is not standalone";
  noteOperator(host, "resolve", "refused", why);
}

/** Persists the operator's choice of the peer's copy before acting on it. */
export function discardOwn(host: HostState): void {
  const hold = { kind: "discard", wallMs: null } as const;
  persistMetadata(host, { ...host.pageNext, hold }, { kind: "chosen" });
}

export function onDiscard(host: HostState, session: OpenSession): void {
  if (session.verdict.kind !== "split-brain") {
    markCoverage(host, "discard-ignored");
    return;
  }
  if (isChosenCopy(host)) {
    // Both commands stay in force until one is reversed.
    markCoverage(host, "words-contradict");
    alert(
      host,
      "split-brain",
      "each host was told to keep its own copy: run resolve --keep again to choose one",
    );
    return;
  }
  stopVm(host, "an operator chose the peer's copy", true);
  discardOwn(host);
}

/** An operator told the peer to keep this copy. That cancels an earlier discard here. */
export function cancelDiscard(host: HostState): void {
  const { right, hold, gen } = host.pageNext;
  if (right !== "sole") return;
  const kept = { ...host.pageNext, gen: genAbovePeer(host) };
  if (hold?.kind === "discard") persistMetadata(host, { ...kept, hold: null }, { kind: "kept" });
  else if (kept.gen?.n !== gen?.n) persistMetadata(host, kept, { kind: "nothing" });
}

/**
 * Renumbers the kept generation, because the network switches send clients to the host with the
 * highest number. A peer that was chosen earlier may have renumbered its own without reporting it.
 */
export function genAbovePeer({ pageNext, services }: HostState): Generation | null {
  const { gen, peer, hold } = pageNext;
  if (gen === null) return null;
  const records = services.map(({ record }) => record?.gen ?? null);
  const others = [peer?.gen ?? null, ...records].filter((other) => !sameGeneration(other, gen));
  const own = hold?.kind === "discard" ? { ...gen, n: gen.n + 2 } : gen;
  return withHigherNumber(own, others);
}

/** Once its disk is idle, the discarding host sends the blocks that only it may hold. */
export function sendMapsIfDue(host: HostState): void {
  const { session } = host;
  if (session.kind !== "open" || session.verdict.kind !== "discard" || session.areMapsSent) return;
  if (session.verdict.loser !== host.config.host || !host.writer.isIdle) return;
  if (host.vm.kind !== "none" || host.pages.length > 0 || host.now < host.rejoin.saveAt) return;
  session.areMapsSent = true;
  sendStream(host, session, {
    kind: "maps",
    base: host.page.base,
    dirty: host.dirty.runs(),
    intents: host.intents.list(),
  });
}

/**
 * The kept host marks these blocks first. Otherwise a crash could leave a resync target with
 * differences that no map records.
 */
export function onMaps(host: HostState, session: OpenSession, body: BodyOf<"maps">): void {
  const { verdict } = session;
  if (verdict.kind !== "discard" || verdict.keeper !== host.config.host) {
    markCoverage(host, "maps-ignored");
    return;
  }
  const ops = haveCommonGeneration(host.page.base, body.base)
    ? [
        ...body.dirty.flatMap((runs) =>
          host.dirty.add(
            runs.volume,
            blocksOfRuns(runs, blocksOf(host.config.volumes, runs.volume)),
          ),
        ),
        ...[...body.intents, ...host.intents.list()].flatMap(({ volume, extents }) =>
          host.dirty.addExtents(volume, extents),
        ),
      ]
    : host.dirty.addAll();
  commit(host, ops, { kind: "mapped", session: session.id });
  if (host.pageNext.hold !== null && host.pageNext.hold.kind !== "discard")
    persistMetadata(host, { ...host.pageNext, hold: null }, { kind: "nothing" });
}

function haveCommonGeneration(one: Lineage | null, two: Lineage | null): boolean {
  if (one === null || two === null) return false;
  return [one.gen, one.parent].some((left) =>
    [two.gen, two.parent].some((right) => sameGeneration(left, right)),
  );
}

export function sendMapped(host: HostState, session: OpenSession): void {
  const blocks = host.dirty.runs();
  sendStream(host, session, { kind: "mapped", blocks });
}

export function onMapped(host: HostState, session: OpenSession, body: BodyOf<"mapped">): void {
  const { verdict } = session;
  if (verdict.kind !== "discard" || verdict.loser !== host.config.host) {
    markCoverage(host, "mapped-ignored");
    return;
  }
  invariant(!isDetached(host), "the copy to discard is on this host's own disk");
  const count = countBlocks(body.blocks);
  const token = expectRead(host, { kind: "save", session: session.id, count });
  emit(host, { kind: "save-blocks", token, page: host.page, blocks: body.blocks });
}

function countBlocks(lists: readonly BlockRuns[]): number {
  let count = 0;
  for (const { runs } of lists) for (let at = 1; at < runs.length; at += 2) count += runs[at] ?? 0;
  return count;
}

/** The blocks are saved, so this host stops being standalone and can become a resync target. */
export function giveUpCopy(
  host: HostState,
  session: OpenSession,
  saved: { readonly file: string; readonly blocks: number },
): void {
  note(host, { what: "saved", ...saved });
  persistMetadata(
    host,
    {
      ...host.pageNext,
      right: "ceded",
      copy: "behind",
      base: null,
      hold: null,
      resyncFrom: session.peerGen,
    },
    { kind: "discarded" },
  );
}

export function couldNotSave(host: HostState, code: string): void {
  host.rejoin.saveFailed(host.now);
  const detail = `could not save the blocks to discard (${code}): the copy is unchanged`;
  alert(host, "save-failed", detail);
  closeSession(host, "the discarded blocks could not be saved");
}
