/** Which files of a volume a draft counts, and which tables may lose rows. */
import start from "@sqlite.org/sqlite-wasm";
import t from "tap";
import { allowingExpiry, placesOf } from "../../../chaos/drafts/stores.ts";
import type { Services } from "../../../harness/rig/services.ts";

const { oo1, capi } = await start();

function databaseWith(...tables: readonly string[]): Buffer {
  const database = new oo1.DB();
  for (const table of tables) database.exec(`CREATE TABLE ${table} (text)`);
  return Buffer.from(capi.sqlite3_js_db_export(database));
}

await t.test("a SQLite file is counted unless it holds only a log", async (t) => {
  const files = new Map([
    ["main.db", databaseWith("notes", "logs")],
    ["other.db", databaseWith("_logs", "cache")],
    ["text.db", Buffer.from("no database")],
  ]);
  const services: Services = {
    run: async () => ({ error: "has no shell" }),
    async inspect({ path }) {
      const bytes = files.get(path.replace("/data/", ""));
      return bytes === undefined ? { kind: "absent" } : { kind: "file", bytes };
    },
  };
  const volume = { service: "app", path: "/data" };
  const stored = [...files.keys()].map((file) => ({ ...volume, file }));
  const places = await placesOf({ servers: [], volumes: [volume] }, services, stored, stored);
  t.same(places, [{ service: "app", path: "/data/main.db" }]);
});

await t.test("only sessions, a cache or a log may lose rows without the user's consent", (t) => {
  const text = "### read_db\nCOUNT db\n";
  const allowing = (tables: string): string =>
    allowingExpiry(text, "read_db", `Add this line:\n# @allow loss ${tables}\n See the manual.`);
  t.equal(allowing("user_sessions"), "### read_db\n# @allow loss user_sessions\nCOUNT db\n");
  t.equal(allowing("cache orders"), text);
  t.equal(allowingExpiry(text, "read_db", "Correct the path."), text);
  t.end();
});
