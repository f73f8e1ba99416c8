// A careless application: it logs its secrets, and writes into its mounts.
import { readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { connect } from "node:net";
import { hostname } from "node:os";
import pg from "pg";

const { DATABASE_URL, LICENCE, QUERIES } = process.env;
process.stdout.write(`using ${DATABASE_URL} under ${LICENCE}\n`);
process.stdout.write(`first upload: ${readFileSync("/uploads/first.txt")}`);
writeFileSync(`/uploads/${hostname()}.txt`, "");
writeFileSync("/last-start.txt", hostname());
const pool = new pg.Pool({ connectionString: DATABASE_URL, max: 1 });
pool.on("error", () => undefined);

const routes = {
  "/add": () => pool.query("INSERT INTO orders DEFAULT VALUES").then(() => "added"),
  "/count": async () => (await pool.query("SELECT count(*) FROM orders")).rows[0].count,
  "/caller": async () => (await pool.query("SELECT inet_client_addr() AS a")).rows[0].a,
  async "/orders"() {
    for (let count = 0; count < Number(QUERIES); count += 1) await pool.query("SELECT 1");
    return "ok";
  },
  "/reach": ({ searchParams: query }) =>
    new Promise((resolve) => {
      const socket = connect(query.get("port"), query.get("host"), () => resolve("reached"));
      socket.on("error", ({ code }) => resolve(code)).end();
    }),
};

createServer((request, response) => {
  const url = new URL(request.url, "http://app");
  Promise.resolve(routes[url.pathname]?.(url)).then(
    (body) => response.writeHead(body === undefined ? 404 : 200).end(body),
    () => response.writeHead(500).end(),
  );
}).listen(8080, () => writeFileSync("/tmp/ready", ""));
