// Pairs itself with the store at its first start, so the two volumes only work together.
import { randomUUID } from "node:crypto";
import { existsSync, readFileSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { setTimeout as sleep } from "node:timers/promises";

if (!existsSync("/keys/key")) writeFileSync("/keys/key", randomUUID(), { flush: true });
const headers = { key: readFileSync("/keys/key", "utf8") };
const ask = (path) => fetch(`http://store:9090${path}`, { method: "POST", headers });
while (!(await ask("/pair").catch(() => undefined))) await sleep(50);

createServer(async (request, response) => {
  const reply = await ask(request.url).catch(() => undefined);
  response.writeHead(reply?.status ?? 502).end(await reply?.text().catch(() => ""));
}).listen(8080);
