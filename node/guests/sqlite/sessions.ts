/** Client sessions. Each has its own SQL connection, and so its own transaction. */
import { free, malloc, sqlite3_close_v2 } from "./api";
import { Bytes } from "./bytes";

/** Holds the address of the first session. */
const FIRST = memory.data(4, 4);

@unmanaged
export class Session {
  next: Session | null;
  id: u32;
  /** Opened by the first SQL command. */
  db: usize;
  /** Until when its command waits for the write lock, in microseconds; 0 if it does not wait. */
  waitsUntil: i64;
  /** Progress of the command: the bytes of SQL and the parameters that it has used. */
  sqlDone: u32;
  parametersDone: i32;
  /** Number of rows in `reply`, or -1 if no statement had columns. */
  rows: i32;
  /** The command began the current transaction, so an error rolls it back. */
  ownsTransaction: bool;
  /** A transaction was open when the last command began. */
  wasInTransaction: bool;
  /** The client half-closed the session. */
  isFinished: bool;

  /** Received and not yet answered. */
  get input(): Bytes {
    return changetype<Bytes>(changetype<usize>(this) + HEAD_BYTES);
  }

  get reply(): Bytes {
    return changetype<Bytes>(changetype<usize>(this) + HEAD_BYTES + BUFFER_BYTES);
  }
}

const HEAD_BYTES = (offsetof<Session>() + 7) & ~7;
const BUFFER_BYTES = (offsetof<Bytes>() + 7) & ~7;

export function firstSession(): Session | null {
  return load<Session | null>(FIRST);
}

export function findSession(id: u32): Session | null {
  let session: Session | null = firstSession();
  while (session !== null && session.id != id) session = session.next;
  return session;
}

/** Returns false if memory is short. */
export function addSession(id: u32): bool {
  const at = malloc(HEAD_BYTES + 2 * BUFFER_BYTES);
  if (at == 0) return false;
  memory.fill(at, 0, HEAD_BYTES + 2 * BUFFER_BYTES);
  const session = changetype<Session>(at);
  session.id = id;
  session.next = firstSession();
  store<usize>(FIRST, at);
  return true;
}

/** Rolls back its open transaction. */
export function removeSession(session: Session): void {
  // `next` is a session's first field, so a session's address is also that of its link.
  let link = FIRST;
  while (load<usize>(link) != changetype<usize>(session)) link = load<usize>(link);
  store<Session | null>(link, session.next);
  sqlite3_close_v2(session.db);
  session.input.clear();
  session.reply.clear();
  free(changetype<usize>(session));
}

/** The session that has waited longest for the write lock. */
export function longestWaiting(): Session | null {
  let found: Session | null = null;
  let session = firstSession();
  while (session !== null) {
    const isFirst = found === null || session.waitsUntil <= found.waitsUntil;
    if (session.waitsUntil != 0 && isFirst) found = session;
    session = session.next;
  }
  return found;
}
