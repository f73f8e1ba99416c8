// The services of queue.yml and retry.yml. Each has its bug unless FIXED is set.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from "node:fs";
import { createServer, request as httpRequest } from "node:http";
import { connect } from "node:net";
import { json, text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";

const { FIXED } = process.env;
/** Long enough that a crash always finds some work under way. */
const WORK_MS = 500;

async function redis(command) {
  const socket = connect(6379, "db");
  socket.write(`${command}\r\nQUIT\r\n`);
  return (await text(socket)).match(/tea-\d+/g) ?? [];
}

function serve(handle) {
  createServer(async (request, response) => {
    await handle(request, await text(request)).then(
      (body) => response.end(JSON.stringify(body)),
      () => response.writeHead(503).end(),
    );
  }).listen(8080);
}

const services = {
  api() {
    const token = `token-${randomUUID()}`;
    serve(async ({ method, url, headers }, body) => {
      if (url === "/login") process.stdout.write(`login with ${body} gives ${token}\n`);
      if (url === "/login") return { token };
      if (headers.authorization !== `Bearer ${token}`) throw new Error("no login");
      return redis(method === "POST" ? `RPUSH queue ${body}` : "SMEMBERS done");
    });
  },

  async worker() {
    for (; ; await sleep(200)) {
      const jobs = await redis("LRANGE queue 0 -1").catch(() => []);
      if (jobs.length === 0) continue;
      const done = sleep(WORK_MS).then(() => redis(`SADD done ${jobs.join(" ")}`));
      if (FIXED) await done;
      await redis(`LTRIM queue ${jobs.length} -1`);
    }
  },

  gateway() {
    serve(async ({ method }, item) => {
      const headers = FIXED ? { "idempotency-key": randomUUID() } : {};
      const send = async () => {
        const sent = httpRequest("http://orders:8080/", { method, headers }).end(item);
        const [reply] = await once(sent, "response");
        return json(reply);
      };
      for (; ; await sleep(2000)) {
        const reply = await send().catch(() => null);
        if (reply !== null) return reply;
      }
    });
  },

  orders() {
    serve(async ({ method, headers }, item) => {
      mkdirSync("/tmp/orders", { recursive: true });
      const read = (name) => readFileSync(`/tmp/orders/${name}`, "utf8");
      if (method === "GET") return readdirSync("/tmp/orders").map(read);
      writeFileSync(`/tmp/orders/${headers["idempotency-key"] ?? randomUUID()}`, item);
      return sleep(WORK_MS, {});
    });
  },
};

await services[process.argv[2]]();
