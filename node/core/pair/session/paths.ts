/**
 * Failure detection: a host suspects its peer once every path to it is silent (rule P27). A path is
 * a replication link (`alink`) or the management link.
 *
 * The host calls `countSilence` on each tick, and `isPeerSilent` after every event. Only ticks that
 * come on time count, so a host that was paused does not suspect its peer. Rule numbers refer to
 * docs/internals/protocol.
 */

import { markCoverage } from "../../vm/host.ts";
import type { PathId } from "../contract/frames.ts";
import { alert } from "../state/context.ts";
import type { HostState } from "../state/host-state.ts";
import type { PathState } from "../state/session.ts";
import { hasLowerName } from "./send.ts";

export function pathOf(host: HostState, id: PathId): PathState | undefined {
  return host.paths.find((path) => path.config.id === id);
}

/**
 * Adds the gap since the last tick to every path's silence, unless the tick came late.
 *
 * @returns what was added; 0 after a late tick
 */
export function countSilence(host: HostState): number {
  const last = host.ticks.last;
  host.ticks.last = host.now;
  if (last === null) return 0;
  const gap = host.now - last;
  if (gap > host.config.timing.lateTick) {
    noteStarved(host, gap);
    markCoverage(host, "late-tick");
    return 0;
  }
  for (const path of host.paths) path.silentFor += gap;
  return gap;
}

/** A host that is stalled for half of this many milliseconds raises an alert. */
const STARVED_WINDOW = 2_000;

function noteStarved(host: HostState, gap: number): void {
  if (host.now - host.ticks.starved.from > STARVED_WINDOW) {
    host.ticks.starved = { from: host.now - gap, lostMs: 0, isReported: false };
  }
  host.ticks.starved.lostMs += gap;
  if (host.ticks.starved.lostMs > STARVED_WINDOW / 2 && !host.ticks.starved.isReported) {
    host.ticks.starved.isReported = true;
    alert(
      host,
      "watcher-starved",
      `this host was stalled for ${Math.round(host.ticks.starved.lostMs)} ms, which delays failure detection`,
    );
  }
}

export function resetSilence(path: PathState): void {
  path.silentFor = 0;
  path.isUnproven = false;
}

/**
 * Records which paths were timing out as the session ends. Heartbeats end with it, so later silence
 * is no evidence. Paths that fail together can differ by a heartbeat and a tick.
 */
export function noteSilentPaths({ paths, config }: HostState): void {
  const { silence, beat, tick } = config.timing;
  for (const path of paths) path.wasSilentInSession = path.silentFor + beat + tick >= silence;
}

export const isReplicationLinkUp = ({ config, conn }: PathState): boolean =>
  config.role === "alink" && conn !== null;

/**
 * The host with the lower name starts each handshake with a hello. Its peer only replies, so the
 * peer's silence means nothing before that hello.
 */
export function mustSendHello(host: HostState): boolean {
  return (
    host.handshake.isRequired &&
    hasLowerName(host) &&
    host.suspicion.exclusion === null &&
    host.paths.some(isReplicationLinkUp)
  );
}

/**
 * The host with the higher name waits for a hello, which comes late from a peer that starts on a
 * slow disk.
 */
export function isAwaitingHello(host: HostState): boolean {
  if (!host.handshake.isRequired || hasLowerName(host) || host.suspicion.exclusion !== null)
    return false;
  // The pair is registered with a quorum service, which knows whether the peer is standalone.
  if (host.page.right === "open" && host.page.arbiter !== null) return false;
  return (
    host.paths.some(isReplicationLinkUp) &&
    host.now - host.handshake.since < host.config.timing.stepTimeout
  );
}

/** Every path to the peer is silent. */
export function isPeerSilent(host: HostState): boolean {
  // The usual case, without allocating: this runs after every event.
  for (const path of host.paths) if (!isSilent(host, path, true)) return false;
  const dialled = host.paths.filter((path) => path.config.dials);
  const isAllRefused =
    dialled.length > 0 && dialled.every((path) => path.conn === null && path.isRefused);
  return host.paths.every((path) => isSilent(host, path, isAllRefused));
}

function isSilent(host: HostState, path: PathState, isAllRefused: boolean): boolean {
  const { timing } = host.config;
  if (path.conn !== null) return path.silentFor >= timing.silence;
  if (path.config.dials) return path.isRefused || path.silentFor >= timing.silence;
  return isAllRefused || path.silentFor >= timing.redial;
}

/** A cap in milliseconds, since a long failure timeout is no reason to leave clients waiting. */
const LAN_LOST_MAX = 350;

/** No network switch is reachable. On a LAN that is two missed probes. */
export function isLanLost({ lan, config }: HostState): boolean {
  const { silence, lateTick } = config.timing;
  return lan.silentFor >= Math.min(silence - lateTick, LAN_LOST_MAX);
}
