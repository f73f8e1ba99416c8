/** One node of a replicated store with switchable bugs. Peers and clients send lines of JSON. */
import { randomUUID } from "node:crypto";
import { connect, createServer, type Socket } from "node:net";
import { createInterface } from "node:readline";
import { PORT, type Settings } from "./bugs.ts";
import { Log } from "./log.ts";
import { type Message, Raft } from "./raft.ts";

const HEARTBEAT_MS = 40;
const BACKLOG_MAX = 4 * 2 ** 20;

interface Request {
  readonly n: number;
  readonly op: "role" | "read" | "write" | "copy";
  readonly key: string;
  readonly value: string;
  readonly keys: readonly string[];
}

const settings = JSON.parse(process.argv[2] ?? "") as Settings;
const peers = new Map<string, Socket>();

function dial(name: string, host: string): void {
  const socket = connect({ host, port: PORT, noDelay: true }, () => peers.set(name, socket));
  socket.resume().on("error", () => undefined);
  socket.on("close", () => {
    peers.delete(name);
    setTimeout(dial, HEARTBEAT_MS, name, host);
  });
}

const log = new Log(settings.bug);
await log.recover();
const raft = new Raft(settings, log, (to, message) => {
  const socket = peers.get(to);
  if (socket !== undefined && socket.writableLength < BACKLOG_MAX)
    socket.write(`${JSON.stringify(message)}\n`);
});

function serve({ op, key, value, keys }: Request, reply: (result: unknown) => void): void {
  if (op === "role") reply(raft.role());
  else if (op === "read") reply(raft.read(key));
  else if (op === "copy") reply(keys.map((it) => raft.data.get(it) ?? null));
  else if (!raft.write({ id: randomUUID(), key, value }, () => reply(true))) reply(undefined);
}

createServer({ noDelay: true }, (socket) => {
  const lines = createInterface({ input: socket }).on("error", () => socket.destroy());
  lines.on("line", (line) => {
    let input: Message | Request;
    try {
      input = JSON.parse(line) as Message | Request;
    } catch {
      // A cut link has dropped a part of the stream.
      socket.destroy();
      return;
    }
    if ("type" in input) raft.receive(input);
    else {
      const { n } = input;
      serve(input, (result) => socket.write(`${JSON.stringify({ n, result })}\n`));
    }
  });
  socket.on("error", () => undefined);
}).listen(PORT, settings.address);

for (const [name, host] of Object.entries(settings.peers)) dial(name, host);
setInterval(() => raft.tick(), HEARTBEAT_MS);
