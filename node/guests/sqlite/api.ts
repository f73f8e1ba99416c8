/** The part of SQLite's C interface that this guest uses: https://sqlite.org/c3ref/intro.html */

export const SQLITE_OK = 0;
export const SQLITE_BUSY = 5;
export const SQLITE_NOMEM = 7;
export const SQLITE_INTERRUPT = 9;
export const SQLITE_FULL = 13;
export const SQLITE_NOTFOUND = 12;
export const SQLITE_CANTOPEN = 14;
export const SQLITE_ROW = 100;
export const SQLITE_DONE = 101;
export const SQLITE_INTEGER = 1;
export const SQLITE_NULL = 5;

@external("sqlite", "__wasm_call_ctors")
export declare function __wasm_call_ctors(): void;
@external("sqlite", "malloc")
export declare function malloc(bytes: usize): usize;
@external("sqlite", "realloc")
export declare function realloc(at: usize, bytes: usize): usize;
@external("sqlite", "free")
export declare function free(at: usize): void;
@external("sqlite", "sqlite3__wasm_config_ii")
export declare function sqlite3__wasm_config_ii(option: i32, first: i32, second: i32): i32;
@external("sqlite", "sqlite3_initialize")
export declare function sqlite3_initialize(): i32;
@external("sqlite", "sqlite3_vfs_register")
export declare function sqlite3_vfs_register(vfs: usize, isDefault: i32): i32;
@external("sqlite", "sqlite3_open_v2")
export declare function sqlite3_open_v2(name: usize, out: usize, flags: i32, vfs: usize): i32;
@external("sqlite", "sqlite3_close_v2")
export declare function sqlite3_close_v2(db: usize): i32;
@external("sqlite", "sqlite3_limit")
export declare function sqlite3_limit(db: usize, limit: i32, value: i32): i32;
@external("sqlite", "sqlite3_progress_handler")
export declare function sqlite3_progress_handler(
  db: usize,
  every: i32,
  call: u32,
  arg: usize,
): void;
@external("sqlite", "sqlite3_exec")
export declare function sqlite3_exec(
  db: usize,
  sql: usize,
  call: u32,
  arg: usize,
  error: usize,
): i32;
@external("sqlite", "sqlite3_get_autocommit")
export declare function sqlite3_get_autocommit(db: usize): i32;
@external("sqlite", "sqlite3_extended_errcode")
export declare function sqlite3_extended_errcode(db: usize): i32;
@external("sqlite", "sqlite3_errmsg")
export declare function sqlite3_errmsg(db: usize): usize;
@external("sqlite", "sqlite3_interrupt")
export declare function sqlite3_interrupt(db: usize): void;
@external("sqlite", "sqlite3_prepare_v2")
export declare function sqlite3_prepare_v2(
  db: usize,
  sql: usize,
  bytes: i32,
  out: usize,
  tail: usize,
): i32;
@external("sqlite", "sqlite3_bind_parameter_count")
export declare function sqlite3_bind_parameter_count(statement: usize): i32;
@external("sqlite", "sqlite3_bind_text")
export declare function sqlite3_bind_text(
  statement: usize,
  index: i32,
  at: usize,
  bytes: i32,
  free: u32,
): i32;
@external("sqlite", "sqlite3_step")
export declare function sqlite3_step(statement: usize): i32;
@external("sqlite", "sqlite3_finalize")
export declare function sqlite3_finalize(statement: usize): i32;
@external("sqlite", "sqlite3_column_count")
export declare function sqlite3_column_count(statement: usize): i32;
@external("sqlite", "sqlite3_column_type")
export declare function sqlite3_column_type(statement: usize, column: i32): i32;
@external("sqlite", "sqlite3_column_int64")
export declare function sqlite3_column_int64(statement: usize, column: i32): i64;
@external("sqlite", "sqlite3_column_text")
export declare function sqlite3_column_text(statement: usize, column: i32): usize;
@external("sqlite", "sqlite3_column_bytes")
export declare function sqlite3_column_bytes(statement: usize, column: i32): i32;
