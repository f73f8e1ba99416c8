/**
 * SQLite behind the Redis protocol: see docs/reference/guests.md. .config/link-sqlite.mjs
 * links this code with SQLite's own WebAssembly build. Here are the exports of the guest ABI.
 */
import { close, now, reset, set_timer } from "../abi";
import { isWord } from "./bytes";
import { startDatabase } from "./database";
import { queueText, sendReplies } from "./replies";
import { INCOMPLETE, INPUT_BYTES_MAX, MALFORMED, measureCommand, wordsOf } from "./request";
import { addSession, findSession, longestWaiting, removeSession, Session } from "./sessions";
import { runSql } from "./sql";
import { isWriteLocked } from "./wal-index";

export { _localtime_js } from "./local-time";

const INPUT_BYTES = 16_384;
const INPUT = memory.data(INPUT_BYTES);

export function abi_version(): i32 {
  return 1;
}

export function input_buffer(): i32 {
  return <i32>INPUT;
}

export function input_capacity(): i32 {
  return INPUT_BYTES;
}

export function boot(): void {
  startDatabase();
  sendReplies();
}

export function session_open(id: u32): void {
  if (!addSession(id)) reset(id);
}

export function session_data(id: u32, length: u32): void {
  const session = findSession(id);
  if (session === null) return;
  session.input.add(INPUT, length);
  if (session.input.isCut) end(session, "-OOM out of memory\r\n");
  else if (session.input.length > INPUT_BYTES_MAX) end(session, "-ERR input exceeds 256 KiB\r\n");
  else if (session.waitsUntil == 0) serve(session);
  resumeWaiting();
}

export function session_fin(id: u32): void {
  const session = findSession(id);
  if (session === null) return;
  session.isFinished = true;
  if (session.waitsUntil == 0) serve(session);
}

export function session_reset(id: u32): void {
  const session = findSession(id);
  if (session !== null) removeSession(session);
}

/** `settled` follows, and ends the waits that have timed out. */
export function tick(): void {}

export function settled(): void {
  resumeWaiting();
  sendReplies();
  const waiting = longestWaiting();
  set_timer(waiting === null ? -1 : waiting.waitsUntil);
}

function resumeWaiting(): void {
  while (true) {
    const session = longestWaiting();
    if (session === null || (isWriteLocked() && now() < session.waitsUntil)) return;
    serve(session);
  }
}

/** Answers the session's complete commands in order, until one has to wait. */
function serve(session: Session): void {
  const input = session.input;
  while (true) {
    const length = measureCommand(input.at, input.length);
    if (length == MALFORMED) return end(session, "-ERR Protocol error: invalid command\r\n");
    if (length == INCOMPLETE) break;
    const words = wordsOf(input.at, length);
    words.take();
    if (isWord(words.at, words.length, "sql") && words.left > 0) {
      if (!runSql(session, words)) return;
    } else if (isWord(words.at, words.length, "ping") && words.left == 0) {
      queueText(session.id, "+PONG\r\n");
    } else if (isWord(words.at, words.length, "quit")) {
      return end(session, "+OK\r\n");
    } else {
      queueText(session.id, "-ERR unknown command: use SQL <statements>, PING or QUIT\r\n");
    }
    input.dropFirst(length);
  }
  if (session.isFinished) end(session, "");
}

function end(session: Session, lastReply: string): void {
  queueText(session.id, lastReply);
  sendReplies();
  close(session.id);
  removeSession(session);
}
