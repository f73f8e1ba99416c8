/**
 * The VM's end of one client connection (a session), like a TCP socket: how far it has received and
 * sent, and the bytes kept for retransmission. A position is a byte's sequence number. The VM's
 * network card (node/machine/nic.ts) keeps one `ClientSession` for each client.
 *
 * Only the VM's logged input and the guest change this state, so two hosts that execute the same
 * input log have equal sessions. A host that takes over can retransmit from any unacknowledged
 * position.
 */
import { invariant } from "../invariant.ts";
import type { Position, Segment, SessionId } from "../machine/entry.ts";

export interface SentBytes {
  /** Position of the first byte. */
  readonly position: Position;
  readonly bytes: Uint8Array;
}

export interface ClientSession {
  readonly id: SessionId;
  /** Everything below was received; open took position 0. */
  nextReceive: Position;
  /** Everything below was sent; acceptance took position 0. */
  nextSend: Position;
  /** The client side has acknowledged everything below this position. */
  sentThrough: Position;
  /** Unacknowledged output, in position order and without gaps. */
  readonly kept: SentBytes[];
  /** Total bytes in `kept`. */
  bufferedBytes: number;
  /** The client has sent its FIN. */
  isReceiveFinished: boolean;
  /** The guest has sent its FIN. */
  isSendFinished: boolean;
}

/** A newly opened session. The open and the accept each take position 0 of their direction. */
export const openedSession = (id: SessionId): ClientSession => ({
  id,
  nextReceive: 1,
  nextSend: 1,
  sentThrough: 0,
  kept: [],
  bufferedBytes: 0,
  isReceiveFinished: false,
  isSendFinished: false,
});

/**
 * Accepts the new part of a segment. Bytes already received are trimmed. A segment after a gap is
 * ignored, since the switch retains it and the missing bytes, and will retransmit both.
 *
 * @returns the new bytes as a view into the segment, or empty if there are none
 */
export function receiveSegment(session: ClientSession, segment: Segment): Uint8Array {
  if (session.isReceiveFinished || segment.position > session.nextReceive) return NO_BYTES;
  const duplicateBytes = session.nextReceive - segment.position;
  if (duplicateBytes >= segment.bytes.length) return NO_BYTES;
  const fresh = segment.bytes.subarray(duplicateBytes);
  session.nextReceive += fresh.length;
  return fresh;
}

/** Records the client's FIN, which takes one position. Returns false for a duplicate. */
export function finishReceiving(session: ClientSession): boolean {
  if (session.isReceiveFinished) return false;
  session.isReceiveFinished = true;
  session.nextReceive += 1;
  return true;
}

/**
 * Assigns positions to bytes and retains them until they are acknowledged.
 *
 * @param bytes must not be modified afterwards
 * @returns the position of the first byte
 */
export function send(session: ClientSession, bytes: Uint8Array): Position {
  invariant(!session.isSendFinished, "nothing is sent after fin");
  const position = session.nextSend;
  session.kept.push({ position, bytes });
  session.bufferedBytes += bytes.length;
  session.nextSend += bytes.length;
  return position;
}

/** Records the guest's FIN, which takes one position. */
export function finishSending(session: ClientSession): Position {
  invariant(!session.isSendFinished, "a session is finished once");
  session.isSendFinished = true;
  const position = session.nextSend;
  session.nextSend += 1;
  return position;
}

/** Frees acknowledged bytes. Ignores a position that moves back or exceeds what was sent. */
export function freeAcknowledged(session: ClientSession, through: Position): void {
  if (through <= session.sentThrough || through > session.nextSend) return;
  session.sentThrough = through;
  let freedChunks = 0;
  for (const { position, bytes } of session.kept) {
    if (position + bytes.length > through) break;
    session.bufferedBytes -= bytes.length;
    freedChunks += 1;
  }
  session.kept.splice(0, freedChunks);
  const first = session.kept[0];
  if (first === undefined || first.position >= through) return;
  const freedBytes = through - first.position;
  session.kept[0] = { position: through, bytes: first.bytes.subarray(freedBytes) };
  session.bufferedBytes -= freedBytes;
}

/** True once both directions are closed and all output, including the FIN, is acknowledged. */
export const isFullyClosed = (session: ClientSession): boolean =>
  session.isReceiveFinished && session.isSendFinished && session.sentThrough === session.nextSend;

const NO_BYTES = new Uint8Array(0);
