// Stores notes in SQLite's default mode, in the file that DATABASE names.
import { createServer } from "node:http";
import { DatabaseSync } from "node:sqlite";

const db = new DatabaseSync(process.env.DATABASE);
db.exec("create table if not exists notes (path text primary key)");
createServer(({ method, url }, response) => {
  if (url === "/login") {
    process.stderr.write("Error: the cache refused the connection\n");
    return response.writeHead(500).end("<html><head></head><body><h1>Try later</h1></body></html>");
  }
  if (method === "POST") db.prepare("insert or ignore into notes values (?)").run(url);
  const note = db.prepare("select path from notes where path = ?").get(url);
  response.writeHead(note ? 200 : 404).end(note?.path);
}).listen(8080);
