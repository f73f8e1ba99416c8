/** A runner that no switch reaches serves nobody: its VM moves, running, to a peer that one reaches (LS10). */
import { isStopped, note, parSession } from "./context.ts";
import type { HostState, OpenSession } from "./state.ts";

/**
 * Silence of all switches, which ask a quiet host every 100 ms. The peer is heard when this host has long missed three questions: were the switch dead, the
 * peer would have missed one too. Unit: milliseconds, counted by ticks that came in time.
 */
const LOST = 350;
const HEARD = 200;
/** An operator is told that nobody would reach the VM at the peer. */
const UNREACHED = 1_000;

/** No switch is heard. */
export function isLanLost({ lanSilentFor }: HostState): boolean {
  return lanSilentFor >= LOST;
}

/** Nobody asked for this move: it ends when a switch is heard again before the peer has the VM. */
export function leaveSilentLanIfDue(host: HostState): void {
  const { handover } = host;
  if (host.vm.kind !== "running" || isStopped(host)) return;
  if (!isLanLost(host)) {
    if (handover?.op === null) host.handover = null;
    return;
  }
  const session = parSession(host);
  if (handover !== null || host.isDraining || session === null || session.isLeaving) return;
  if (session.peerLanSilentFor === null || session.peerLanSilentFor >= HEARD) return;
  if (session.verdict.kind === "par" && session.verdict.equalise !== null) return;
  note(host, {
    what: "alert",
    code: "lan-lost",
    detail: "no switch is reachable: moving the VM to the peer, which can reach one",
  });
  host.handover = { op: null, isLive: session.unlike === null, since: host.now };
}

export function isPeerUnreached(
  { lanSilentFor }: HostState,
  { peerLanSilentFor }: OpenSession,
): boolean {
  return lanSilentFor < LOST && peerLanSilentFor !== null && peerLanSilentFor >= UNREACHED;
}
