// Hashes a password, which blocks the server, and then commits twice. A crash at a random instant
// nearly always hits the hashing, and so misses the bug.
import { pbkdf2Sync } from "node:crypto";
import { createServer } from "node:http";
import { DatabaseSync } from "node:sqlite";

const HASH_MS = 150;

const db = new DatabaseSync("/data/logins.db");
db.exec(`PRAGMA journal_mode = WAL; PRAGMA synchronous = FULL;
  CREATE TABLE IF NOT EXISTS users (name TEXT PRIMARY KEY);
  CREATE TABLE IF NOT EXISTS passwords (name TEXT PRIMARY KEY, hash BLOB);`);

function register(name) {
  let hash = name;
  for (const end = performance.now() + HASH_MS; performance.now() < end; )
    hash = pbkdf2Sync(hash, name, 1_000, 32, "sha256");
  db.prepare("INSERT INTO users VALUES (?)").run(name);
  db.prepare("INSERT INTO passwords VALUES (?, ?)").run(name, hash);
}

createServer((request, response) => {
  const [, table, name = ""] = request.url.split("/");
  if (table !== "users" && table !== "passwords") return response.writeHead(404).end();
  if (request.method === "POST") register(name);
  const row = db.prepare(`SELECT name FROM ${table} WHERE name = ?`).get(name);
  return response.writeHead(row === undefined ? 404 : 200).end(row?.name);
}).listen(8080);
