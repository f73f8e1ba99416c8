/**
 * Requests blocks from the peer while a VM may be writing them. A reply to an earlier request can
 * hold an earlier version, so the session counts the open requests for each block.
 */
import type { VolumeId } from "../../identity.ts";
import type { Lba } from "../../units.ts";
import { FETCH_MAX } from "../contract/frames.ts";
import { isRedirected, syncedSession } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import { blockKey } from "../state/keys.ts";
import type { OpenSession } from "../state/session.ts";
import { sendStream } from "./send.ts";

/** The session, if the peer may have a good copy of a block. */
export function fetchSession(host: HostState): OpenSession | null {
  const { session } = host;
  if (session.kind !== "open") return null;
  return session.resync?.side === "source" || isRedirected(host) ? session : syncedSession(host);
}

/** @param lbas ascending. Neighbours share a frame. */
export function fetchBlocks(
  host: HostState,
  session: OpenSession,
  volume: VolumeId,
  lbas: readonly Lba[],
): void {
  let count = 0;
  for (const [index, last] of lbas.entries()) {
    const key = blockKey(volume, last);
    session.fetches.set(key, (session.fetches.get(key) ?? 0) + 1);
    count += 1;
    if (count < FETCH_MAX && lbas[index + 1] === last + 1) continue;
    const lba = last + 1 - count;
    sendStream(host, session, { kind: "fetch", volume, lba, ...(count > 1 && { count }) });
    count = 0;
  }
}

/** Counts a reply. Returns true if no other request for the block is open. */
export function countFetched({ fetches }: OpenSession, volume: VolumeId, lba: Lba): boolean {
  const key = blockKey(volume, lba);
  const left = (fetches.get(key) ?? 0) - 1;
  if (left > 0) fetches.set(key, left);
  else fetches.delete(key);
  return left === 0;
}
