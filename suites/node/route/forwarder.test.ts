/**
 * The forwarder carries clients' TCP connections straight to a native guest, an ordinary program
 * that runs as the protected VM. It passes bytes only while the guest's host holds a lease for that
 * boot of the VM. The tests use real sockets, and control the clock and the links.
 */
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { buffer } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import t, { type Test } from "tap";
import { type ForwardedReply, Forwarder, type LinkPath } from "../../../node/route/forwarder.ts";
import { sharedLookup } from "../../../node/route/guest-lookup.ts";
import { LeaseGate } from "../../../node/route/lease-gate.ts";
import type { Hop } from "../../../node/route/transit.ts";
import {
  encodeRouteLease,
  parseRouteLease,
  type RouteLease,
} from "../../../node/wire/route-lease.ts";
import { waitFor } from "../../support/command.ts";

const LEASE: RouteLease = {
  vmBoot: { id: "1".repeat(32), n: 1 },
  gen: { id: "2".repeat(32), n: 1, kind: "joint", by: "a" },
  address: "127.0.0.1",
  port: 1,
  untilUs: 1_000,
};
const CLEAR_PATH: LinkPath = { toGuest: [], toClient: [] };
/**
 * How long to wait for a packet that must not arrive. A busy machine can only make the test less
 * strict.
 */
const SETTLE_MS = 20;

async function listen(t: Test, accept: (socket: Socket) => void): Promise<number> {
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    socket.on("error", () => undefined);
    t.teardown(() => socket.destroy());
    accept(socket);
  });
  await once(server.listen(0, LEASE.address), "listening");
  t.teardown(() => server.close());
  return (server.address() as AddressInfo).port;
}

/** A client that is connected, through a forwarder, to the guest of host a. */
async function connected(t: Test, pingHost = (done: () => void): unknown => done()) {
  const clock = { nowUs: 0 };
  const replies: ForwardedReply[] = [];
  const guests: Socket[] = [];
  const lease = { ...LEASE, port: await listen(t, (socket) => guests.push(socket)) };
  const forwarder = new Forwarder({
    nowUs: () => clock.nowUs,
    onReply: (reply) => replies.push(reply),
    pingHost: (_host, done) => pingHost(done),
  });
  const follow = (path: LinkPath | null): void =>
    forwarder.follow({ host: "a", vmBoot: lease.vmBoot, path });
  follow(CLEAR_PATH);
  forwarder.setLease("a", lease);
  const port = await listen(t, (socket) => forwarder.accept(socket));
  const dial = (): Socket => connect({ host: LEASE.address, port, allowHalfOpen: true });
  const client = dial();
  t.teardown(() => client.destroy());
  const guest = await waitFor(() => guests[0]);
  return { clock, replies, lease, forwarder, follow, dial, client, guest, guests };
}

function collect(socket: Socket): () => string {
  const chunks: Buffer[] = [];
  socket.on("data", (chunk: Buffer) => chunks.push(chunk));
  return () => Buffer.concat(chunks).toString();
}

await t.test("large streams and half-closes pass unchanged, and are counted", async (t) => {
  const { client, guest, forwarder, replies } = await connected(t);
  const digest = (bytes: Buffer): string => createHash("sha256").update(bytes).digest("hex");
  const sent = randomBytes(24_000_000);
  guest.pipe(guest);
  client.end(sent);
  // The client does not read yet, so both directions fill their windows.
  await sleep(5 * SETTLE_MS);
  t.equal(digest(await buffer(client)), digest(sent));
  t.equal(
    replies.reduce((sum, { bytes }) => sum + bytes, 0),
    sent.length,
  );
  await t.resolves(waitFor(() => forwarder.connectionCount === 0));
});

for (const how of ["expires", "is revoked", "is for another boot"] as const) {
  await t.test(`nothing passes while the lease ${how}, and nothing is lost`, async (t) => {
    const { clock, client, guest, forwarder, lease, replies } = await connected(t);
    const atGuest = collect(guest);
    const atClient = collect(client);
    if (how === "expires") clock.nowUs = lease.untilUs;
    else if (how === "is revoked") forwarder.setLease("a", null);
    else forwarder.setLease("a", { ...lease, vmBoot: { id: "3".repeat(32), n: 2 } });
    forwarder.setLease("b", { ...lease, untilUs: 9_000 });
    client.write("request");
    guest.write("reply");
    await sleep(SETTLE_MS);
    t.same([atGuest(), atClient()], ["", ""]);

    clock.nowUs = 1_500;
    forwarder.setLease("a", { ...lease, untilUs: 2_000 });
    await waitFor(() => atGuest() === "request" && atClient() === "reply");
    t.match(replies, [{ host: "a", releasedAtUs: 1_500, bytes: 5 }]);
  });
}

await t.test("a request that a link delays beyond the lease stays outside the host", async (t) => {
  const { clock, client, guest, follow, lease } = await connected(t);
  const atGuest = collect(guest);
  const delayed: (() => void)[] = [];
  follow({ toGuest: [(_size, arrived) => delayed.push(arrived)], toClient: [] });
  client.write("request");
  const arrive = await waitFor(() => delayed[0]);
  clock.nowUs = lease.untilUs;
  arrive();
  await sleep(SETTLE_MS);
  t.equal(atGuest(), "");
});

await t.test("a new path retransmits once and in order what the old one holds", async (t) => {
  const { client, guest, follow } = await connected(t);
  const atGuest = collect(guest);
  const jammed: (() => void)[] = [];
  const jam: Hop = (_size, arrived) => jammed.push(arrived);
  follow({ toGuest: [jam], toClient: [] });
  client.write("one");
  await waitFor(() => jammed.length === 1);
  follow(null);
  client.write("two");
  await sleep(SETTLE_MS);
  t.equal(atGuest(), "");
  follow(CLEAR_PATH);
  jammed[0]?.();
  client.end("three");
  await once(guest, "end");
  t.equal(atGuest(), "onetwothree");
});

await t.test("clients are reset when their boot ends, or no host serves it", async (t) => {
  const { client, forwarder, follow, dial } = await connected(t);
  t.equal(forwarder.resetConnections(), 1);
  t.match(await once(client.resume(), "error"), [{ code: "ECONNRESET" }]);
  follow(null);
  forwarder.setLease("a", null);
  t.match(await once(dial().resume(), "error"), [{ code: "ECONNRESET" }]);
});

const LAST_ACTS = {
  closes: (guest: Socket) => guest.end(),
  resets: (guest: Socket) => guest.resetAndDestroy(),
  "reports an I/O error": (guest: Socket) => guest.write("EIO"),
};

for (const [name, act] of Object.entries(LAST_ACTS)) {
  for (const hostState of ["lives", "is dead", "was replaced"] as const) {
    await t.test(`a guest ${name}, and its host ${hostState}`, async (t) => {
      const pings: (() => void)[] = [];
      const { client, guest, forwarder, replies } = await connected(t, (done) => pings.push(done));
      client.on("error", () => undefined).on("end", () => client.end());
      act(guest);
      const answer = await waitFor(() => pings[0]);
      await sleep(SETTLE_MS);
      t.same(replies, [], "nothing passes while the host exits");
      if (hostState === "is dead") forwarder.loseHost("a");
      if (hostState === "was replaced") forwarder.resetConnections();
      answer();
      if (hostState === "lives") await waitFor(() => replies.length > 0);
      else await sleep(SETTLE_MS);
      t.equal(replies.length, hostState === "lives" ? 1 : 0, "packets that reached the client");
      if (hostState === "is dead") t.equal(forwarder.resetConnections(), 1, "left to reset");
      else if (!name.startsWith("reports")) await waitFor(() => forwarder.connectionCount === 0);
    });
  }
}

await t.test("a ping covers only the replies that were read before it", async (t) => {
  const pings: (() => void)[] = [];
  const { client, guest, forwarder } = await connected(t, (done) => pings.push(done));
  const atClient = collect(client);
  guest.write("stored");
  const answer = await waitFor(() => pings[0]);
  guest.write("EIO");
  await sleep(SETTLE_MS);
  answer();
  await waitFor(() => atClient() !== "" && pings.length === 2);
  forwarder.loseHost("a");
  pings[1]?.();
  await sleep(SETTLE_MS);
  t.equal(atClient(), "stored");
});

for (const release of ["a heal", "a new path"] as const) {
  for (const fate of ["lives", "revokes", "dies", "restarts", "is seen dead late"] as const) {
    await t.test(`a reply waits for ${release}, and its host ${fate}`, async (t) => {
      const { client, guest, forwarder, follow, lease, replies } = await connected(t);
      const atClient = collect(client);
      const jammed: (() => void)[] = [];
      follow({ toGuest: [], toClient: [(_size, arrived) => jammed.push(arrived)] });
      guest.write("reply");
      const heal = await waitFor(() => jammed[0]);
      if (fate === "revokes") forwarder.setLease("a", null);
      if (fate === "dies" || fate === "restarts") forwarder.loseHost("a");
      if (fate === "restarts")
        forwarder.setLease("a", { ...lease, vmBoot: { id: "3".repeat(32), n: 2 } });
      if (release === "a heal") heal();
      else follow(CLEAR_PATH);
      // A switch that runs late reads the end of the lease's connection after the padding.
      if (fate === "is seen dead late") forwarder.loseHost("a");
      const isAlive = fate === "lives" || fate === "revokes";
      await (isAlive ? waitFor(() => atClient() !== "") : sleep(SETTLE_MS));
      t.same([atClient(), replies.length], isAlive ? ["reply", 1] : ["", 0]);
    });
  }
}

await t.test("a new client waits for a path to a host that serves", async (t) => {
  const { forwarder, follow, dial, guests } = await connected(t);
  follow(null);
  const client = dial().on("error", () => undefined);
  t.teardown(() => client.destroy());
  client.resume().end("early");
  await waitFor(() => client.destroyed || forwarder.connectionCount === 2);
  t.equal(forwarder.connectionCount, 2);
  follow(CLEAR_PATH);
  t.equal(String(await buffer(await waitFor(() => guests[1]))), "early");
});

await t.test("a revocation that is read one turn after a reply still stops it", async (t) => {
  const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));
  for (const isRevoked of [true, false]) {
    const gate = new LeaseGate(() => 0);
    let hasPassed = false;
    gate.setLease(LEASE);
    gate.admitReply(() => {
      hasPassed = true;
    });
    await turn();
    if (isRevoked) gate.setLease(null);
    await turn();
    t.equal(hasPassed, !isRevoked);
  }
});

await t.test("connections share a lookup, in their order, unless it has failed", async (t) => {
  const open: ((error: Error | null, address: string) => void)[] = [];
  const lookup = sharedLookup((_name, _options, done) => open.push(done));
  const answers: string[] = [];
  const ask = (name: string): void =>
    lookup("host-a", {}, (error, address) =>
      answers.push(`${name} ${error?.message ?? (address as string)}`),
    );
  ask("early");
  open[0]?.(new Error("unknown"), "");
  await waitFor(() => answers.length === 1);
  ask("first");
  ask("second");
  open[1]?.(null, "found");
  ask("third");
  await waitFor(() => answers.length === 4);
  t.same(answers, ["early unknown", "first found", "second found", "third found"]);
  t.equal(open.length, 2);
});

await t.test("a route lease survives the wire, and a malformed one is refused", async (t) => {
  for (const value of [LEASE, null])
    t.same(parseRouteLease(encodeRouteLease(value)), { ok: true, value });
  for (const text of ["", "{}", JSON.stringify({ ...LEASE, untilUs: "never" })])
    t.has(parseRouteLease(Buffer.from(text)), { ok: false });
});
