// A guest book. POST /entries signs it, and queues a thank-you card for the guest.
// GET /entries/<id> returns one entry. GET /entries?name=… and GET /cards?name=… find a guest's.
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import pg from "pg";

// Without the timeouts, a request would wait for ever for a database whose host has lost power.
const pool = new pg.Pool({ max: 4, connectionTimeoutMillis: 5000, query_timeout: 5000 });
// The pool drops an idle connection that breaks. Without a listener, that would end the process.
pool.on("error", () => undefined);

const ADD_ENTRY = "INSERT INTO entries (name) VALUES ($1) RETURNING id";
const ADD_CARD = "INSERT INTO cards (name) VALUES ($1)";

// One statement stores both rows, or neither. TRANSACTION=off plants a bug: it commits them in turn.
async function sign(name) {
  if (process.env.TRANSACTION !== "off")
    return pool.query(`WITH card AS (${ADD_CARD}) ${ADD_ENTRY}`, [name]);
  const added = await pool.query(ADD_ENTRY, [name]);
  await pool.query(ADD_CARD, [name]);
  return added;
}

async function handle(request) {
  if (request.method === "POST" && request.url === "/entries") {
    const { name } = await json(request);
    const added = await sign(name);
    return [201, { id: added.rows[0].id, name }];
  }
  const [, table, name] = /^\/(entries|cards)\?name=(.*)$/.exec(request.url) ?? [];
  if (table !== undefined) {
    const query = `SELECT id, name FROM ${table} WHERE name = $1`;
    return [200, (await pool.query(query, [decodeURIComponent(name)])).rows];
  }
  const [, id = "0"] = /^\/entries\/(\d{1,18})$/.exec(request.url) ?? [];
  const { rows } = await pool.query("SELECT id, name FROM entries WHERE id = $1", [id]);
  return rows.length === 0 ? [404, { error: "no such entry" }] : [200, rows[0]];
}

createServer(async (request, response) => {
  const [status, body] = await handle(request).catch(({ message }) => [503, { error: message }]);
  response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
}).listen(8080);
