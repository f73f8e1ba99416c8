/** The command `SQL statements [parameter ...]`. */
import { now } from "../abi";
import {
  SQLITE_BUSY,
  SQLITE_DONE,
  SQLITE_FULL,
  SQLITE_INTEGER,
  SQLITE_INTERRUPT,
  SQLITE_NOMEM,
  SQLITE_NULL,
  SQLITE_OK,
  SQLITE_ROW,
  sqlite3_bind_parameter_count,
  sqlite3_bind_text,
  sqlite3_close_v2,
  sqlite3_column_bytes,
  sqlite3_column_count,
  sqlite3_column_int64,
  sqlite3_column_text,
  sqlite3_column_type,
  sqlite3_errmsg,
  sqlite3_extended_errcode,
  sqlite3_finalize,
  sqlite3_get_autocommit,
  sqlite3_interrupt,
  sqlite3_prepare_v2,
  sqlite3_step,
} from "./api";
import { Bytes } from "./bytes";
import { exec, openConnection, renewBudget } from "./database";
import { queueReply, queueText } from "./replies";
import { Words } from "./request";
import { longestWaiting, Session } from "./sessions";
import { isWriteLocked } from "./wal-index";

/** How long a command waits for another session's transaction, in microseconds. */
const BUSY_TIMEOUT: i64 = 5_000_000;
const REPLY_BYTES_MAX: u32 = 512 * 1024;
/** Outcomes of a statement besides SQLite's own codes. */
const WRONG_PARAMETERS = -1;
const LONG_REPLY = -2;
const NUL_BYTE = -3;

const STATEMENT = memory.data(4, 4);
const TAIL = memory.data(4, 4);
/** A fixed buffer, so that the header of a reply needs no allocation after the commit. */
const HEADER = memory.data(offsetof<Bytes>(), 4);
const HEADER_TEXT = memory.data(16);

/** Returns false while the command waits for the write lock. The next call resumes it. */
export function runSql(session: Session, words: Words): bool {
  renewBudget();
  if (session.db == 0) session.db = openConnection();
  if (session.waitsUntil == 0) {
    // After a long transaction, the sessions that waited for it go first.
    const mustYield = session.wasInTransaction && !isWriteLocked() && longestWaiting() !== null;
    begin(session);
    if (mustYield) return wait(session);
  }
  const status = session.db == 0 ? SQLITE_NOMEM : runStatements(session, words);
  const hasTime = session.waitsUntil == 0 || now() < session.waitsUntil;
  if (status == SQLITE_BUSY && isWriteLocked() && hasTime) return wait(session);
  session.waitsUntil = 0;
  if (status == SQLITE_OK) sendRows(session);
  else fail(session, status);
  session.reply.clear();
  return true;
}

function wait(session: Session): bool {
  if (session.waitsUntil == 0) session.waitsUntil = now() + BUSY_TIMEOUT;
  return false;
}

function begin(session: Session): void {
  session.sqlDone = 0;
  session.parametersDone = 0;
  session.rows = -1;
  session.ownsTransaction = false;
  session.wasInTransaction = session.db != 0 && sqlite3_get_autocommit(session.db) == 0;
}

function runStatements(session: Session, words: Words): i32 {
  words.take();
  const sql = words.at;
  let end = sql + words.length;
  for (let at = sql; at < end; at++) if (load<u8>(at) == 0) return NUL_BYTE;
  while (end > sql && load<u8>(end - 1) <= 0x20) end--;
  for (let i = 0; i < session.parametersDone; i++) words.take();
  while (sql + session.sqlDone < end) {
    const at = sql + session.sqlDone;
    if (sqlite3_get_autocommit(session.db) != 0) session.ownsTransaction = true;
    if (sqlite3_prepare_v2(session.db, at, <i32>(end - at), STATEMENT, TAIL) != SQLITE_OK) {
      return sqlite3_extended_errcode(session.db);
    }
    const statement = load<usize>(STATEMENT);
    const count = sqlite3_bind_parameter_count(statement);
    const isBound = load<usize>(TAIL) == end ? count == words.left : count <= words.left;
    for (let i = 1; isBound && i <= count; i++) {
      words.take();
      sqlite3_bind_text(statement, i, words.at, words.length, 0);
    }
    const status = isBound ? run(session, statement) : WRONG_PARAMETERS;
    sqlite3_finalize(statement);
    if (status != SQLITE_OK) return status;
    session.sqlDone = <u32>(load<usize>(TAIL) - sql);
    session.parametersDone += count;
  }
  return SQLITE_OK;
}

function run(session: Session, statement: usize): i32 {
  // A comment compiles to no statement.
  if (statement == 0) return SQLITE_OK;
  const reply = session.reply;
  if (sqlite3_column_count(statement) > 0) {
    reply.clear();
    session.rows = 0;
  }
  let status = sqlite3_step(statement);
  for (; status == SQLITE_ROW; status = sqlite3_step(statement)) {
    addRow(reply, statement);
    session.rows++;
    if (reply.isCut || reply.length > REPLY_BYTES_MAX) {
      // An interrupted statement undoes its changes. Finalizing it would commit them.
      sqlite3_interrupt(session.db);
      sqlite3_step(statement);
      return reply.isCut ? SQLITE_NOMEM : LONG_REPLY;
    }
  }
  return status == SQLITE_DONE ? SQLITE_OK : sqlite3_extended_errcode(session.db);
}

function addRow(reply: Bytes, statement: usize): void {
  const columns = sqlite3_column_count(statement);
  addNumberLine(reply, "*", columns);
  for (let column = 0; column < columns; column++) {
    const type = sqlite3_column_type(statement, column);
    if (type == SQLITE_NULL) {
      addNumberLine(reply, "$", -1);
    } else if (type == SQLITE_INTEGER) {
      addNumberLine(reply, ":", sqlite3_column_int64(statement, column));
    } else {
      const text = sqlite3_column_text(statement, column);
      if (text == 0) reply.isCut = true;
      const length = sqlite3_column_bytes(statement, column);
      addNumberLine(reply, "$", length);
      reply.add(text, length);
      reply.addText("\r\n");
    }
  }
}

function addNumberLine(target: Bytes, mark: string, value: i64): void {
  target.addText(mark);
  target.addInteger(value);
  target.addText("\r\n");
}

function sendRows(session: Session): void {
  if (session.rows < 0) return queueText(session.id, "+OK\r\n");
  const header = changetype<Bytes>(HEADER);
  header.at = HEADER_TEXT;
  header.capacity = 16;
  header.length = 0;
  addNumberLine(header, "*", session.rows);
  queueReply(session.id, header.at, header.length);
  queueReply(session.id, session.reply.at, session.reply.length);
}

function fail(session: Session, status: i32): void {
  const reply = session.reply;
  reply.clear();
  if (status == WRONG_PARAMETERS) reply.addText("-ERR wrong number of parameters");
  else if (status == LONG_REPLY) reply.addText("-ERR the reply exceeds 512 KiB");
  else if (status == NUL_BYTE) reply.addText("-ERR the SQL contains a NUL byte");
  else if (status == SQLITE_INTERRUPT) reply.addText("-ERR the command runs too long");
  else if (status == SQLITE_NOMEM) reply.isCut = true;
  else {
    const isBusy = (status & 0xff) == SQLITE_BUSY;
    reply.addText(isBusy ? "-BUSY " : status == SQLITE_FULL ? "-FULL " : "-ERR ");
    reply.addLine(sqlite3_errmsg(session.db));
  }
  reply.addText("\r\n");
  if (reply.isCut) queueText(session.id, "-OOM out of memory\r\n");
  else queueReply(session.id, reply.at, reply.length);
  if (session.ownsTransaction && sqlite3_get_autocommit(session.db) == 0) rollBack(session);
}

/** If memory is too short even for that, closing the connection has the same effect. */
function rollBack(session: Session): void {
  renewBudget();
  if (exec(session.db, "ROLLBACK") == SQLITE_OK) return;
  sqlite3_close_v2(session.db);
  session.db = 0;
}
