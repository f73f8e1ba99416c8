/**
 * A link is a WebSocket connection between two processes. A peer that reads nothing from it costs
 * the sender bounded memory, and one that pauses briefly loses nothing. The tests send over 80 MiB
 * to a paused peer.
 */
import { once } from "node:events";
import t, { type Test } from "tap";
import { WebSocket, WebSocketServer } from "ws";
import { createLink, type Link } from "../../../node/io/shared/net/link.ts";
import { within } from "../../e2e/node/small-cluster.ts";

const MIB = 1024 * 1024;
/** More than the link's limit plus the kernel's buffers. */
const SENT_AT_ONCE = 80;

interface Linked {
  readonly link: Link;
  readonly peer: WebSocket;
  /** When the link closed, by `performance.now()`. */
  readonly closed: Promise<number>;
}

async function linked(t: Test): Promise<Linked> {
  const server = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  await within(once(server, "listening"), "a port");
  const address = server.address();
  if (address === null || typeof address === "string") throw new Error("it listens on a port");
  let onClosed: (at: number) => void = () => undefined;
  const closed = new Promise<number>((resolve) => {
    onClosed = resolve;
  });
  const accepted = new Promise<Link>((resolve) => {
    server.once("connection", (socket, { socket: carrier }) => {
      const handlers = { message: () => undefined, closed: () => onClosed(performance.now()) };
      resolve(createLink({ socket, carrier }, "binary", handlers));
    });
  });
  const peer = new WebSocket(`ws://127.0.0.1:${address.port}/`);
  t.teardown(() => {
    peer.terminate();
    server.close();
  });
  peer.on("error", () => undefined);
  // Until it is open it cannot be paused.
  const [link] = await within(Promise.all([accepted, once(peer, "open")]), "a link");
  return { link, peer, closed };
}

/** 80 MiB, then a byte every 50 ms. */
function sendOn(t: Test, link: Link): void {
  for (let count = 0; count < SENT_AT_ONCE; count += 1) link.send(new Uint8Array(MIB));
  const timer = setInterval(() => link.send(new Uint8Array(1)), 50);
  t.teardown(() => clearInterval(timer));
}

await t.test(
  "a peer that reads nothing for 3 s, with over 64 MiB queued, is dropped",
  async (t) => {
    const { link, peer, closed } = await linked(t);
    peer.pause();
    const since = performance.now();
    sendOn(t, link);
    const span = (await within(closed, "the end of the link")) - since;
    t.ok(span >= 3_000, `it was dropped after ${Math.round(span)} ms`);
  },
);

await t.test("a peer that resumes reading after 2 s loses nothing", async (t) => {
  const { link, peer, closed } = await linked(t);
  peer.pause();
  let received = 0;
  const all = new Promise<void>((resolve) => {
    peer.on("message", (data: Buffer) => {
      received += data.length;
      if (received > SENT_AT_ONCE * MIB + 80) resolve();
    });
  });
  const timer = setTimeout(() => peer.resume(), 2_000);
  t.teardown(() => clearTimeout(timer));
  sendOn(t, link);
  await within(Promise.race([all, closed]), "all that was sent, or the end of the link");
  t.ok(received > SENT_AT_ONCE * MIB + 80, `${received} bytes arrived`);
});
