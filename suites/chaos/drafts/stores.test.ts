/** Which files of a volume a draft counts. */
import start from "@sqlite.org/sqlite-wasm";
import t from "tap";
import { placesOf, renderCounts } from "../../../chaos/drafts/stores.ts";
import type { Services } from "../../../harness/rig/services.ts";

const { oo1, capi } = await start();

function databaseWith(tables: readonly string[], change = "SELECT 1"): Buffer {
  const database = new oo1.DB();
  for (const table of tables) database.exec(`CREATE TABLE ${table} (text)`);
  database.exec(change);
  return Buffer.from(capi.sqlite3_js_db_export(database));
}

await t.test("sessions, and a SQLite file that holds only a log, are not counted", async (t) => {
  const files = new Map([
    ["main.db", databaseWith(["notes", "logs", "web_sessions"])],
    ["other.db", databaseWith(["_logs", "cache"])],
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
  const counts = await renderCounts(places, services, async () => undefined);
  t.equal(counts, "\n### read_main\n# @ignore web_sessions\nCOUNT app /data/main.db\n");
  const changed = await renderCounts(places, services, async () => {
    const insert = "INSERT INTO web_sessions VALUES ('talk')";
    files.set("main.db", databaseWith(["notes", "logs", "web_sessions"], insert));
  });
  t.notMatch(changed, "@ignore", "a table that the write changes is checked, whatever its name");
});
