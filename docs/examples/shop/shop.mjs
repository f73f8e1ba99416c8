// POST /orders stores an order in Redis, and GET /orders lists them all.
import { createServer } from "node:http";
import { connect } from "node:net";
import { json, text } from "node:stream/consumers";

async function placeOrder(request) {
  const { item } = await json(request);
  const stored = redis("RPUSH", "orders", JSON.stringify({ item }));
  // The bug: the reply does not wait for the database. To fix it, use `await stored;` instead.
  stored.catch(() => undefined);
  return JSON.stringify({ item });
}

async function listOrders() {
  const reply = await redis("LRANGE", "orders", "0", "-1");
  return `[${reply.match(/^\{.*\}/gm) ?? ""}]`;
}

/** Sends one command on a new connection, so that the example needs no library. */
async function redis(...words) {
  const socket = connect(6379, "db").setTimeout(2000, () => socket.destroy(new Error("timeout")));
  const command = words.map((word) => `$${Buffer.byteLength(word)}\r\n${word}\r\n`).join("");
  socket.write(`*${words.length}\r\n${command}QUIT\r\n`);
  const reply = await text(socket);
  if (!/^[:*]/.test(reply)) throw new Error(reply);
  return reply;
}

createServer((request, response) => {
  (request.method === "POST" ? placeOrder(request) : listOrders()).then(
    (body) => response.writeHead(200, { "content-type": "application/json" }).end(body),
    () => response.writeHead(503).end(),
  );
}).listen(8080);

// As a container's first process, Node.js would otherwise ignore this signal.
process.on("SIGTERM", () => process.exit(0));
