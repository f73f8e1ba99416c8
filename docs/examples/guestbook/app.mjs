// A guest book. POST /entries signs it, and GET /entries/<id> returns one entry.
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import pg from "pg";

// Without the timeouts, a request would wait for ever for a database whose host has lost power.
const pool = new pg.Pool({ max: 4, connectionTimeoutMillis: 5000, query_timeout: 5000 });
// The pool drops an idle connection that breaks. Without a listener, that would end the process.
pool.on("error", () => undefined);

async function handle(request) {
  if (request.method === "POST" && request.url === "/entries") {
    const { name } = await json(request);
    const added = await pool.query("INSERT INTO entries (name) VALUES ($1) RETURNING id", [name]);
    return [201, { id: added.rows[0].id, name }];
  }
  const [, id = "0"] = /^\/entries\/(\d{1,18})$/.exec(request.url) ?? [];
  const { rows } = await pool.query("SELECT id, name FROM entries WHERE id = $1", [id]);
  return rows.length === 0 ? [404, { error: "no such entry" }] : [200, rows[0]];
}

createServer(async (request, response) => {
  const [status, body] = await handle(request).catch(({ message }) => [503, { error: message }]);
  response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
}).listen(8080);
