/**
 * The client → VM half of a session (one client connection through the switch), which works like a
 * TCP send buffer. The switch forwards bytes to the followed host: the one that it believes runs
 * the VM, going by the hosts' announcements. It buffers them until that host acknowledges them with
 * a `rack` (receive acknowledgement) frame, so that it can retransmit them after a failover. As
 * with SYN and FIN, `open` and `fin` each occupy one position of the stream. switch.ts calls these
 * functions for each event of a client.
 */

import { sameBoot } from "../identity.ts";
import { invariant } from "../invariant.ts";
import type { Position, SessionId } from "../machine/entry.ts";
import { CLIENT_FRAME_BYTES, CLIENT_WINDOW, SESSIONS_MAX } from "./contract.ts";
import type { SessionFrame } from "./frames.ts";
import { homeOf } from "./home.ts";
import {
  bootOf,
  type Effects,
  forgetSession,
  type HostPath,
  Session,
  type SwitchState,
  sendHost,
  type VmState,
} from "./state.ts";

export function acceptClient(
  state: SwitchState,
  vm: VmState | undefined,
  id: SessionId,
  out: Effects,
): void {
  invariant(!state.sessions.has(id), "a session number is used once");
  invariant(homeOf(id) === state.config.site, "a switch numbers its sessions as its own");
  const isAnnounced = vm?.followed?.path != null;
  if (vm === undefined || !isAnnounced || vm.sessions.size >= SESSIONS_MAX) {
    out.push({ kind: "mark", mark: isAnnounced ? "switch-full" : "switch-refused" });
    out.push({ kind: "reset-client", session: id });
    return;
  }
  const session = new Session(id, vm.vm);
  vm.sessions.set(id, session);
  state.sessions.set(id, vm);
  send(vm, session, { position: 0, what: "open", bytes: EMPTY }, out);
}

export function onClientData(vm: VmState, session: Session, bytes: Uint8Array, out: Effects): void {
  invariant(session.clientFinAt === null, "a client sends nothing after its fin");
  if (session.isClientGone || bytes.length === 0) return;
  session.unacked.push(bytes);
  session.bufferedBytes += bytes.length;
  sendBytes(vm, session, session.received, bytes, out);
  session.received += bytes.length;
  if (session.bufferedBytes > CLIENT_WINDOW && !session.isPaused) {
    session.isPaused = true;
    out.push({ kind: "pause-client", session: session.id });
  }
}

export function onClientFin(vm: VmState, session: Session, out: Effects): void {
  if (session.isClientGone || session.clientFinAt !== null) return;
  session.clientFinAt = session.received;
  session.received += 1;
  send(vm, session, { position: session.clientFinAt, what: "fin", bytes: EMPTY }, out);
}

/**
 * The client's connection broke. Drops its buffer and resets the session at the followed host, now
 * or as soon as a host announces the same boot.
 */
export function onClientLost(
  state: SwitchState,
  vm: VmState,
  session: Session,
  out: Effects,
): void {
  if (session.isClientGone) return;
  session.isClientGone = true;
  vm.receiptsDue.delete(session.id);
  session.unacked = [];
  session.bufferedBytes = 0;
  sendSessionGone(state, vm, session, out);
}

/**
 * Frees acknowledged client bytes. Only the followed host's acknowledgement counts, and that host
 * repeats one that arrived too early. The other side of a split brain runs the same boot, and may
 * have accepted input that the followed machine lacks.
 */
export function onReceiveAck(
  state: SwitchState,
  { host }: HostPath,
  frame: Extract<SessionFrame, { readonly kind: "rack" }>,
  out: Effects,
): void {
  const vm = state.vms.get(frame.vm);
  const session = vm?.sessions.get(frame.session);
  const isFollowed = vm?.followed?.announcement.host === host && sameBoot(bootOf(vm), frame.vmBoot);
  if (vm === undefined || session === undefined || !isFollowed) {
    return void out.push({ kind: "mark", mark: "switch-rack-dropped" });
  }
  if (frame.position > session.received) {
    return void out.push({ kind: "mark", mark: "switch-rack-beyond" });
  }
  if (frame.position <= session.freed) return;
  dropBuffered(session, frame.position);
  session.freed = frame.position;
  if (session.isPaused && session.bufferedBytes <= CLIENT_WINDOW / 2) {
    session.isPaused = false;
    out.push({ kind: "resume-client", session: session.id });
  }
  forgetIfDone(state, vm, session);
}

/** Retransmits everything not yet freed to the currently followed host. */
export function retransmit(state: SwitchState, vm: VmState, session: Session, out: Effects): void {
  if (session.isClientGone) {
    sendSessionGone(state, vm, session, out);
    return;
  }
  if (session.freed === 0) send(vm, session, { position: 0, what: "open", bytes: EMPTY }, out);
  let position = Math.max(session.freed, 1);
  for (const bytes of session.unacked) {
    sendBytes(vm, session, position, bytes, out);
    position += bytes.length;
  }
  const { clientFinAt } = session;
  if (clientFinAt !== null && session.freed <= clientFinAt) {
    send(vm, session, { position: clientFinAt, what: "fin", bytes: EMPTY }, out);
  }
}

/** Removes the session once both directions are closed and acknowledged. */
export function forgetIfDone(state: SwitchState, vm: VmState, session: Session): void {
  const { clientFinAt, hostFinAt, freed, delivered, received } = session;
  if (clientFinAt === null || hostFinAt === null) return;
  if (freed >= received && delivered > hostFinAt && !vm.receiptsDue.has(session.id)) {
    forgetSession(state, vm, session);
  }
}

const EMPTY = new Uint8Array(0);

interface StreamEvent {
  readonly position: Position;
  readonly what: "open" | "data" | "fin" | "reset";
  readonly bytes: Uint8Array;
}

function send(vm: VmState, session: Session, event: StreamEvent, out: Effects): void {
  const { followed } = vm;
  if (followed === null || followed.path === null) return;
  const { announcement, route, path } = followed;
  const { vmBoot } = announcement;
  const { position, what, bytes } = event;
  const { id } = session;
  sendHost(
    path,
    { kind: "client", vm: vm.vm, vmBoot, route, session: id, position, what, bytes },
    out,
  );
}

function sendBytes(
  vm: VmState,
  session: Session,
  position: Position,
  bytes: Uint8Array,
  out: Effects,
): void {
  for (let at = 0; at < bytes.length; at += CLIENT_FRAME_BYTES) {
    const piece = bytes.subarray(at, at + CLIENT_FRAME_BYTES);
    send(vm, session, { position: position + at, what: "data", bytes: piece }, out);
  }
}

function sendSessionGone(state: SwitchState, vm: VmState, session: Session, out: Effects): void {
  if (vm.followed?.path == null) return;
  send(vm, session, { position: session.received, what: "reset", bytes: EMPTY }, out);
  forgetSession(state, vm, session);
}

/** Drops buffered bytes below `position`. */
function dropBuffered(session: Session, position: Position): void {
  let excess = Math.min(position - Math.max(session.freed, 1), session.bufferedBytes);
  while (excess > 0) {
    const first = session.unacked[0];
    invariant(first !== undefined, "unacknowledged bytes are counted");
    const dropped = Math.min(excess, first.length);
    if (dropped === first.length) session.unacked.shift();
    else session.unacked[0] = first.subarray(dropped);
    session.bufferedBytes -= dropped;
    excess -= dropped;
  }
}
