/** Opening, carrying and closing the pair session. */

import {
  barPeer,
  drawId,
  emit,
  mark,
  note,
  parSession,
  persistPage,
  rightOf,
} from "../host/context.ts";
import type { HostState, OpenSession, PathState } from "../host/state.ts";
import { isGivenUpAsStill } from "../host/still-disk.ts";
import type { RandomId } from "../identity.ts";
import { isCopyDoubted, isCopySuspect } from "../lockstep/mismatch.ts";
import { lockstepView } from "../lockstep/takeover.ts";
import { unlikeness } from "../lockstep/unlike.ts";
import { digestsOf } from "../mirror/book.ts";
import { isOwing } from "../mirror/complete.ts";
import { intentList } from "../mirror/intents.ts";
import { rottenExtents } from "../mirror/rotten.ts";
import { durableFor, isWriterIdle } from "../mirror/writer.ts";
import { cancelClaim } from "./claims.ts";
import { closeSession, noteGivenUp } from "./close.ts";
import type { HelloView, PathId, PeerBody, PeerFrame } from "./frames.ts";
import { heard, isUpAlink, pathOf } from "./paths.ts";
import { reconnect } from "./reconnect.ts";
import { isLower, sendLoose, sendStream } from "./send.ts";
import { seenServices } from "./services.ts";
import type { Verdict } from "./verdict.ts";
import { enterVerdict } from "./verdicts.ts";

/**
 * No page that moves the right under way, and nothing of an old session left for the disk (P17). With a dead disk only a VM in memory is worth a hello:
 * it may go on over the peer's copy.
 */
function isReadyForHello(host: HostState): boolean {
  if (!host.isStarted || host.peerBarred !== null || isSilent(host)) return false;
  if (!host.isDiskGood) return host.vm.kind === "running";
  // A page that only asks whether the disk answers says nothing new.
  const isMoving = host.pages.some(
    ({ page, after }) => page !== host.page || after.kind !== "nothing",
  );
  if (isMoving || isGivenUpAsStill(host)) return false;
  return host.vm.kind === "running" || host.shadow !== null || isWriterIdle(host);
}

/** For a reason of its own. Who is alone says so all the same: nobody could take over, and an elected peer of before would think that it may. */
function isSilent(host: HostState): boolean {
  return host.barred?.by === "own" && rightOf(host) !== "sole";
}

function viewOf(host: HostState): HelloView {
  const { vm } = host;
  return {
    host: host.config.host,
    page: host.page,
    running: vm.kind === "running",
    suspended: vm.kind === "running" && vm.isSuspended,
    vmBoot: vm.kind === "running" ? vm.vmBoot : host.page.vmBoot,
    applied: durableFor(host),
    lastWrite: vm.kind === "running" ? host.mirror.lastWrite : 0,
    doubts: vm.kind === "running" && isCopySuspect(host),
    intents: intentList(host),
    digests: digestsOf(host.mirror.sumsHere),
    diskGood: host.isDiskGood,
    rotten: rottenExtents(host),
    protect: host.config.protect,
    seen: seenServices(host),
    mustRearm: host.mustRearm,
    machine: host.config.machine,
    level: host.level,
    lockstep: lockstepView(host),
  };
}

/** The peer has what this runner owed it, so that what still differs is what its machine wrote elsewhere. */
export function compareAgainIfDue(host: HostState): void {
  const session = parSession(host);
  if (session?.verdict.kind !== "par" || host.vm.kind !== "running" || isOwing(host)) return;
  if (!isCopyDoubted(host) || host.vm.isBusy || session.verdict.equalise !== null) return;
  // It greets no sooner than a page under way is durable; on a slow disk the peer would take it for lost, and boot the VM.
  if (!isReadyForHello(host)) return;
  mark(host, "compared-again");
  closeSession(host, "the copies are compared again");
  host.helloAt = host.now;
}

/** The lower host opens over an A-link that is up: after a hello that nobody answered over the next one, for a link that swallows bytes looks as if it were up. */
export function openIfDue(host: HostState): void {
  if (host.session.kind !== "none" || !isLower(host) || host.claim !== null) return;
  if (host.now < host.helloAt || !isReadyForHello(host)) return;
  const up = host.paths.filter(isUpAlink);
  const path = up[host.hellosInVain % up.length];
  if (path === undefined || path.conn === null) return;
  const nonce = drawId(host);
  const view = viewOf(host);
  host.session = {
    kind: "hello-sent",
    path: path.config.id,
    conn: path.conn,
    nonce,
    view,
    since: host.now,
  };
  host.helloAt = host.now + helloTimeout(host);
  // Until now the peer had nothing to answer: its silence begins here.
  if (host.isToGreet) for (const way of host.paths) if (way.conn !== null) heard(way);
  host.isToGreet = false;
  sendLoose(host, path, null, { kind: "hello", nonce, answers: null, view });
}

/**
 * A round trip fits into it at any distance that the table of times is made for. Half a silence, because a suspected peer's hello is dropped: its late
 * answer ends the silence, and the next hello must be out before the next suspicion, or every answer comes late for ever.
 */
function helloTimeout(host: HostState): number {
  // The peer is about to go alone, and a VM stands still until it has.
  if (!host.isDiskGood) return host.config.timing.redial;
  const { claimRetry, silence, stepTimeout } = host.config.timing;
  return Math.max(claimRetry, silence / 2, Math.min(2 * host.helloTook, stepTimeout));
}

/**
 * What was given up came to something all the same: the peer is there, and the way slower than the table of times is made for. The next hello waits longer.
 *
 * @returns whether it was the one given up last
 */
function learnFromLate(host: HostState, path: PathState, id: RandomId | null): boolean {
  const { helloGivenUp: given } = host;
  if (given === null || given.id !== id) return false;
  host.helloGivenUp = null;
  host.answering = null;
  host.helloTook = host.now - given.since;
  heard(path);
  return true;
}

/** Gives up a hello that nobody answers, so that a new one or a claim may follow. */
export function giveUpHelloIfDue(host: HostState): void {
  const { session } = host;
  if (session.kind !== "hello-sent" && session.kind !== "answered") return;
  if (host.now < session.since + helloTimeout(host)) return;
  host.hellosInVain += 1;
  noteGivenUp(host, session);
  host.session = { kind: "none" };
}

export function takeHello(
  host: HostState,
  path: PathState,
  body: PeerBody & { kind: "hello" },
): void {
  heard(path);
  if (path.conn === null || path.config.role !== "alink") return;
  if (body.answers === null) {
    if (isLower(host)) return;
    if (host.peerBarred !== null) {
      // The hosts do not meet, so the claim that is out stays the last word.
      mark(host, "hello-of-a-barred-peer");
      return;
    }
    host.isToGreet = false;
    closeSession(host, "the peer opens a new session");
    cancelClaim(host, "the peer started a handshake");
    host.pendingHello = {
      path: path.config.id,
      conn: path.conn,
      nonce: body.nonce,
      view: body.view,
    };
    return;
  }
  const { session } = host;
  if (
    session.kind !== "hello-sent" ||
    session.nonce !== body.answers ||
    session.conn !== path.conn
  ) {
    mark(host, "hello-answer-late");
    if (learnFromLate(host, path, body.answers) && session.kind === "none") host.helloAt = host.now;
    return;
  }
  host.helloTook = host.now - session.since;
  const id = xorIds(session.nonce, body.nonce);
  const { path: way, conn, view: mine } = session;
  const open = openSession(host, { path: way, conn, id, mine, view: body.view });
  sendStream(host, open, { kind: "opened" });
  enterVerdict(host, open, mine, body.view);
}

/** A link that works in one direction alone: the peer says hello again and again, so its paths are never silent, and every answer is lost. */
function isUnheard(host: HostState): boolean {
  const right = rightOf(host);
  // Who is alone has nothing to ask for; but it boots no VM while it answers.
  const isWaiting = right === "sole" && host.vm.kind === "none";
  if (!isWaiting && right !== "open" && right !== "elected") return false;
  const { now, answering, config } = host;
  const isAgain = answering !== null && now - answering.last <= config.timing.stepTimeout;
  const since = isAgain ? answering.since : now;
  const isVain = now - since >= config.timing.stepTimeout;
  host.answering = isVain ? null : { since, last: now };
  return isVain;
}

/** The higher host answers as soon as it may. It acts on nothing yet: the hello may have been long under way. */
export function answerHelloIfDue(host: HostState): void {
  const hello = host.pendingHello;
  if (hello === null) return;
  const path = pathOf(host, hello.path);
  if (path?.conn !== hello.conn) {
    host.pendingHello = null;
    return;
  }
  if (host.claim !== null || host.now < host.helloAt || !isReadyForHello(host)) return;
  host.pendingHello = null;
  // Beside one that says that it is alone already, this host would be the second one.
  if (hello.view.page.right !== "sole" && isUnheard(host)) {
    barPeer(host, "the peer does not receive handshake replies");
    return;
  }
  const nonce = drawId(host);
  const mine = viewOf(host);
  sendLoose(host, path, null, { kind: "hello", nonce, answers: hello.nonce, view: mine });
  const { conn, view } = hello;
  const id = xorIds(hello.nonce, nonce);
  host.session = { kind: "answered", path: hello.path, conn, id, mine, view, since: host.now };
}

function openSession(
  host: HostState,
  hello: {
    readonly path: PathId;
    readonly conn: number;
    readonly id: RandomId;
    readonly mine: HelloView;
    readonly view: HelloView;
  },
): OpenSession {
  const verdict = reconnect(hello.mine, hello.view);
  const { page, running, vmBoot, intents, seen } = hello.view;
  const session: OpenSession = {
    kind: "open",
    id: hello.id,
    path: hello.path,
    conn: hello.conn,
    openedAt: host.now,
    verdict,
    sent: 0,
    received: 0,
    peerRight: page.right,
    peerGenNow: page.gen,
    peerBoot: running ? vmBoot : null,
    peerBootN: page.vmBoot?.n ?? 0,
    peerIntentsEmpty: intents.length === 0,
    peerBeat: 0,
    peerSeen: seen,
    peerLanSilentFor: null,
    unlike: unlikeness(hello.mine.machine, hello.view.machine),
    isUnlikeSaid: false,
    step: null,
    heldCede: null,
    heldPair: null,
    turn: host.config.preferred,
    endedBoot: null,
    resync: null,
    isLeaving: false,
    isLeaveSaid: false,
    mapsSaid: false,
    levelSaid: hello.mine.running ? hello.mine.level : null,
  };
  host.session = session;
  host.answering = null;
  host.isToGreet = false;
  host.beatAt = host.now;
  host.beatsSent.clear();
  for (const path of host.paths) if (path.conn !== null) heard(path);
  note(host, {
    what: "session",
    state: "open",
    verdict: verdict.row,
    why: verdict.kind === "refuse" ? verdict.why : verdict.kind,
  });
  if (isBelieved(verdict)) rememberPeer(host, hello.view);
  return session;
}

/**
 * What a refused peer says of itself is not remembered: the memory is what tells an old image (D4). Nor what one says whose copy differs after a restart: a
 * session that dies before this host is alone must find it restarted again.
 */
function isBelieved(verdict: Verdict): boolean {
  if (verdict.kind === "refuse") return false;
  return verdict.kind !== "par" || verdict.equalise === null;
}

function rememberPeer(host: HostState, view: HelloView): void {
  const { gen, right, copy, starts, startId } = view.page;
  const known = host.pageNext.peer;
  const isSame =
    known !== null &&
    known.gen?.id === gen?.id &&
    known.gen?.n === gen?.n &&
    known.right === right &&
    known.copy === copy &&
    known.startId === startId;
  if (isSame) return;
  persistPage(
    host,
    { ...host.pageNext, peer: { gen, right, copy, starts, startId } },
    { kind: "nothing" },
  );
}

/** Session id: equal on both sides, and new if either nonce is. */
function xorIds(left: RandomId, right: RandomId): RandomId {
  let id = "";
  for (let at = 0; at < left.length; at += 1) {
    const digit = Number.parseInt(left.charAt(at), 16) ^ Number.parseInt(right.charAt(at), 16);
    id += digit.toString(16);
  }
  return id;
}

/**
 * Checks that a frame belongs to the open session and continues its stream.
 *
 * @returns the session, or null when the frame is to be dropped
 */
export function acceptFrame(
  host: HostState,
  path: PathState,
  frame: PeerFrame,
): OpenSession | null {
  openIfConfirmed(host, frame);
  const { session } = host;
  if (session.kind !== "open" || frame.session !== session.id) {
    mark(host, "frame-of-another-session");
    // Its opener would wait a whole silence for a session that nobody else is in: a late hello came behind the one that it is of, or that one's answer was given up.
    const isGivenUp = learnFromLate(host, path, frame.session);
    if (isGivenUp || frame.body.kind === "opened")
      sendLoose(host, path, frame.session, { kind: "bye", reason: "the handshake timed out" });
    return null;
  }
  heard(path);
  if (frame.number === 0) return session;
  if (
    path.config.id !== session.path ||
    path.conn !== session.conn ||
    frame.number !== session.received + 1
  ) {
    mark(host, "stream-gap");
    closeSession(host, `frame ${frame.number} came after ${session.received}`);
    return null;
  }
  session.received += 1;
  return session;
}

/** A frame of the answered session proves that its opener is there and holds the answer. */
function openIfConfirmed(host: HostState, frame: PeerFrame): void {
  const { session } = host;
  if (session.kind !== "answered" || frame.session !== session.id) return;
  host.helloTook = host.now - session.since;
  const open = openSession(host, session);
  enterVerdict(host, open, session.mine, session.view);
}

/**
 * A connection over which nothing came for a whole silence, while the session lives, is given up: a link that swallows bytes closes nothing. With the
 * stream's own the session ends, and the next one begins over another A-link. Its silence goes on counting, so that nobody is suspected later for it.
 */
export function giveUpSilentPaths(host: HostState): void {
  const { session } = host;
  if (session.kind !== "open") return;
  for (const path of host.paths) {
    const { conn, silentFor, config } = path;
    if (conn === null || silentFor < host.config.timing.silence) continue;
    mark(host, "silent-path");
    emit(host, { kind: "close-path", path: config.id, conn });
    path.conn = null;
    path.isRefused = false;
    if (config.id !== session.path) continue;
    closeSession(host, `${config.id} is silent`);
    host.helloAt = host.now;
  }
}

/** A path closed: with the stream's connection the session ends. */
export function pathClosed(host: HostState, path: PathState, conn: number): void {
  const { session } = host;
  if (session.kind === "none" || session.conn !== conn || session.path !== path.config.id) return;
  closeSession(host, `${path.config.id} closed`);
  host.helloAt = host.now;
}
