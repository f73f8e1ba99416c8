/** Time and memory of the quick columns of the service table. Needs a Docker engine, and Linux for the memory. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { QUICK_FAULTS } from "../../../harness/record/cells.ts";
import { packageRoot } from "../../../harness/support/package-paths.ts";
import type { RunSummary } from "../../../reports/ci/summary.ts";
import type { Bench } from "./bench.ts";
import { atMost } from "./compose.ts";
import { fact, type Row } from "./row.ts";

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
/** Prints the process's peak resident memory, in KiB. */
const PEAK = `--import=data:text/javascript,process.on("exit",()=>console.error("peak",process.resourceUsage().maxRSS))`;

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
    const args = [PEAK, join(packageRoot(), "harness/cli/bin.js"), "run", ...cells, ...flags];
    const env = { NODE_OPTIONS: undefined };
    const { stdout, stderr, durationMs } = await execa(process.execPath, [...args, ...moreFlags], {
      cwd,
      env,
      reject: false,
    });
    const text = readFileSync(join(cwd, ".faultline/summary.json"), "utf8");
    const peakMB = Number(/^peak (\d+)$/m.exec(stderr)?.[1]) * 1.024e-3;
    return {
      summary: JSON.parse(text) as RunSummary,
      stdout,
      stderr,
      seconds: durationMs / 1_000,
      peakMB,
    };
  } finally {
    rmSync(cwd, { recursive: true, force: true });
  }
}

export async function serviceTable(bench: Bench): Promise<readonly Row[]> {
  const run = (services: number, isLossy: boolean): ReturnType<typeof runShopTable> => {
    bench.say(`service-table: ${services} services${isLossy ? ", losing orders" : ""}`);
    return runShopTable(services, isLossy);
  };
  const all = [await run(3, false), await run(3, true), await run(6, false)] as const;
  const [three, lossy, six] = all;
  const found = all.map(({ summary }) => `${summary.verdict} of ${summary.runs.length}`).join(", ");
  const target = "pass of 15, fail of 15, pass of 30";
  return [
    fact("Verdicts and cells", found, { target, isMet: found === target }),
    atMost("Table of three services, seconds", three.seconds, 240),
    atMost("Table of three services that lose orders, seconds", lossy.seconds, 240),
    atMost("Time for six services, against three", six.seconds / three.seconds, 2),
    atMost("Peak memory of the harness, MB", Math.max(...all.map(({ peakMB }) => peakMB)), 400),
  ];
}
