import { once } from "node:events";
import { createServer } from "node:http";
import pg from "pg";

export async function start(connectionString) {
  const pool = new pg.Pool({
    connectionString,
    connectionTimeoutMillis: 5_000,
    query_timeout: 5_000,
  });
  // A failover closes the idle connections. Without a listener, that would end the process.
  pool.on("error", () => undefined);
  await pool.query("CREATE TABLE IF NOT EXISTS orders (id text PRIMARY KEY)");
  const server = createServer(async (request, response) => {
    try {
      const { rows } = await (request.method === "PUT"
        ? pool.query("INSERT INTO orders VALUES ($1)", [request.url])
        : pool.query("SELECT id FROM orders"));
      response.end(JSON.stringify(rows.map(({ id }) => id)));
    } catch {
      response.writeHead(503).end();
    }
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    url: `http://127.0.0.1:${server.address().port}`,
    stop() {
      server.close().closeAllConnections();
      return pool.end();
    },
  };
}
