/**
 * A peer without the cluster's secret changes nothing in a serving cluster, and costs its clients
 * at most one operation. Under load, every listening address gets random bytes and frames, foreign
 * and oversized handshakes (hellos), requests from a web page's origin, and slow and silent
 * connections. The history and the hosts' events are then checked.
 */
import { randomBytes, randomInt } from "node:crypto";
import { mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { connect, type Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import t from "tap";
import { WebSocket } from "ws";
import { startCluster } from "../../../chaos/index.ts";
import { listeningIn } from "../../../harness/bed/local/leftovers.ts";
import { operationsOf } from "../../../harness/check/shared/operations.ts";
import { readHistory } from "../../../harness/record/reader.ts";

const FRAMES = 10_000;
/** With more connections at once, a server drops some unread. */
const FRAMES_AT_ONCE = 12;
const SILENT = 1_000;
/**
 * Toxiproxy's API and the VM's port are not protected by the secret, and the harness's reserved
 * port serves nothing.
 */
const NOT_GUARDED = new Set(["8474", "6379", "7009"]);

t.setTimeout(900_000);
const out = mkdtempSync(join(tmpdir(), "faultline-hostile-"));
t.teardown(() => rmSync(out, { recursive: true, force: true }));

/** Opens a TCP connection. Resolves when the server closes it, or after 3 s of silence. */
function dial(address: string, then: (socket: Socket) => void): Promise<void> {
  const [host = "", port] = address.split(":");
  return new Promise((resolve) => {
    const socket = connect({ host, port: Number(port) }, () => then(socket));
    // With an unread reply, the socket would neither close nor keep this process alive.
    socket.resume();
    socket.setTimeout(3_000, () => socket.destroy());
    socket.on("error", () => undefined);
    socket.on("close", () => resolve());
  });
}

function upgrade(
  address: string,
  options: { readonly origin?: string },
  then: (socket: WebSocket) => void,
): Promise<void> {
  return new Promise((resolve) => {
    const socket = new WebSocket(`ws://${address}/`, { ...options, handshakeTimeout: 3_000 });
    const timer = setTimeout(() => socket.terminate(), 3_000);
    socket.on("open", () => then(socket));
    socket.on("error", () => undefined);
    socket.on("close", () => {
      clearTimeout(timer);
      resolve();
    });
  });
}

const UPGRADE = `GET / HTTP/1.1
host: x
connection: upgrade
upgrade: websocket
sec-websocket-version: 13
sec-websocket-key: ${"A".repeat(22)}==

`.replaceAll("\n", "\r\n");

/**
 * Uses a raw socket, since a WebSocket client would cost this process more than it costs the
 * server. True if the connection opened and the server closed it because of the frame.
 */
async function sendFrame(address: string, frame: Buffer | string): Promise<boolean> {
  const payload = Buffer.from(frame);
  // The WebSocket header: a final frame, text or binary, with a 16-bit length and a zero mask.
  const head = Buffer.from([typeof frame === "string" ? 0x81 : 0x82, 0xfe, 0, 0, 0, 0, 0, 0]);
  head.writeUInt16BE(payload.length, 2);
  let isEnded = false;
  await dial(address, (socket) => {
    socket.write(UPGRADE);
    socket.once("data", (answer) => {
      if (!answer.toString().startsWith("HTTP/1.1 101")) return;
      socket.write(Buffer.concat([head, payload]));
      socket.once("close", () => {
        // Our own timeout does not count.
        isEnded = socket.readableEnded || socket.errored !== null;
      });
    });
  });
  return isEnded;
}

const foreignHello = JSON.stringify({
  hello: 1,
  protocol: 2,
  cluster: "c-somebody-elses",
  role: "host",
  name: "a",
  path: "alink0",
  secret: "0".repeat(32),
});

/** Bytes, text, or a hello with one character exchanged; never empty. */
function randomFrame(nth: number): Buffer | string {
  const bytes = randomBytes(1 + (nth % 350));
  if (nth % 3 === 0) return bytes;
  if (nth % 3 === 1) return bytes.toString("latin1");
  const at = randomInt(foreignHello.length);
  const other = String.fromCharCode(randomInt(32, 127));
  return `${foreignHello.slice(0, at)}${other}${foreignHello.slice(at + 1)}`;
}

/** Calls `act` on every item, with at most `atOnce` calls in flight. */
async function inTurns<Item>(
  items: readonly Item[],
  act: (item: Item) => Promise<void>,
  atOnce = 64,
) {
  const queue = [...items];
  const worker = async (): Promise<void> => {
    for (let item = queue.pop(); item !== undefined; item = queue.pop()) await act(item);
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
}

let secret = "";

await t.test("unauthenticated peers change nothing", async (t) => {
  const cluster = await startCluster({ name: "hostile", out, seed: 11 });
  t.teardown(() => cluster.close());
  secret = readFileSync(join(cluster.folder, ".private/secret"), "utf8");
  await cluster.load("short");
  const number = Number(cluster.clients[0]?.address.split(".")[1]);
  const targets = listeningIn(number).filter((at) => !NOT_GUARDED.has(at.split(":")[1] ?? ""));
  t.ok(targets.length >= 10, `${targets.length} addresses: ${targets.join(" ")}`);
  const from = cluster.events().length;

  // One frame for each connection, since the first one closes it.
  const frames = Array.from({ length: FRAMES }, (_, nth) => nth);
  const targetOf = (nth: number): string => targets[nth % targets.length] ?? "";
  let judged = 0;
  const sendOne = async (nth: number): Promise<void> => {
    if (await sendFrame(targetOf(nth), randomFrame(nth))) judged += 1;
  };
  await inTurns(frames, sendOne, FRAMES_AT_ONCE);
  t.equal(judged, FRAMES, "each was sent on an open connection, and ended it");
  const marks = cluster.events().filter(({ what }) => what === "mark");
  t.match(JSON.stringify(marks), /refused: no JSON/, "for what it was");
  t.notMatch(JSON.stringify(marks), /crowded out/);
  await inTurns(frames.slice(0, 200), (nth) =>
    dial(targetOf(nth), (socket) => socket.write(randomBytes(512))),
  );
  await inTurns(targets, (at) => upgrade(at, {}, (socket) => socket.send(foreignHello)));
  await inTurns(targets, (at) => upgrade(at, {}, (socket) => socket.send("x".repeat(8_192))));
  await inTurns(targets, (at) => upgrade(at, {}, (socket) => socket.send(randomBytes(1_000_000))));
  await inTurns(targets, (at) => upgrade(at, { origin: "http://page.invalid" }, () => undefined));
  await inTurns(targets, (at) =>
    dial(at, (socket) => {
      const slow = setInterval(() => socket.write("G"), 100);
      socket.on("close", () => clearInterval(slow));
    }),
  );
  const silent = Array.from({ length: SILENT }, (_, nth) => targetOf(nth));
  await Promise.all(silent.map((at) => dial(at, () => undefined)));

  await cluster.waitFor("redundant");
  const alarms = cluster
    .events()
    .slice(from)
    .filter(
      ({ what, state }) =>
        what === "suspect" || what === "claim" || (what === "session" && state === "closed"),
    );
  t.same(alarms, [], "no host doubted another");
  await cluster.close();
  const { lines } = readHistory(join(cluster.folder, "history.ndjson"));
  const operations = operationsOf(lines);
  // After about 50 s the VM's memory is full. A write that it refuses still counts as answered.
  const refused = new Set(
    lines.flatMap((line) =>
      line.type === "fail" && line.error.startsWith("OOM ") ? [line.op] : [],
    ),
  );
  const bad = operations.filter(({ op, end }) => end.kind !== "ok" && !refused.has(op));
  t.ok(operations.length > 1_000, `${operations.length} operations`);
  // Operations in flight when the cluster stopped never complete.
  const last = (operations.at(-1)?.invokedAt ?? 0) - 1_000_000;
  const missed = bad.filter(({ invokedAt }) => invokedAt < last);
  t.ok(missed.length <= 1, `${missed.length} of them were not answered`);
});

await t.test("no record holds the secret", (t) => {
  const runs = join(out, "runs");
  const [name = ""] = readdirSync(runs).filter((it) => it !== "latest");
  const text = readdirSync(join(runs, name))
    .filter((file) => /\.(log|ndjson|json|stderr)$/.test(file))
    .map((file) => readFileSync(join(runs, name, file), "utf8"))
    .join("\n");
  t.notMatch(text, /"secret"/);
  t.notOk(text.includes(secret));
  t.end();
});
