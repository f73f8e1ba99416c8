/**
 * The invariant session-truth, which rule-watch.ts checks after each step of a simulated host. A
 * session is the ordered stream between the two hosts after a handshake.
 *
 * Within a session, each host tracks its peer's generation and right (what the peer may do alone).
 * That view may be wrong for no longer than the timeout of a protocol step. A host also never
 * receives more frames than its peer sent.
 */

import type { HostPeek } from "../../../../node/core/pair/host/peek.ts";
import type { Micros } from "../../../record/types.ts";
import { type Finding, type PairView, peerIn } from "./view.ts";

/** For each host whose view of its peer is out of date: since when, and in which session. */
export type StaleViews = Map<string, { readonly session: string; readonly since: Micros }>;

type Session = NonNullable<HostPeek["session"]>;

/**
 * @param graceUs how long a view may be out of date, unless the peer's disk is delaying its
 * metadata page
 */
export function sessionTruth(view: PairView, staleViews: StaleViews, graceUs: Micros): Finding {
  for (const host of view.hosts) {
    const { name } = host;
    const peer = peerIn(view, name);
    const mine = host.peek?.session ?? null;
    const other = peer?.peek ?? null;
    const theirs = other?.session ?? null;
    // If only one end has the session open, there is nothing to compare yet.
    const isShared = mine !== null && other !== null && theirs !== null && mine.id === theirs.id;
    if (isShared && mine.received > theirs.sent) {
      return `${name} received ${mine.received} frames of a session in which its peer sent ${theirs.sent}`;
    }
    const session = isShared && !agrees(mine, other) ? mine : null;
    if (session === null) {
      if (staleViews.size > 0) staleViews.delete(name);
      continue;
    }
    const stale = staleViews.get(name);
    if (stale?.session !== session.id) {
      staleViews.set(name, { session: session.id, since: view.now });
      continue;
    }
    if (view.now - stale.since <= graceUs) continue;
    const span = ((view.now - stale.since) / 1_000).toFixed(0);
    const actual = peer?.peek?.page.right ?? "nothing";
    return `${name} believes for ${span} ms that its peer is ${session.peerRight}; its page says ${actual}`;
  }
  return null;
}

function agrees(session: Session, peer: HostPeek): boolean {
  const { page, pageNext, right } = peer;
  const isRightKnown = session.peerRight === page.right || session.peerRight === right;
  if (isRightKnown && session.peerGen === (page.gen?.id ?? null)) return true;
  // The peer may wait for a stalled disk if no other host could serve.
  const isCommitting = peer.commitsUnderWay > 0 && pageNext !== page;
  return (
    isCommitting &&
    session.peerRight === pageNext.right &&
    session.peerGen === (pageNext.gen?.id ?? null)
  );
}
