/** Measures the tables in a copy of a SQLite database, in memory. */
import { setImmediate } from "node:timers/promises";
import type { Database, PreparedStatement, Sqlite3Static } from "@sqlite.org/sqlite-wasm";
import type { Look, TableLook } from "./look.ts";
import type { SqliteFiles } from "./sqlite-copy.ts";
import { Tally } from "./tally.ts";

/** A virtual table has no pages. Its rows are in ordinary tables, if they are in the file at all. */
const TABLES = `SELECT name FROM sqlite_schema
  WHERE type = 'table' AND rootpage > 0 AND name NOT GLOB 'sqlite_*'`;
/** A column that is computed at each read may need a function that only the application has. */
const STORED_COLUMNS = "SELECT name FROM pragma_table_xinfo(?) WHERE hidden <> 2";
/** The header's field for the encoding, which is 2 or 3 for UTF-16. */
const ENCODING_AT = 59;
/** The clients of the workload run between two turns. */
const ROWS_PER_TURN = 1_000;

type ColumnCalls = Record<
  `sqlite3_column_${"type" | "double" | "text" | "bytes"}`,
  (statement: unknown, column: number) => number
>;

/**
 * SQLite itself replays the log, or rolls back the journal.
 * @throws if the file is no database, or is damaged
 */
export async function lookAtSqlite(files: SqliteFiles): Promise<Look> {
  if ([2, 3].includes(files.database[ENCODING_AT] ?? 0) && files.database.indexOf("SQLite") === 0)
    throw new Error("COUNT cannot read its encoding, UTF-16. Use EXEC with sqlite3 instead");
  // Loaded here, since few files need it. A new instance has an empty file system.
  const { default: start } = await import("@sqlite.org/sqlite-wasm");
  const sqlite = await start();
  const { capi, oo1, config, wasm } = sqlite;
  // It would print each error that it also throws, and each recovery.
  Object.assign(config, { warn: () => undefined });
  const contents = { "/db": files.database, "/db-journal": files.journal, "/db-wal": files.wal };
  for (const [name, bytes] of Object.entries(contents))
    if (bytes.length > 0)
      capi.sqlite3_js_posix_create_file(
        name,
        new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length),
      );
  const database = new oo1.DB("/db", "c");
  try {
    // Otherwise the log needs shared memory, which this build lacks.
    database.exec("PRAGMA locking_mode = EXCLUSIVE");
    // Only the application has its own collations. A scan needs their names, but compares nothing.
    const addCollation = (_context: number, _database: number, _encoding: number, at: number) => {
      const name = wasm.cstrToJs(at) ?? "";
      capi.sqlite3_create_collation_v2(database, name, capi.SQLITE_UTF8, 0, () => 0, 0);
    };
    capi.sqlite3_collation_needed(database, 0, wasm.installFunction("v(ppip)", addCollation));
    const look = new Map<string, TableLook>();
    for (const name of database.selectValues(TABLES).map(String))
      look.set(name, await lookAtTable(sqlite, database, name));
    return look;
  } finally {
    database.close();
  }
}

async function lookAtTable(
  sqlite: Sqlite3Static,
  database: Database,
  table: string,
): Promise<TableLook> {
  const quoted = (name: string): string => `"${name.replaceAll('"', '""')}"`;
  const columns = database.selectValues(STORED_COLUMNS, [table]).map(String);
  const tally = new Tally();
  for (const column of columns) tally.figuresOf(column);
  const rows = database.prepare(
    `SELECT ${columns.map(quoted).join()} FROM ${quoted(table)} NOT INDEXED`,
  );
  const cellAt = cellReaderOf(sqlite, rows);
  for (let row = 0; rows.step(); row += 1) {
    tally.addRow(columns.map((column, index) => [column, cellAt(index)]));
    if (row % ROWS_PER_TURN === 0) await setImmediate();
  }
  rows.finalize();
  return tally.look;
}

/** Reads numbers and texts without the library's wrappers, which take most of a look's time. */
function cellReaderOf({ capi, wasm }: Sqlite3Static, rows: PreparedStatement) {
  const calls = wasm.exports as ColumnCalls;
  const { pointer } = rows;
  const decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  return (column: number): unknown => {
    const type = calls.sqlite3_column_type(pointer, column);
    if (type === capi.SQLITE_NULL) return null;
    if (type === capi.SQLITE_BLOB) return rows.get(column);
    if (type !== capi.SQLITE_TEXT) {
      const number = calls.sqlite3_column_double(pointer, column);
      return Math.abs(number) <= Number.MAX_SAFE_INTEGER ? number : rows.get(column);
    }
    const start = calls.sqlite3_column_text(pointer, column);
    const end = start + calls.sqlite3_column_bytes(pointer, column);
    return decoder.decode(wasm.heap8u().subarray(start, end));
  };
}
