// A store of notes, and an application in front of it. BUG names the mistake that they make.
import { lookup } from "node:dns/promises";
import { appendFile, readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { text } from "node:stream/consumers";

const { BUG, ROLE } = process.env;
const FILE = "/data/notes";
/** So that a few notes use up a block of the disk. */
const PADDING = " ".repeat(500);
/** Long enough that a busy machine alone triggers none of the bugs. */
const TIMEOUT_MS = 10_000;
/**
 * The store takes a moment to start, as a database does. `connects-once` shows only if the
 * application's first request comes earlier, also on a busy machine.
 */
const START_MS = BUG === "connects-once" ? 6_000 : 500;

function serve(handle) {
  createServer((request, reply) => {
    handle(request).then(
      (body) => reply.end(body),
      (error) => reply.writeHead(503).end(error.message),
    );
  }).listen(8080);
}

async function store(request) {
  if (request.method === "GET") return readFile(FILE, { encoding: "utf8", flag: "a+" });
  const line = `\n${await text(request)}${PADDING}`;
  try {
    // Concurrent writes share a sync, so a slow disk does not build up a queue.
    await appendFile(FILE, line, { flush: BUG !== "no-fsync" });
  } catch (error) {
    if (BUG !== "ignores-errors") throw error;
  }
  return "";
}

async function ask(host, method, body) {
  const signal = AbortSignal.timeout(TIMEOUT_MS);
  const reply = await fetch(`http://${host}:8080/`, { method, body, signal });
  if (!reply.ok) throw new Error(await reply.text());
  return reply.text();
}

async function application() {
  const host = BUG === "resolves-once" ? (await lookup("store", 4)).address : "store";
  const firstError = await ask(host, "GET").then(
    () => null,
    (error) => error,
  );
  serve(async (request) => {
    if (BUG === "connects-once" && firstError !== null) throw firstError;
    const body = request.method === "GET" ? undefined : await text(request);
    return ask(host, request.method, body).catch((error) => {
      if (BUG !== "crashes") throw error;
      process.stderr.write("Error: the store is gone\n");
      process.exit(1);
    });
  });
}

process.on("SIGTERM", () => process.exit(0));
if (ROLE === "store") setTimeout(() => serve(store), START_MS);
else await application();
