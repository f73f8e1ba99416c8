/** Runs the quick columns of the service table on a generated shop. Needs a Docker engine. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { QUICK_FAULTS } from "../../harness/record/cells.ts";
import { packageRoot } from "../../harness/support/package-paths.ts";
import type { RunSummary } from "../../reports/ci/summary.ts";

/** It writes each order to every store. With LOSSY it replies without waiting for them. */
const SHOP = `const { text } = require("stream/consumers");
const stores = process.env.STORES.split(",");
const ask = (store, command) => {
  const socket = require("net").connect(6379, store).setTimeout(1000, () => socket.destroy(new Error()));
  socket.write(command + "\\r\\nQUIT\\r\\n");
  return text(socket).then((reply) => (/^[:*]/.test(reply) ? reply : Promise.reject(new Error())));
};
async function handle(request) {
  if (request.method === "GET") return ask(stores[0], "LRANGE orders 0 -1");
  const order = await text(request);
  const stored = Promise.all(stores.map((store) => ask(store, "RPUSH orders " + order)));
  await (process.env.LOSSY === "true" ? void stored.catch(() => {}) : stored);
}
require("http").createServer((request, reply) => {
  handle(request).then((body) => reply.end(body), () => reply.writeHead(503).end());
}).listen(8080);
process.on("SIGTERM", () => process.exit(0));`;

const REQUESTS = `# @name write
POST http://shop:8080/orders

order-{{id}}

###
# @name read
GET http://shop:8080/orders
`;

function composeFile(count: number, isLossy: boolean): string {
  const stores = Array.from({ length: count - 1 }, (_, index) => `store${index + 1}`);
  const store = {
    image: "redis:7.2-alpine",
    command: "redis-server --appendonly yes --appendfsync always --protected-mode no",
    restart: "always",
  };
  const shop = {
    image: "node:24-slim",
    command: "node /shop.cjs",
    volumes: ["./shop.cjs:/shop.cjs:ro"],
    environment: { STORES: stores.join(), LOSSY: String(isLossy) },
    depends_on: stores,
    restart: "always",
  };
  return JSON.stringify({
    services: { shop, ...Object.fromEntries(stores.map((it) => [it, store])) },
  });
}

/** Runs the quick columns, with its HTML report, on a shop and its stores. */
export async function runShopTable(services: number, isLossy: boolean, ...moreFlags: string[]) {
  const cwd = mkdtempSync(join(tmpdir(), "faultline-bench-"));
  try {
    writeFileSync(join(cwd, "compose.yml"), composeFile(services, isLossy));
    writeFileSync(join(cwd, "shop.cjs"), SHOP);
    writeFileSync(join(cwd, "requests.http"), REQUESTS);
    const cells = QUICK_FAULTS.map((fault) => `${fault}/*`);
    const flags = "--system compose.yml --workload ./requests.http --reporter html".split(" ");
    const args = [join(packageRoot(), "harness/cli/bin.js"), "run", ...cells, ...flags];
    const env = { NODE_OPTIONS: undefined };
    const { stdout, stderr } = await execa(process.execPath, [...args, ...moreFlags], {
      cwd,
      env,
      reject: false,
    });
    const text = readFileSync(join(cwd, ".faultline/summary.json"), "utf8");
    return {
      summary: JSON.parse(text) as RunSummary,
      stdout,
      stderr,
    };
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}
