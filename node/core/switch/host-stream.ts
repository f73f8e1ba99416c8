/**
 * The VM → client half of a session (one client connection through the switch), which works like a
 * TCP receiver. `onHostOutput` takes each frame of output, and writes its bytes to the client only
 * at the stream's current position. Retransmitted bytes are compared and dropped. A frame after a
 * gap is dropped, and the host is asked to retransmit (rule SW3).
 *
 * The followed host is the one that the switch believes to run the VM. Any host that runs the same
 * boot of the VM may supply bytes: a dead host's late packet is either a duplicate or what the
 * survivor would send (rule SW4). Rule numbers refer to docs/internals/protocol.
 */
import { sameBoot } from "../identity.ts";
import { LAST_POSITION, type Position } from "../machine/entry.ts";
import { forgetIfDone, onClientLost } from "./client-stream.ts";
import { COMPARE_WINDOW, GAP_AGAIN_US, PENDING_OUTPUT_MAX } from "./contract.ts";
import { isOtherSide } from "./ranking.ts";
import {
  type Arrival,
  bootOf,
  type Effects,
  forgetSession,
  recordRetransmitRequest,
  requestTurn,
  type Session,
  type SwitchState,
  sendHost,
  type VmState,
} from "./state.ts";

type DataFrame = Arrival["frame"];

export function onHostOutput(state: SwitchState, arrival: Arrival, out: Effects): void {
  const { path, frame } = arrival;
  const vm = state.vms.get(frame.vm);
  if (vm === undefined) return void out.push({ kind: "mark", mark: "switch-unknown-vm" });
  if (!sameBoot(bootOf(vm), frame.vmBoot)) {
    return void out.push({ kind: "mark", mark: "switch-other-boot" });
  }
  const session = vm.sessions.get(frame.session);
  if (session === undefined) {
    resetUnknownSession(vm, arrival, out);
    return;
  }
  if (session.isClientGone) return;
  if (frame.position > session.written && frame.position !== LAST_POSITION) {
    out.push({ kind: "mark", mark: "switch-gap" });
    // A frame from another path or host is stale. The followed host already has the positions.
    if (vm.followed?.path !== path) return;
    // Every frame in flight at the last request shows the same gap. A request per frame would make
    // the host retransmit everything that many times.
    const isRequested = session.retransmitFrom === session.written;
    if (isRequested && state.tickedAtUs - session.retransmitRequestedAtUs < GAP_AGAIN_US) return;
    recordRetransmitRequest(state, session);
    state.gaps.add(vm.vm);
    requestTurn(state, out);
    return;
  }
  const isFromOtherSide = comesFromOtherSide(vm, frame);
  if (frame.what === "reset") {
    if (!isFromOtherSide) onReset(state, vm, session, arrival, out);
    return;
  }
  const overlap = Math.min(session.written - frame.position, lengthOf(frame));
  if (overlap > 0) {
    out.push({ kind: "mark", mark: "switch-repeated" });
    if (!matchesSentBytes(session, frame, overlap)) noteConflict(vm, session, arrival, out);
    else if (session.delivered >= frame.position + lengthOf(frame)) {
      // A retransmission means that the sender missed the acknowledgement.
      vm.receiptsDue.add(session.id);
      requestTurn(state, out);
    }
  }
  if (overlap < lengthOf(frame) && !isFromOtherSide)
    append(state, vm, session, { arrival, overlap }, out);
}

/**
 * At Level 3 the other side of a split brain runs the same boot. Its output is compared but never
 * delivered, even if it arrives after one side was chosen.
 */
function comesFromOtherSide({ followed }: VmState, { gen }: DataFrame): boolean {
  return followed !== null && isOtherSide(gen, followed.announcement);
}

/** The client's socket accepted everything below `upTo`. */
export function onDrained(
  state: SwitchState,
  vm: VmState,
  { session, upTo }: { readonly session: Session; readonly upTo: Position },
  out: Effects,
): void {
  if (session.isClientGone || upTo <= session.delivered) return;
  session.delivered = upTo;
  vm.receiptsDue.add(session.id);
  requestTurn(state, out);
}

/** Acknowledges to the followed host what clients' sockets accepted since the last turn. */
export function sendReceipts(state: SwitchState, vm: VmState, out: Effects): void {
  const sessions = [...vm.receiptsDue];
  vm.receiptsDue.clear();
  for (const id of sessions) {
    const session = vm.sessions.get(id);
    if (session === undefined) continue;
    const { followed } = vm;
    if (followed !== null && followed.path !== null) {
      const { vmBoot } = followed.announcement;
      const position = session.delivered;
      sendHost(followed.path, { kind: "taken", vm: vm.vm, vmBoot, session: id, position }, out);
    }
    forgetIfDone(state, vm, session);
  }
}

/**
 * Repeats the reset of a session that ended here but is still open in the machine. The first reset
 * was lost with its connection.
 */
function resetUnknownSession(vm: VmState, { path, frame }: Arrival, out: Effects): void {
  out.push({ kind: "mark", mark: "switch-unknown-session" });
  const { followed } = vm;
  if (followed?.path !== path || frame.what === "reset") return;
  const { vmBoot, session } = frame;
  const bytes = new Uint8Array(0);
  const answer = { vm: vm.vm, vmBoot, session, position: 0, what: "reset", bytes } as const;
  sendHost(path, { kind: "client", route: followed.route, ...answer }, out);
}

function lengthOf({ what, bytes }: DataFrame): number {
  return what === "data" ? bytes.length : 1;
}

function onReset(
  state: SwitchState,
  vm: VmState,
  session: Session,
  arrival: Arrival,
  out: Effects,
): void {
  // The machine already sent different output at this position.
  if (arrival.frame.position < session.written) {
    noteConflict(vm, session, arrival, out);
    return;
  }
  out.push({ kind: "reset-client", session: session.id });
  vm.receiptsDue.delete(session.id);
  forgetSession(state, vm, session);
  // Both hosts retain the output until it is acknowledged.
  const { vmBoot, position } = arrival.frame;
  const taken = { kind: "taken", vm: vm.vm, vmBoot, session: session.id } as const;
  sendHost(arrival.path, { ...taken, position: position + 1 }, out);
}

/** Delivers the rest of the frame after the `overlap` bytes that the client already has. */
function append(
  state: SwitchState,
  vm: VmState,
  session: Session,
  { arrival, overlap }: { readonly arrival: Arrival; readonly overlap: number },
  out: Effects,
): void {
  const { frame } = arrival;
  const isFirst = session.written === 0;
  if (session.hostFinAt !== null || isFirst !== (frame.what === "accept")) {
    noteConflict(vm, session, arrival, out);
    return;
  }
  switch (frame.what) {
    case "accept":
      session.written = 1;
      onDrained(state, vm, { session, upTo: 1 }, out);
      break;
    case "data": {
      const bytes = overlap === 0 ? frame.bytes : frame.bytes.subarray(overlap);
      session.written += bytes.length;
      retainForComparison(session, bytes);
      out.push({ kind: "write-client", session: session.id, bytes, upTo: session.written });
      resetIfStuck(state, vm, session, out);
      break;
    }
    case "fin":
      session.hostFinAt = session.written;
      session.written += 1;
      out.push({ kind: "end-client", session: session.id, upTo: session.written });
      break;
    case "reset":
      break;
    default:
      frame.what satisfies never;
  }
}

/** A client that does not read must not exhaust this process's memory. */
function resetIfStuck(state: SwitchState, vm: VmState, session: Session, out: Effects): void {
  if (session.written - session.delivered <= PENDING_OUTPUT_MAX) return;
  out.push({ kind: "mark", mark: "switch-client-stuck" });
  out.push({ kind: "reset-client", session: session.id });
  onClientLost(state, vm, session, out);
}

function retainForComparison(session: Session, bytes: Uint8Array): void {
  session.recent.push(bytes);
  session.recentBytes += bytes.length;
  let first = session.recent[session.recentExpired];
  while (first !== undefined && session.recentBytes - first.length >= COMPARE_WINDOW) {
    session.recentExpired += 1;
    session.recentBytes -= first.length;
    first = session.recent[session.recentExpired];
  }
  // Compact in bulk: the window can hold thousands of short replies, and each shift is O(n).
  if (2 * session.recentExpired <= session.recent.length) return;
  session.recent = session.recent.slice(session.recentExpired);
  session.recentExpired = 0;
}

/** Compares the bytes still in the window. Older bytes count as equal. */
function matchesSentBytes(session: Session, frame: DataFrame, overlap: number): boolean {
  const { hostFinAt } = session;
  if (frame.what === "accept") return frame.position === 0;
  if (frame.what === "fin") return frame.position === hostFinAt;
  const bytesEnd = hostFinAt ?? session.written;
  if (frame.position === 0 || frame.position + overlap > bytesEnd) return false;
  let at = bytesEnd - session.recentBytes;
  for (const chunk of session.recent.slice(session.recentExpired)) {
    const from = Math.max(at, frame.position);
    const to = Math.min(at + chunk.length, frame.position + overlap);
    for (let position = from; position < to; position += 1) {
      if (chunk[position - at] !== frame.bytes[position - frame.position]) return false;
    }
    at += chunk.length;
  }
  return true;
}

function noteConflict(vm: VmState, session: Session, { path, frame }: Arrival, out: Effects): void {
  out.push({ kind: "mark", mark: "switch-conflict" });
  if (session.hasConflict) return;
  session.hasConflict = true;
  out.push({
    kind: "note",
    note: {
      what: "byte-conflict",
      vm: vm.vm,
      boot: frame.vmBoot.id,
      session: session.id,
      position: frame.position,
      host: path.host,
      gen: frame.gen.id,
    },
  });
}
