import { note } from "../host/context.ts";
import type { HostState, OpenSession } from "../host/state.ts";
import { cutLockstep, dropShadow } from "../lockstep/end.ts";
import { markUnacked } from "../mirror/complete.ts";
import { dropQueued } from "../mirror/writer.ts";
import { pathOf } from "./paths.ts";
import { sendLoose } from "./send.ts";

/** Why a host rests. */
const RESTS: readonly string[] = ["guest-trapped", "machine-hangs", "bad-block"];

/** Boots and claims nothing any more, for a reason of this host's own, and falls silent: the peer shall take over. */
export function barSelf(host: HostState, why: string): void {
  host.barred = { by: "own", why };
  host.pendingHello = null;
  // The peer has nothing to answer until this host greets again.
  host.isToGreet = true;
  dropShadow(host, why);
  closeSession(host, why);
}

/** Unit: milliseconds. */
const REST_MAX = 60_000;

/**
 * The VM failed here: the peer shall boot it, or go on from memory. Where it cannot, for this host is alone, or elected, or nobody grants the peer anything, it is this
 * one that boots it again; so it comes back after a while, twice as long each time that the VM fails soon again. One that fails soon after the longest rest is left down here until the
 * host is restarted, or was alone and has made its peer equal.
 */
export function rest(host: HostState, why: string): void {
  const { wait: before, until } = host.rest;
  const isAgain = host.now - until < REST_MAX;
  const isLeftDown = isAgain && before >= REST_MAX;
  const wait = isAgain ? Math.min(2 * before, REST_MAX) : host.config.timing.stepTimeout;
  host.rest = { wait, until: isLeftDown ? Number.POSITIVE_INFINITY : host.now + wait };
  if (isLeftDown) {
    const detail =
      "the VM keeps failing: it stays down here until this host restarts or has resynced its peer";
    note(host, { what: "alert", code: "vm-left-down", detail });
  }
  host.failedBoot = host.pageNext.vmBoot?.id ?? null;
  barSelf(host, why);
}

export function endRestIfDue(host: HostState): void {
  if (!isResting(host) || host.now < host.rest.until) return;
  host.barred = null;
  host.helloAt = host.now;
}

export function isResting({ barred }: HostState): boolean {
  return barred?.by === "own" && RESTS.includes(barred.why);
}

/** Of a host that was alone: its peer lacks nothing any more, and has its turn. What was before counts no more. */
export function endRestBesidePeer(host: HostState): void {
  if (!isResting(host)) return;
  host.barred = null;
  host.rest = { wait: 0, until: Number.NEGATIVE_INFINITY };
}

/** A hello or an answer that led to nothing yet. */
export function noteGivenUp(
  host: HostState,
  session: Extract<HostState["session"], { readonly kind: "hello-sent" | "answered" }>,
): void {
  const id = session.kind === "answered" ? session.id : session.nonce;
  host.helloGivenUp = { id, since: session.since };
}

/** Ends the session for this side. Writes of it that are not begun are dropped unless this host made them. */
export function closeSession(host: HostState, why: string): void {
  const { session } = host;
  if (session.kind === "none") return;
  if (session.kind === "open") {
    const path = pathOf(host, session.path);
    if (path?.conn === session.conn)
      sendLoose(host, path, session.id, { kind: "bye", reason: why });
    note(host, { what: "session", state: "closed", verdict: session.verdict.row, why });
    host.greetingSince = host.now;
  } else noteGivenUp(host, session);
  host.session = { kind: "none" };
  host.beatsSent.clear();
  host.mirror.writer.isHeld = false;
  if (session.kind === "open" && session.resync !== null) leaveResync(host, session);
  cutLockstep(host);
  // A standby that may go on from memory made its writes itself.
  if (host.vm.kind !== "running" && host.shadow === null) dropQueued(host);
}

/** Sessions lost within this time count as one flapping path. Unit: milliseconds. */
const FLAP_WINDOW = 300_000;
const REJOIN_MAX = 60_000;

/** The next resync waits longer if the path flaps: a session lost anew, to the same process of the peer. */
function leaveResync(host: HostState, { resync, verdict }: OpenSession): void {
  const { timing } = host.config;
  if (resync?.side === "source" && verdict.kind === "resync") {
    note(host, { what: "resync", state: "interrupted", isFull: resync.isFull, percent: 0 });
    markUnacked(host);
  }
  const startId = host.pageNext.peer?.startId ?? null;
  const { lostAt, wait, startId: lostTo } = host.rejoin;
  const isFlap = lostTo === startId && host.now - lostAt < FLAP_WINDOW;
  host.rejoin = {
    wait: isFlap ? Math.min(2 * wait, REJOIN_MAX) : timing.rejoin,
    lostAt: host.now,
    startId,
  };
}
