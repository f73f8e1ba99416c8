/** Makes SQLite files without a program. */
import start from "@sqlite.org/sqlite-wasm";

/** The file that these statements leave. */
export async function sqliteFileOf(sql: string): Promise<Uint8Array> {
  const { capi, oo1 } = await start();
  const database = new oo1.DB().exec(sql);
  const bytes = capi.sqlite3_js_db_export(database);
  database.close();
  return bytes;
}
