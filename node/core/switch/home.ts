/**
 * Numbers client sessions. The switch that accepts a connection is its home, and is encoded in the
 * session's number (rule LAN5). Any switch can therefore route a session's bytes without a lookup,
 * and two switches' numbers never collide. Rule numbers refer to docs/internals/protocol.
 */
import type { SessionId } from "../machine/entry.ts";

/** Number of a site, 1 to 15. */
export type SiteNumber = number;

/** The modulus of session numbers, whose remainder is the site. */
const SITES = 16;
/** A machine takes session numbers of 32 bits. */
export const SESSIONS_OF_SITE = 2 ** 28;

/** The `index`th session of a site; `index` from 0 to `SESSIONS_OF_SITE` − 1. */
export function sessionOf(site: SiteNumber, index: number): SessionId {
  return index * SITES + site;
}

/** Site of the switch that accepted this session. */
export function homeOf(session: SessionId): SiteNumber {
  return session % SITES;
}

/**
 * Which of a VM's `count` TCP ports the session is for. The number carries it, so no frame and no
 * checkpoint has to. A host's own sessions are negative, and go to the first.
 */
export function portIndexOf(session: SessionId, count: number): number {
  return Math.max(0, Math.floor(session / SITES)) % count;
}
