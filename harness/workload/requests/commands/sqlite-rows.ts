/** Counts the rows in a copy of a SQLite database, in memory. */
import type { SqliteFiles } from "./sqlite-copy.ts";

/** A virtual table has no pages. Its rows are in ordinary tables, if they are in the file at all. */
const TABLES = `SELECT name FROM sqlite_schema
  WHERE type = 'table' AND rootpage > 0 AND name NOT GLOB 'sqlite_*'`;

/**
 * SQLite itself replays the log, or rolls back the journal.
 * @throws if the file is no database, or is damaged
 */
export async function rowsOfSqlite(files: SqliteFiles): Promise<ReadonlyMap<string, number>> {
  // Loaded here, since few files need it. A new instance has an empty file system.
  const { default: start } = await import("@sqlite.org/sqlite-wasm");
  const { capi, oo1, config } = await start();
  // It would print each error that it also throws, and each recovery.
  Object.assign(config, { warn: () => undefined });
  const contents = { "/db": files.database, "/db-journal": files.journal, "/db-wal": files.wal };
  for (const [name, bytes] of Object.entries(contents))
    if (bytes.length > 0) capi.sqlite3_js_posix_create_file(name, new Uint8Array(bytes));
  const database = new oo1.DB("/db", "c");
  try {
    // Otherwise the log needs shared memory, which this build lacks.
    database.exec("PRAGMA locking_mode = EXCLUSIVE");
    const names = database.selectValues(TABLES).map(String);
    // An index may need a collation that only the application has.
    const countOf = (name: string): unknown =>
      database.selectValue(`SELECT count(*) FROM "${name.replaceAll('"', '""')}" NOT INDEXED`);
    return new Map(names.map((name) => [name, Number(countOf(name))]));
  } finally {
    database.close();
  }
}
