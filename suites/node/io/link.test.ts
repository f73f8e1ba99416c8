/**
 * A link is a WebSocket connection between two processes. A peer that reads nothing from it costs
 * the sender bounded memory, and one that pauses briefly loses nothing. The tests send over 80 MiB
 * to a paused peer.
 */
import { once } from "node:events";
import type { Socket } from "node:net";
import { setImmediate as nextTurn } from "node:timers/promises";
import t, { type Test } from "tap";
import { WebSocket, WebSocketServer } from "ws";
import { createLink, type Link } from "../../../node/io/shared/net/link.ts";
import { LeaseGate } from "../../../node/route/lease-gate.ts";
import type { RouteLease } from "../../../node/wire/route-lease.ts";
import { within } from "../../e2e/node/small-cluster.ts";

const MIB = 1024 * 1024;
/** More than the link's limit plus the kernel's buffers. */
const SENT_AT_ONCE = 80;

interface Linked {
  readonly link: Link;
  readonly peer: WebSocket;
  readonly peerSocket: Socket;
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
  const upgraded = new Promise<Socket>((resolve) => {
    peer.once("upgrade", ({ socket }) => resolve(socket));
  });
  // Until it is open it cannot be paused.
  const [link] = await within(Promise.all([accepted, once(peer, "open")]), "a link");
  return { link, peer, peerSocket: await upgraded, closed };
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

const ENDINGS = {
  "stays open": () => undefined,
  ends: ({ peerSocket }: Linked) => peerSocket.destroy(),
  "is reset": ({ peerSocket }: Linked) => peerSocket.resetAndDestroy(),
  "ends after a message": ({ peer, peerSocket }: Linked) => {
    peer.send(new Uint8Array(1));
    peerSocket.destroy();
  },
};

// A switch that runs late finds the end of a host and the last reply of its guest in one poll.
for (const [how, end] of Object.entries(ENDINGS)) {
  await t.test(`a reply passes only with its lease's connection, which ${how}`, async (t) => {
    const host = await linked(t);
    const guest = await linked(t);
    const gate = new LeaseGate(() => 0);
    gate.setLease({ untilUs: 1 } as RouteLease);
    void host.closed.then(() => gate.setLease(null));
    let hasPassed = false;
    guest.peer.on("message", () =>
      gate.admitReply(() => {
        hasPassed = true;
      }),
    );
    await nextTurn();
    end(host);
    guest.link.send(new Uint8Array(1));
    await within(once(guest.peer, "message"), "the reply");
    for (let turn = 0; turn < 5; turn += 1) await nextTurn();
    t.equal(hasPassed, how === "stays open");
  });
}

await t.test("a ping waits for the peer, or for the end of the link", async (t) => {
  const { link, peer, closed } = await linked(t);
  const ping = () => within(new Promise<void>((resolve) => link.ping(resolve)), "a ping");
  await ping();
  peer.pause();
  const order: string[] = [];
  void closed.then(() => order.push("closed"));
  const unanswered = ping().then(() => order.push("ping"));
  for (let turn = 0; turn < 5; turn += 1) await nextTurn();
  peer.terminate();
  await unanswered;
  await ping();
  t.same(order, ["closed", "ping"]);
});
