/**
 * A VM's virtual network card. The guest sees client connections (sessions). The host gets, through
 * the outbox, the guest's output and a receive mark for each session: the stream position up to
 * which client bytes have arrived.
 */
import {
  type ClientSession,
  finishReceiving,
  finishSending,
  freeAcknowledged,
  isFullyClosed,
  openedSession,
  receiveSegment,
  send,
} from "../core/client-session/session.ts";
import type { MachineOutput, Position, Segment, SessionId } from "../core/machine/entry.ts";
import { joined, type Outbox, type OutputStamp } from "./outbox.ts";

/**
 * Limit on a session's unacknowledged output. Above it the machine resets the session, so that a
 * client that never reads cannot exhaust the host's memory.
 */
const KEPT_BYTES_MAX = 64 * 1024 * 1024;

export type Nic = ReturnType<typeof createNic>;

type DigestUpdate = (part: Uint8Array | string) => void;

export interface NicCopy {
  readonly sessions: readonly ClientSession[];
  readonly dropped: readonly SessionId[];
}

export function createNic(outbox: Outbox, from: NicCopy) {
  const sessions = new Map(from.sessions.map((session) => [session.id, session]));
  const dropped = [...from.dropped];

  function sendable(id: SessionId): ClientSession | null {
    const session = sessions.get(id);
    return session === undefined || session.isSendFinished ? null : session;
  }

  function end(id: SessionId): boolean {
    const isKnown = sessions.delete(id);
    if (isKnown) outbox.ended(id);
    return isKnown;
  }

  function resetByUs({ id, nextSend }: ClientSession, stamp: OutputStamp): void {
    outbox.put({ session: id, position: nextSend, what: "reset", ...stamp });
    end(id);
  }

  return {
    /** Accepts a session; false when it exists. */
    open(id: SessionId, stamp: OutputStamp): boolean {
      if (sessions.has(id)) return false;
      const session = openedSession(id);
      sessions.set(id, session);
      outbox.put({ session: id, position: 0, what: "accept", ...stamp });
      outbox.received({ session: id, position: session.nextReceive });
      return true;
    },
    /** Returns a segment's new bytes. Empty if there are none or the session does not exist. */
    receive(segment: Segment): Uint8Array {
      const session = sessions.get(segment.session);
      if (session === undefined) return NOTHING;
      const fresh = receiveSegment(session, segment);
      if (fresh.length > 0) outbox.received({ session: session.id, position: session.nextReceive });
      return fresh;
    },
    /** Handles the client's FIN. Returns false for a duplicate or an unknown session. */
    receiveFin(id: SessionId): boolean {
      const session = sessions.get(id);
      if (session === undefined || !finishReceiving(session)) return false;
      outbox.received({ session: id, position: session.nextReceive });
      if (isFullyClosed(session)) end(id);
      return true;
    },
    /** The client's reset; false when there is no such session. */
    receiveReset: end,
    /** Frees the output below `position`, which the client side has accepted. */
    sentThrough(id: SessionId, position: Position): void {
      const session = sessions.get(id);
      if (session === undefined) return;
      freeAcknowledged(session, position);
      if (isFullyClosed(session)) end(id);
    },
    /**
     * Guest calls. All ignore an unknown session, and `send` and `close` also ignore one that the
     * guest has closed. `bytes` is copied.
     */
    send(id: SessionId, bytes: Uint8Array, stamp: OutputStamp): void {
      const session = sendable(id);
      if (session === null || bytes.length === 0) return;
      if (session.bufferedBytes + bytes.length > KEPT_BYTES_MAX) {
        resetByUs(session, stamp);
        dropped.push(id);
        return;
      }
      const copy = bytes.slice();
      const { cause, barrier } = stamp;
      outbox.putData({ session: id, position: send(session, copy), bytes: copy, cause, barrier });
    },
    close(id: SessionId, stamp: OutputStamp): void {
      const session = sendable(id);
      if (session === null) return;
      outbox.put({ session: id, position: finishSending(session), what: "fin", ...stamp });
    },
    reset(id: SessionId, stamp: OutputStamp): void {
      const session = sessions.get(id);
      if (session !== undefined) resetByUs(session, stamp);
    },
    /** Sessions that the machine itself reset since the last call. The guest must be notified. */
    takeDropped: (): readonly SessionId[] => dropped.splice(0),
    /** A snapshot of the device, unaffected by later changes. */
    copy: (): NicCopy => ({
      sessions: [...sessions.values()].map((session) => ({ ...session, kept: [...session.kept] })),
      dropped: [...dropped],
    }),
    /** Feeds the device's whole state to `update`, in a deterministic order. */
    digest: (update: DigestUpdate): void => digestSessions([...sessions.values()], update),
  };
}

/** Unacknowledged output, by session in position order. */
export function untaken(
  sessions: readonly ClientSession[],
  stamp: OutputStamp,
): readonly MachineOutput[] {
  const outputs: MachineOutput[] = [];
  for (const { id: session, sentThrough, nextSend, kept, isSendFinished } of sessions) {
    const empty = { session, bytes: NOTHING, ...stamp };
    if (sentThrough === 0) outputs.push({ ...empty, what: "accept", position: 0 });
    const position = kept[0]?.position;
    const bytes = joined(kept.map((bytes) => bytes.bytes));
    if (position !== undefined) outputs.push({ ...empty, what: "data", position, bytes });
    if (isSendFinished && sentThrough < nextSend)
      outputs.push({ ...empty, what: "fin", position: nextSend - 1 });
  }
  return outputs;
}

function digestSessions(sessions: readonly ClientSession[], update: DigestUpdate): void {
  for (const { kept, ...positions } of sessions) {
    update(JSON.stringify(positions));
    for (const { position, bytes } of kept) {
      update(JSON.stringify({ position, length: bytes.length }));
      update(bytes);
    }
  }
}

const NOTHING = new Uint8Array(0);
