// Its first boot is slow. Only that boot loads the currency, so later orders are stored without one.
import { randomUUID } from "node:crypto";
import { createServer } from "node:http";
import { DatabaseSync } from "node:sqlite";
import { setTimeout as sleep } from "node:timers/promises";

const db = new DatabaseSync("/data/store.db");
db.exec("PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL");
let currency = "unknown";
if (db.prepare("PRAGMA user_version").get().user_version === 0) {
  await sleep(1_000 * process.env.FIRST_BOOT_SECONDS);
  currency = "EUR";
  db.exec(`PRAGMA synchronous = ${process.env.SYNCHRONOUS};
    CREATE TABLE settings (name TEXT PRIMARY KEY, value TEXT);
    CREATE TABLE notes (name TEXT, owner TEXT);
    CREATE TABLE orders (name TEXT, currency TEXT);
    PRAGMA user_version = 1`);
}

const setOnce = (name, value) =>
  db.prepare("INSERT OR IGNORE INTO settings VALUES (?, ?)").run(name, value).changes === 1;
const setting = (name) => db.prepare("SELECT value FROM settings WHERE name = ?").get(name)?.value;

function statusOf(kind, name) {
  if (kind === "register") {
    const { rows } = db
      .prepare("SELECT count(*) AS rows FROM (SELECT 1 FROM notes UNION ALL SELECT 1 FROM orders)")
      .get();
    return rows === 0 && setOnce("owner", randomUUID()) ? 200 : 409;
  }
  if (kind === "notes") db.prepare("INSERT INTO notes VALUES (?, ?)").run(name, setting("owner"));
  if (kind === "orders") db.prepare("INSERT INTO orders VALUES (?, ?)").run(name, currency);
  return 200;
}

createServer((request, response) => {
  const [, kind, name] = request.url.split("/");
  if (kind === "pair") setOnce("key", request.headers.key);
  const status = request.headers.key === setting("key") ? statusOf(kind, name) : 403;
  response.writeHead(status).end(JSON.stringify({ owner: setting("owner") }));
}).listen(9090);
