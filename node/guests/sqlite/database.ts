/** Starts SQLite, recovers and checks the database, and opens connections to it. */
import { consoleLine } from "../abi";
import {
  __wasm_call_ctors,
  malloc,
  SQLITE_NOMEM,
  SQLITE_OK,
  SQLITE_ROW,
  sqlite3__wasm_config_ii,
  sqlite3_close_v2,
  sqlite3_column_text,
  sqlite3_errmsg,
  sqlite3_exec,
  sqlite3_finalize,
  sqlite3_initialize,
  sqlite3_limit,
  sqlite3_open_v2,
  sqlite3_prepare_v2,
  sqlite3_progress_handler,
  sqlite3_step,
} from "./api";
import { Bytes, cString } from "./bytes";
import { DATABASE, databaseSize, PAGE_BYTES, registerVfs, shareDatabase } from "./vfs";
import { databaseBytes, walBytes } from "./volume";

const CONFIG_LOOKASIDE = 13;
const OPEN_READWRITE_CREATE = 6;
const LIMIT_EXPR_DEPTH = 3;
const LIMIT_LIKE_PATTERN_LENGTH = 8;
const LIMIT_TRIGGER_DEPTH = 10;
/** Bounds recursion, since the engine's stack limit differs between hosts. */
const DEPTH_MAX = 100;
/** A short WAL keeps recovery and resync short. */
const CHECKPOINT_PAGES: i64 = 128;
/** A command may run 20 million of SQLite's instructions. A longer one would look like a hang. */
const INSTRUCTIONS_PER_SLICE = 10_000;
const SLICES_MAX = 2_000;
/** Exceeds the distance from the start of SQLite's heap to this guest's constants. */
const HEAP_MARGIN: usize = 65_536;

const OUT = memory.data(4, 4);
const SLICES_LEFT = memory.data(4, 4);
const SCRATCH = memory.data(offsetof<Bytes>(), 4);

/** Prints `integrity_check: ok`, or the first problem. A damaged database is still served. */
export function startDatabase(): void {
  reserveOwnData();
  __wasm_call_ctors();
  // Lookaside would take 48 KiB for each connection.
  sqlite3__wasm_config_ii(CONFIG_LOOKASIDE, 0, 0);
  if (sqlite3_initialize() != SQLITE_OK || registerVfs() != SQLITE_OK) unreachable();
  // This connection stays open, so that the WAL outlives the clients' connections.
  if (sqlite3_open_v2(cString(DATABASE), OUT, OPEN_READWRITE_CREATE, 0) != SQLITE_OK) unreachable();
  const db = load<usize>(OUT);
  setPragma(db, "page_size", PAGE_BYTES);
  exec(db, "PRAGMA cache_size = 64");
  // A new database is created without a journal: only its first sector is not zero.
  if (databaseSize() == 0) exec(db, "PRAGMA journal_mode = OFF; PRAGMA journal_mode = WAL");
  shareDatabase();
  const line = changetype<Bytes>(SCRATCH);
  line.addText("integrity_check: ");
  addAnswer(line, db, "PRAGMA integrity_check(1)");
  consoleLine(line.at, line.length);
  line.clear();
  // Gives the WAL a new salt. Otherwise a client that repeats a lost commit byte for byte would
  // make the unacknowledged commits behind it valid.
  exec(db, "PRAGMA wal_checkpoint(TRUNCATE)");
  exec(db, "PRAGMA shrink_memory");
}

/** Returns 0 if memory is short. Other errors show in the connection's first statement. */
export function openConnection(): usize {
  let status = sqlite3_open_v2(cString(DATABASE), OUT, OPEN_READWRITE_CREATE, 0);
  const db = load<usize>(OUT);
  // The machine already holds the volume in memory, so a connection caches almost nothing.
  if (status == SQLITE_OK) status = exec(db, "PRAGMA cache_size = 2; PRAGMA cache_spill = 32");
  if (status == SQLITE_OK) status = exec(db, "PRAGMA shrink_memory");
  if (status == SQLITE_OK) status = setPragma(db, "max_page_count", databaseBytes() / PAGE_BYTES);
  const walPages = max<i64>(1, min(CHECKPOINT_PAGES, walBytes() / PAGE_BYTES / 2));
  if (status == SQLITE_OK) status = setPragma(db, "wal_autocheckpoint", walPages);
  if (status == SQLITE_NOMEM) {
    sqlite3_close_v2(db);
    return 0;
  }
  sqlite3_limit(db, LIMIT_EXPR_DEPTH, DEPTH_MAX);
  sqlite3_limit(db, LIMIT_TRIGGER_DEPTH, DEPTH_MAX);
  sqlite3_limit(db, LIMIT_LIKE_PATTERN_LENGTH, 10 * DEPTH_MAX);
  sqlite3_progress_handler(db, INSTRUCTIONS_PER_SLICE, spendSlice.index, 0);
  return db;
}

export function renewBudget(): void {
  store<i32>(SLICES_LEFT, SLICES_MAX);
}

export function exec(db: usize, sql: string): i32 {
  return sqlite3_exec(db, cString(sql), 0, 0, 0);
}

function spendSlice(_argument: usize): i32 {
  store<i32>(SLICES_LEFT, load<i32>(SLICES_LEFT) - 1);
  return <i32>(load<i32>(SLICES_LEFT) < 0);
}

/** This guest's static data lies where SQLite's heap begins. The first allocation covers it. */
function reserveOwnData(): void {
  const bytes = __data_end - ASC_MEMORY_BASE + HEAP_MARGIN;
  const at = malloc(bytes);
  if (at == 0 || at > <usize>ASC_MEMORY_BASE || at + bytes < __data_end) unreachable();
}

function setPragma(db: usize, name: string, value: i64): i32 {
  const sql = changetype<Bytes>(SCRATCH);
  sql.addText("PRAGMA ");
  sql.addText(name);
  sql.addText(" = ");
  sql.addInteger(value);
  sql.addText("\0");
  const status = sql.isCut ? SQLITE_NOMEM : sqlite3_exec(db, sql.at, 0, 0, 0);
  sql.clear();
  return status;
}

/** Adds the first value that a query returns, or its error. */
function addAnswer(line: Bytes, db: usize, sql: string): void {
  const isPrepared = sqlite3_prepare_v2(db, cString(sql), -1, OUT, 0) == SQLITE_OK;
  const statement = load<usize>(OUT);
  const hasRow = isPrepared && sqlite3_step(statement) == SQLITE_ROW;
  line.addLine(hasRow ? sqlite3_column_text(statement, 0) : sqlite3_errmsg(db));
  sqlite3_finalize(statement);
}
