/** Runs the parsed command, or queues it for a transaction. */
import { authenticate, client, disconnect, echo, hello, ping, quit, resetSession, select } from "./commands-connection";
import {
  countKeys,
  exists,
  expireKey,
  flushAll,
  keys,
  persist,
  removeKeys,
  scan,
  tellExpiry,
  typeOf,
} from "./commands-keys";
import { length, pop, push, range } from "./commands-list";
import { command, config, info, time } from "./commands-server";
import { addBy, addTo, append, get, getMany, KEY_EXTRA, set, setMany, textLength } from "./commands-text";
import { beginReading, readBytes } from "./chunks";
import { mayLog } from "./checkpoint";
import { unknownCommand, wrongCount, wrongCountOfExec } from "./errors";
import { sweepDue } from "./expiry";
import { unquote, unquoteArguments } from "./inline";
import { argumentAt, argumentBytes, DIGITS, DIGITS_BYTES, header, PENDING } from "./layout";
import { beginGroup, endGroup } from "./log";
import { isInline, parse } from "./parser";
import { replyArray, replyOk, replyText } from "./reply";
import { endMulti, queueCommand, queueOf, Session } from "./sessions";
import * as Table from "./table";
import { isWord } from "./text";

/** The most that a queued command's records and checkpoint growth can exceed twice its own size. */
const QUEUED_EXTRA: u32 = 192;

const SECOND: i64 = 1_000_000;
const MILLISECOND: i64 = 1000;

/** It has at least one argument, its name. */
export function execute(session: Session): void {
  header().commandsSeen++;
  let name = argumentAt(0);
  let nameBytes = argumentBytes(0);
  if (isInline() && nameBytes <= DIGITS_BYTES) {
    // Decode a copy: EXEC parses a queued command again, so it must keep its quotes.
    nameBytes = unquote(name, nameBytes, DIGITS);
    name = DIGITS;
  }
  const id = Table.idOf(name, nameBytes);
  if (id < 0 && isHttp(name, nameBytes)) {
    disconnect(session);
    return;
  }
  const isValid = id >= 0 && Table.isCountAllowed(id, header().argumentCount);
  if (isValid && session.isMulti && !isImmediate(id)) {
    enqueue(id, session);
    return;
  }
  if (isInline()) unquoteArguments();
  if (isValid) run(id, session);
  else refuse(id, session);
}

/** A web page can send an HTTP request to a local port. Its body must not run as commands. */
function isHttp(name: usize, bytes: u32): bool {
  return isWord(name, bytes, "POST") || isWord(name, bytes, "HOST:");
}

/** The name or arity is wrong. This also aborts an open transaction. */
function refuse(id: i32, session: Session): void {
  session.isAborted = session.isMulti;
  if (id < 0) {
    unknownCommand();
  } else if (id == Table.EXEC) {
    endMulti(session);
    wrongCountOfExec();
  } else {
    wrongCount();
  }
}

function isImmediate(id: i32): bool {
  return (id >= Table.MULTI && id <= Table.DISCARD) || id >= Table.QUIT;
}

function enqueue(id: i32, session: Session): void {
  if (queueCommand(session, header().commandAt, header().parsedBytes)) {
    if (id == Table.MSET) session.queuedKeys += header().argumentCount >> 1;
    replyText("+QUEUED");
    return;
  }
  session.isAborted = 1;
  replyText("-OOM too many unfinished commands");
}

function run(id: i32, session: Session): void {
  switch (id) {
    case Table.GET:
      get();
      break;
    case Table.SET:
      set();
      break;
    case Table.RPUSH:
      push(true);
      break;
    case Table.LRANGE:
      range();
      break;
    case Table.DEL:
    case Table.UNLINK:
      removeKeys();
      break;
    case Table.INCR:
      addTo(1);
      break;
    case Table.PING:
      ping();
      break;
    case Table.LPUSH:
      push(false);
      break;
    case Table.EXISTS:
      exists();
      break;
    case Table.MGET:
      getMany();
      break;
    case Table.MSET:
      setMany();
      break;
    case Table.LPOP:
      pop(false);
      break;
    case Table.RPOP:
      pop(true);
      break;
    case Table.LLEN:
      length();
      break;
    case Table.EXPIRE:
      expireKey(SECOND, false);
      break;
    case Table.PEXPIRE:
      expireKey(MILLISECOND, false);
      break;
    case Table.TTL:
      tellExpiry(SECOND, false);
      break;
    case Table.PTTL:
      tellExpiry(MILLISECOND, false);
      break;
    case Table.PERSIST:
      persist();
      break;
    case Table.INCRBY:
      addBy(false);
      break;
    case Table.DECR:
      addTo(-1);
      break;
    case Table.DECRBY:
      addBy(true);
      break;
    case Table.APPEND:
      append();
      break;
    case Table.STRLEN:
      textLength();
      break;
    case Table.MULTI:
      multi(session);
      break;
    case Table.EXEC:
      exec(session);
      break;
    case Table.DISCARD:
      discard(session);
      break;
    case Table.TYPE:
      typeOf();
      break;
    case Table.SCAN:
      scan();
      break;
    case Table.KEYS:
      keys();
      break;
    case Table.DBSIZE:
      countKeys();
      break;
    case Table.FLUSHALL:
    case Table.FLUSHDB:
      flushAll();
      break;
    case Table.ECHO:
      echo();
      break;
    case Table.SELECT:
      select();
      break;
    case Table.HELLO:
      hello(session);
      break;
    case Table.CLIENT:
      client(session);
      break;
    case Table.INFO:
      info();
      break;
    case Table.CONFIG:
      config();
      break;
    case Table.COMMAND:
      command();
      break;
    case Table.AUTH:
      authenticate();
      break;
    case Table.TIME:
      time();
      break;
    case Table.EXPIREAT:
      expireKey(SECOND, true);
      break;
    case Table.PEXPIREAT:
      expireKey(MILLISECOND, true);
      break;
    case Table.EXPIRETIME:
      tellExpiry(SECOND, true);
      break;
    case Table.PEXPIRETIME:
      tellExpiry(MILLISECOND, true);
      break;
    case Table.QUIT:
      quit(session);
      break;
    default:
      resetSession(session);
  }
}

function multi(session: Session): void {
  if (session.isMulti) {
    replyText("-ERR MULTI calls can not be nested");
    return;
  }
  session.isMulti = 1;
  replyOk();
}

function discard(session: Session): void {
  if (!session.isMulti) {
    replyText("-ERR DISCARD without MULTI");
    return;
  }
  endMulti(session);
  replyOk();
}

/**
 * Removes expired keys first. Nothing expires within an entry, so the transaction logs only its own
 * commands.
 */
function exec(session: Session): void {
  if (!session.isMulti) {
    replyText("-ERR EXEC without MULTI");
    return;
  }
  const isAborted = session.isAborted != 0;
  const queued = session.queued;
  const chain = queueOf(session);
  if (isAborted) {
    endMulti(session);
    replyText("-EXECABORT Transaction discarded because of previous errors.");
    return;
  }
  sweepDue();
  if (!mayLog((chain.bytes << 1) + queued * QUEUED_EXTRA + session.queuedKeys * KEY_EXTRA)) {
    endMulti(session);
    replyText("-EXECABORT Transaction discarded because of: OOM command not allowed when used memory > 'maxmemory'.");
    return;
  }
  session.isMulti = 0;
  replyArray(queued);
  beginGroup();
  beginReading(chain);
  for (let i: u32 = 0; i < queued; i++) {
    readBytes(PENDING, 4);
    const bytes = load<u32>(PENDING);
    readBytes(PENDING, bytes);
    parse(PENDING, PENDING + bytes);
    execute(session);
  }
  endGroup();
  endMulti(session);
}
