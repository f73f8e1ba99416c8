/** A project whose services log a login's token and password, and a search of its results. */
import { readdirSync, readFileSync } from "node:fs";
import { join, relative } from "node:path";
import type { Test } from "tap";
import { faultline, type Running } from "./command.ts";

const TOKEN = "tk5f0c9a7e41d2b8c6";
const PASSWORD = "Vx73qL9mWp2z";

/** It logs the token before its reply, so no process of Faultline can know it by then. */
const API = `const net = require("node:net");
const ask = (command) => new Promise((resolve) => {
  const socket = net.connect(6379, "db").setTimeout(5000, () => socket.destroy());
  socket.on("error", () => {}).on("close", () => resolve("-"));
  socket.on("data", (reply) => (resolve(String(reply)), socket.destroy())).write(command + "\\r\\n");
});
require("node:http").createServer(async ({ method, url }, response) => {
  console.log(method, url);
  const [path] = url.split("?");
  if (path === "/login") {
    console.log("issued ${TOKEN}");
    return response.end(JSON.stringify({ token: "${TOKEN}" }));
  }
  if (path.startsWith("/down/")) return response.writeHead(503).end("no " + url);
  if (path.startsWith("/refused/")) return response.writeHead(400).end("##[warning]no " + url);
  const reply = await ask(method === "POST" ? "SET " + path + " 1" : "EXISTS " + path);
  const status = reply.startsWith("-") ? 503 : reply.startsWith(":0") ? 404 : 200;
  response.writeHead(status).end(status === 200 ? path : "error at " + url);
}).listen(8080);`;

const SERVICES = {
  api: {
    image: "node:24-slim",
    command: "node /api.cjs",
    init: true,
    restart: "always",
    expose: [8080],
    volumes: ["./api.cjs:/api.cjs:ro"],
    depends_on: ["db"],
  },
  db: {
    image: "redis:7.2-alpine",
    command: "redis-server --protected-mode no --appendonly yes --appendfsync always",
    restart: "always",
    volumes: ["db:/data"],
  },
};

/** @param path of the writes: `items` works, `down` replies with 503, and `refused` with 400 */
export function startPlanted(t: Test, line: string, path = "items"): Running & { out: string } {
  const url = `http://api:8080/${path}/{{id}}?t={{setup.response.body.token}}`;
  const cwd = t.testdir({
    "api.cjs": API,
    "compose.yml": JSON.stringify({ services: SERVICES, volumes: { db: {} } }),
    "http-client.private.env.json": JSON.stringify({ local: { password: PASSWORD } }),
    "requests.http": `### setup\nPOST http://api:8080/login?password={{password}}\n
### write\nPOST ${url}\n\n### read\nGET ${url}\n`,
  });
  const running = faultline(`${line} --workload ./requests.http --out results`, cwd);
  t.teardown(() => running.stop());
  return { ...running, out: join(cwd, "results") };
}

/** Asserts that the log with the token was saved, and that no file or output has a secret. */
export async function assertHidden(
  t: Test,
  { ended, out }: ReturnType<typeof startPlanted>,
  status: number,
): Promise<void> {
  const { exitCode, stdout, stderr } = await ended;
  t.equal(exitCode, status, "exit status", { stdout, stderr });
  const files = readdirSync(out, { recursive: true, withFileTypes: true })
    .filter((entry) => entry.isFile())
    .map(({ parentPath, name }) => join(parentPath, name))
    .map((path) => [relative(out, path), readFileSync(path, "utf8")] as const);
  const having = (text: string): string[] =>
    [...files, ["the output", stdout + stderr] as const].flatMap(([name, content]) =>
      content.includes(text) ? name : [],
    );
  t.strictSame([...having(TOKEN), ...having(PASSWORD)], [], "no file has a secret");
  t.ok(having("issued [secret]").length > 0, "the log was saved");
  t.notMatch(stdout + stderr, "##[", "no command of a CI runner");
}

/** Presses Ctrl-C once the output matches, and asserts that the command ends soon, with a record. */
export async function interruptAt(t: Test, running: Running, line: RegExp): Promise<void> {
  await running.prints(line, 600_000);
  const began = performance.now();
  running.signal("SIGINT");
  const { exitCode, stdout, stderr } = await running.ended;
  const tookMs = Math.round(performance.now() - began);
  t.equal(exitCode, 130, "exit status", { stdout, stderr });
  // Docker takes most of it to remove the containers. The first write is retried for 120 s.
  t.ok(tookMs < 45_000, `it ended after ${tookMs} ms`, { stderr });
}
